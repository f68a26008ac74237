// dovetail-autopilot-sim: runs seeds (README.md). Exit status 0: none has
// failed.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <iostream>
#include <string>

#include "tests/autopilot/random_run.h"
#include "tests/sim/hooks.h"

int main(int argc, char** argv) {
  uint64_t from = 1;
  uint64_t seeds = 100;
  std::string mutant;
  bool trace = false;
  CLI::App app("Votes, strict quorums and the autopilot under random faults.");
  app.add_option("--from", from, "the first seed");
  app.add_option("--seeds", seeds, "how many");
  app.add_option("--mutant", mutant, "a planted bug to enable");
  app.add_flag("--trace", trace, "print faults, logs and writes");
  CLI11_PARSE(app, argc, argv);

  uint64_t failed = 0;
  uint64_t rings = 0;
  uint64_t reads = 0;
  uint64_t rescued = 0;
  for (uint64_t done = 1; done <= seeds; ++done) {
    const uint64_t seed = from + done - 1;
    const dovetail::hooks::Run hooks(seed, /*buggify=*/false, mutant);
    const auto result = dovetail::autopilot::RunRandomly(seed, trace);
    rings += result.rings;
    reads += result.reads_checked;
    rescued += result.rescued ? 1 : 0;
    if (!result.violation.empty()) {
      ++failed;
      std::cout << "seed " << seed << ": " << result.violation << std::endl;
    }
    if (done % 500 != 0 && done != seeds) continue;
    std::cout << done << " seeds, " << failed << " failed; " << rings
              << " rings, " << reads << " reads checked; " << rescued
              << " runs needed a forced commit" << std::endl;
  }
  return failed == 0 ? 0 : 1;
}

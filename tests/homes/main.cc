// dovetail-home-sim: runs seeds (README.md). Exit status 0: none has failed;
// with --hunt, one has, and it passes without the planted bug.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <iostream>
#include <string>

#include "tests/homes/run.h"

int main(int argc, char** argv) {
  uint64_t from = 1;
  uint64_t seeds = 100;
  dovetail::homes::Choices choices;
  const std::string& mutant = choices.mutant;
  CLI::App app("Commands of Redis under random faults.");
  app.add_option("--from", from, "the first seed");
  app.add_option("--seeds", seeds, "how many");
  app.add_option("--hunt", choices.mutant,
                 "a planted bug that is to be caught");
  app.add_flag("--trace", choices.trace, "print faults and answers");
  app.add_flag("--queues", choices.queues, "lists, sorted sets and WATCH");
  app.add_flag("--devices", choices.devices, "folds and wide counters");
  CLI11_PARSE(app, argc, argv);

  uint64_t wrong = 0;
  uint64_t answered = 0;
  uint64_t failed = 0;
  for (uint64_t seed = from; seed < from + seeds; ++seed) {
    const dovetail::homes::Verdict verdict =
        dovetail::homes::RunSeed(seed, choices);
    answered += verdict.answered;
    failed += verdict.failed;
    if (verdict.finding.empty()) continue;
    ++wrong;
    std::cout << "seed " << seed << " (" << verdict.kind
              << "): " << verdict.finding << std::endl;
    if (!mutant.empty() &&
        dovetail::homes::RunSeed(seed,
                                 {"", false, choices.queues, choices.devices})
            .finding.empty()) {
      return 0;
    }
  }
  std::cout << seeds << " seeds, " << wrong << " failed; " << answered
            << " commands were answered, and " << failed << " got an error\n";
  return wrong == 0 && mutant.empty() ? 0 : 1;
}

#include "tests/sim/campaign/hunt_elsewhere.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "tests/sim/campaign/seed_run.h"
#include "tests/sim/drawing/plan.h"

namespace dovetail::sim {
namespace {

namespace fs = std::filesystem;

std::string ReadAll(const fs::path& file) {
  std::ifstream in(file);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

bool FailsWith(const Plan& plan, const std::string& mutant) {
  RunSettings settings;
  settings.mutant = mutant;
  return !RunPlanIsolated(plan, settings).violation.empty() &&
         RunPlanIsolated(plan).violation.empty();
}

std::string PlanThatCatches(const std::string& mutant) {
  std::error_code error;
  std::vector<fs::path> files;
  for (const auto& entry : fs::directory_iterator("tests/sim/plans", error)) {
    files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  const std::string line = absl::StrCat("\n# catches: ", mutant, "\n");
  for (const fs::path& file : files) {
    const std::string text = ReadAll(file);
    if (text.find(line) == std::string::npos) continue;
    const absl::StatusOr<Plan> plan = ParsePlan(text);
    if (plan.ok() && FailsWith(*plan, mutant)) {
      return absl::StrCat("plan ", file.stem().string());
    }
  }
  return "";
}

std::string Quoted(absl::string_view word) {
  return absl::StrCat("'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

std::string TestThatCatches(const std::string& mutant) {
  const fs::path tests =
      fs::read_symlink("/proc/self/exe").replace_filename("planted_tests");
  std::error_code error;
  if (!fs::exists(tests, error)) return "";
  const std::string table = ReadAll("tests/replica/planted.txt");
  for (const absl::string_view line : absl::StrSplit(table, '\n')) {
    const std::pair<absl::string_view, absl::string_view> its =
        absl::StrSplit(line, absl::MaxSplits(" | ", 1));
    if (its.first != mutant) continue;
    const std::string command =
        absl::StrCat(Quoted(tests.string()), " ", Quoted(its.first), " ",
                     Quoted(its.second), " >/dev/null 2>&1");
    if (std::system(command.c_str()) == 0) {
      return absl::StrCat("unit test \"", its.second, "\"");
    }
  }
  return "";
}

}  // namespace

bool HasUnitTest(const std::string& mutant) {
  return absl::StrContains(ReadAll("tests/replica/planted.txt"),
                           absl::StrCat("\n", mutant, " | "));
}

std::string CatcherOf(const std::string& mutant) {
  for (const auto find : {PlanThatCatches, TestThatCatches}) {
    std::string catcher = find(mutant);
    if (!catcher.empty()) return catcher;
  }
  return "";
}

}  // namespace dovetail::sim

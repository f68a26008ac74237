// What the dovetail command says, and whether anybody can read it.
#include <doctest/doctest.h>

#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "src/cli/forms.h"
#include "tests/client/scratch_folder.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

using absl::StrContains;

// As if its output went to a disk that is full.
Ran RunFull(const Shell& shell, const std::string& words,
            const std::string& input = "") {
  std::vector<std::string> arguments =
      absl::StrSplit(words, ' ', absl::SkipEmpty());
  arguments.insert(arguments.begin(), {"--node", shell.node.address()});
  std::istringstream in(input);
  std::ofstream out("/dev/full");
  std::ostringstream error;
  Ran ran;
  ran.exit = RunCommandLine(arguments, {in, out, error});
  ran.error = error.str();
  return ran;
}

TEST_CASE("dovetail: a command whose output is lost has failed") {
  Shell shell;
  shell.Out("set add b k x");
  shell.Out("register write b k v");
  for (const char* words :
       {"keys b", "--json keys b", "get b k", "--json get b k", "set read b k",
        "--json set read b k", "set contains b k x", "register read b k",
        "ttl b k set", "status", "--json status", "digest", "--json digest",
        "--help", "exec --help"}) {
    const Ran ran = RunFull(shell, words);
    CHECK_MESSAGE(ran.exit == 1, words);
    CHECK(absl::StartsWith(ran.error, "dovetail: cannot write the output"));
  }
}

TEST_CASE("dovetail: lost output is said with its cause") {
  Shell shell;
  CHECK(RunFull(shell, "get b k").error ==
        "dovetail: cannot write the output: No space left on device\n");
}

TEST_CASE("dovetail: what was done and could not be said may have happened") {
  Shell shell;
  for (const char* words : {"set add b k x", "--json set add b k y",
                            "expire b k set 1h", "delete b other --all"}) {
    const Ran ran = RunFull(shell, words);
    // Nothing is there to be deleted.
    CHECK_MESSAGE(ran.exit == (StrContains(words, "other") ? 1 : 4), words);
    CHECK(StrContains(ran.error, "cannot write the output"));
  }
  CHECK(shell.Out("set read b k") == "{x, y}\n");
  const Ran exec = RunFull(
      shell, "exec",
      R"({"type":"counter","verb":"add","bucket":"b","key":"k","amount":1})");
  CHECK(exec.exit == 1);
  CHECK(StrContains(exec.error, "stopped at line 1"));
}

TEST_CASE("dovetail exec: of a file it names the first line that did not run") {
  Shell shell;
  const ScratchFolder folder;
  std::string lines;
  for (int i = 0; i < 1000; ++i) {
    lines += R"({"type":"counter","verb":"add","bucket":"b","key":"k",)"
             "\"amount\":1}\n";
  }
  const std::string path = folder.Put("lines", lines);
  const std::string error = RunFull(shell, "exec --in-flight 1 " + path).error;
  REQUIRE(StrContains(error, "stopped at line "));
  const int stopped = std::stoi(error.substr(error.find("line ") + 5));
  const int ran = std::stoi(shell.Out("counter read b k"));
  CHECK(ran < stopped);
  CHECK(ran >= stopped - 2);  // one may have been on its way
}

TEST_CASE("dovetail --json: no field of a map hides another") {
  View view;
  view.type = Type::kMap;
  View leaf;
  leaf.type = Type::kCounter;
  leaf.number = 1;
  const std::string bytes("\xfe", 1);
  view.fields = {{{"base64 /g==", Type::kCounter}, leaf},
                 {{bytes, Type::kCounter}, leaf}};
  CHECK(ViewJson(view) ==
        R"({"base64 YmFzZTY0IC9nPT0=:counter":1,"base64 /g==:counter":1})");
}

}  // namespace
}  // namespace dovetail::cli

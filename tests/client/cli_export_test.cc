// `dovetail export`: what it writes comes back through exec as it was, and what
// is incomplete never looks whole.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/client/scratch_folder.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

using absl::StrContains;

std::string ReadAll(const std::string& file) {
  std::ostringstream bytes;
  bytes << std::ifstream(file, std::ios::binary).rdbuf();
  return bytes.str();
}

std::vector<std::string> LinesOf(const std::string& text) {
  return absl::StrSplit(text, '\n', absl::SkipEmpty());
}

// An operation on `key` of bucket b; `rest` is what else it says.
std::string On(const std::string& key, const std::string& type,
               const std::string& rest) {
  return absl::StrCat(R"({"type":")", type, R"(","bucket":"b","key":)", key,
                      ",", rest, "}\n");
}

void Exec(Shell& shell, const std::string& lines) {
  const Ran ran = shell.Do("exec", lines);
  REQUIRE_MESSAGE(ran.exit == 0, ran.error);
}

// Objects of every type, with bytes that JSON, paths and editors stumble over.
std::string Objects() {
  const std::string strange = R"({"base64":"AP8KIiwvOlw="})";
  std::string lines;
  const auto add = [&](const std::string& key, const std::string& type,
                       const std::string& rest) {
    lines += On(key, type, rest);
  };
  add(R"("empty")", "register", R"("verb":"write","value":"")");
  add(strange, "register", R"("verb":"write","value":)" + strange);
  add(R"("\u0000\n\u2028é")", "set",
      R"("verb":"add","elements":["","\u0000"])");
  add(R"("s")", "set", R"("verb":"add","elements":["x",)" + strange + "]");
  add(R"("r")", "rwset", R"("verb":"add","elements":["kept"])");
  add(R"("g")", "gset", R"("verb":"add","elements":["a","b"])");
  add(R"("on")", "ewflag", R"("verb":"enable")");
  add(R"("off")", "dwflag", R"("verb":"disable")");
  add(R"("c")", "counter", R"("verb":"add","amount":-7)");
  lines += absl::StrCat(
      R"({"batch":[)",
      absl::StripSuffix(
          On(R"("zero")", "counter", R"("verb":"add","amount":5)"), "\n"),
      ",",
      absl::StripSuffix(
          On(R"("zero")", "counter", R"("verb":"add","amount":-5)"), "\n"),
      "]}\n");
  for (const char* value : {"one", "two", "three"}) {
    add(R"("mv")", "mv",
        absl::StrCat(R"("verb":"write-blind","value":")", value, "\""));
  }
  add(R"("m")", "map",
      R"("verb":"add","path":["in:map","base64 x:counter"],"amount":3)");
  add(R"("m")", "map",
      R"("verb":"add","path":["in:map","text/html:y:set"],"elements":["e"])");
  add(R"("m")", "map",
      R"("verb":"write","path":[{"base64":"/zpyZWdpc3Rlcg=="}],"value":"v")");
  add(R"("m")", "map", R"("verb":"disable","path":["d:dwflag"])");
  return lines;
}

TEST_CASE(
    "dovetail export: exec makes the objects of every type as they were") {
  Shell from;
  Exec(from, Objects());
  from.Out("expire b s set 30d");
  from.Out("expire b m map 40d");
  from.Out("rwset remove b r gone");
  const std::string lines = from.Out("export b");
  CHECK(LinesOf(lines).size() == 12);  // one for each object
  CHECK(StrContains(lines, "\"at_ms\":"));
  Shell to;
  for (int time = 0; time < 2; ++time) {  // a second time changes nothing
    Exec(to, lines);
    CHECK(to.Out("export b") == lines);
  }
  for (const char* read : {"get b mv", "get b m", "get b zero", "get b off"}) {
    CHECK(to.Out(read) == from.Out(read));
  }
  CHECK(to.Out("get b zero") == "counter: 0\n");
}

TEST_CASE("dovetail export: a small object is a line that people can read") {
  Shell shell;
  shell.Out("set add b k milk bread");
  shell.Out("counter add b k 2");
  CHECK(shell.Out("export b") ==
        R"({"type":"set","verb":"add","bucket":"b","key":"k",)"
        R"("elements":["bread","milk"]})"
        "\n"
        R"({"batch":[{"type":"counter","verb":"reset","bucket":"b","key":"k"},)"
        R"({"type":"counter","verb":"add","bucket":"b","key":"k","amount":2}]})"
        "\n");
  CHECK(LinesOf(shell.Out("export b --type counter")).size() == 1);
  shell.Out("set add b other x");
  CHECK(LinesOf(shell.Out("export b --prefix o")).size() == 1);
  const Ran none = shell.Do("export nothing");
  CHECK(none.exit == 0);
  CHECK(none.error == "dovetail: note: no objects were found in nothing\n");
  CHECK(shell.Do("export b --type sets").exit == 2);
}

TEST_CASE("dovetail export: a large object is many lines of bounded length") {
  Shell from;
  const std::string key = R"("large")";
  std::string lines;
  for (int i = 0; i < 3000; i += 1000) {
    std::string elements;
    for (int j = i; j < i + 1000; ++j) {
      absl::StrAppend(&elements, j == i ? "" : ",", "\"", 10'000 + j, "\"");
    }
    lines += On(key, "set", R"("verb":"add","elements":[)" + elements + "]");
  }
  // A field that is more than an answer holds, between two that are less.
  for (int i = 0; i < 40; ++i) {
    lines += On(key, "map",
                absl::StrCat(R"("verb":"add","path":["f:set"],"elements":[")",
                             std::string(60'000, 'x'), i, "\"]"));
  }
  lines += On(key, "map", R"("verb":"add","path":["e:counter"],"amount":1)");
  lines += On(key, "map", R"("verb":"add","path":["g:counter"],"amount":2)");
  Exec(from, lines);
  from.Out("expire b large map 30d");

  const std::string exported = from.Out("export b");
  CHECK(LinesOf(exported).size() > 6);
  for (const std::string& line : LinesOf(exported)) {
    CHECK(line.size() < (1 << 20) + 70'000);
  }
  Shell to;
  // Lines run in any order.
  std::vector<std::string> backwards = LinesOf(exported);
  std::reverse(backwards.begin(), backwards.end());
  Exec(to, absl::StrJoin(backwards, "\n"));
  CHECK(to.Out("export b") == exported);
}

// Three values that are more than an answer holds together: nobody can read
// them until somebody has written the one to keep.
void MakeUnreadable(Shell& shell, const std::string& key) {
  for (const char c : {'a', 'b', 'c'}) {
    Exec(shell, On("\"" + key + "\"", "mv",
                   absl::StrCat(R"("verb":"write-blind","value":")",
                                std::string(1'000'000, c), "\"")));
  }
}

TEST_CASE("dovetail export: what ends early never looks whole") {
  Shell shell;
  shell.Out("set add b a x");
  shell.Out("set add b b x");
  MakeUnreadable(shell, "c");
  for (const char* words : {"export b", "--json export b"}) {
    const Ran ran = shell.Do(words);
    CHECK(ran.exit == 1);
    CHECK(StrContains(ran.error, "cannot read b/c:mv: "));
    CHECK(StrContains(ran.error,
                      "the export is incomplete: stopped after 2 "
                      "objects"));
    CHECK(LinesOf(ran.out).size() == 2);
    const Ran back = shell.Do("exec", ran.out);
    CHECK(back.exit == 1);
    CHECK(StrContains(back.error, "1 of 2 lines failed, the first at line 2"));
  }
}

TEST_CASE("dovetail export --output: a file has its name when it is complete") {
  Shell shell;
  const ScratchFolder folder;
  const std::string file = folder.Put("b.jsonl", "of yesterday");
  const auto names = [&] {
    size_t count = 0;
    for (const auto& entry : std::filesystem::directory_iterator(folder.path()))
      count += entry.exists() ? 1 : 0;
    return count;
  };
  shell.Out("set add b a x");
  MakeUnreadable(shell, "c");
  CHECK(shell.With({"export", "b", "--output", file}).exit == 1);
  CHECK(ReadAll(file) == "of yesterday");
  CHECK(names() == 1);

  std::filesystem::permissions(file, std::filesystem::perms::owner_all);
  const Ran ran =
      shell.With({"export", "b", "--type", "set", "--output", file});
  CHECK(ran.exit == 0);
  CHECK(ran.out == "exported 1 object to " + file + ": 1 line, 68 B\n");
  CHECK(ReadAll(file) == shell.Out("export b --type set"));
  CHECK(std::filesystem::status(file).permissions() ==
        std::filesystem::perms::owner_all);
  CHECK(names() == 1);
}

TEST_CASE("dovetail export --output: a wrong name is said before anything") {
  Shell shell;
  const ScratchFolder folder;
  CHECK(shell.With({"export", "b", "--output", folder.path()}).error ==
        "dovetail: cannot write " + folder.path() + ": Is a directory\n");
  const Ran none = shell.With({"export", "b", "--output", "/nowhere/b"});
  CHECK(none.exit == 2);
  CHECK(none.error ==
        "dovetail: cannot write /nowhere/b: No such file or directory\n");
  CHECK(shell.node.lists() == 0);
}

TEST_CASE("dovetail export: a full disk is an error, and devices stay there") {
  Shell shell;
  shell.Out("set add b a x");
  const Ran ran = shell.With({"export", "b", "--output", "/dev/full"});
  CHECK(ran.exit == 1);
  CHECK(StrContains(ran.error,
                    "No space left on device; the export is "
                    "incomplete"));
  CHECK(std::filesystem::is_character_file("/dev/full"));
}

}  // namespace
}  // namespace dovetail::cli

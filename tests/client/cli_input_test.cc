// What the dovetail command reads: lines of exec, and where they come from.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <istream>
#include <ostream>
#include <sstream>
#include <stdexcept>
#include <streambuf>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/forms.h"
#include "tests/client/scratch_folder.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

using absl::StrContains;

constexpr char kAdd[] =
    R"({"type":"set","verb":"add","bucket":"b","key":"k","elements":["x"]})";

std::string WhyNot(const std::string& line) {
  const auto operation = ParseOperation(line);
  REQUIRE_MESSAGE(!operation.ok(), line);
  CHECK(absl::IsInvalidArgument(operation.status()));
  return std::string(operation.status().message());
}

TEST_CASE("dovetail exec: a member given twice is refused, not dropped") {
  const std::string start = R"({"type":"set","verb":"add","bucket":"b",)";
  CHECK(
      WhyNot(start + R"("key":"k","elements":["red"],"elements":["blue"]})") ==
      "\"elements\" appears twice");
  CHECK(WhyNot(start + R"("key":"k","key":"l","elements":["red"]})") ==
        "\"key\" appears twice");
  // However deep: in a value, and in an operation of a batch.
  CHECK(
      WhyNot(start + R"("key":"k","elements":[{"base64":"","base64":""}]})") ==
      "\"base64\" appears twice");
  CHECK(WhyNot(absl::StrCat(R"({"batch":[)", kAdd, ",", start,
                            R"("bucket":"c","key":"k","elements":["x"]}]})")) ==
        "\"bucket\" appears twice");
  // Two objects may have members of one name.
  CHECK(ParseOperation(absl::StrCat(R"({"batch":[)", kAdd, ",", kAdd, "]}"))
            .ok());

  Shell shell;
  const Ran ran = shell.Do(
      "exec", start + R"("key":"k","elements":["red"],"elements":["blue"]})");
  CHECK(ran.exit == 1);
  CHECK(ran.error ==
        "dovetail: 1 of 1 lines failed, the first at line 1: \"elements\" "
        "appears twice\n");
  CHECK(shell.Out("set read b k") == "{}\n");
}

TEST_CASE("dovetail exec: what is no JSON is explained, with its column") {
  const std::string good(kAdd);
  const std::string open = good.substr(0, good.size() - 1);
  const std::vector<std::pair<std::string, std::string>> cases = {
      {open + ",}",
       "at column 68: unexpected '}'; expected string literal; remove the "
       "comma before it"},
      {R"({"type":"set","elements":["é","y",]})",
       "at column 35: unexpected ']'; expected '[', '{', or a literal; remove "
       "the comma before it"},
      {"{\"type\":\"caf\xe9\"}", "the byte 0xe9 at column 13 is not UTF-8"},
      {"type;verb;bucket;key", "at column 1 the line begins with \"type;verb;"},
      {"  set,add,b,k,x", "at column 3 the line begins with \"set,add,b,k,x\""},
      {open, "an operation must be on one line"},
      {"{", "(use jq -c)"},
      {good + "," + good, "each line must contain exactly one operation"},
      {"{\"type\" \"set\"}", "at column 9: unexpected string literal"},
      {"{'type':'set'}", "put strings in straight double quotes"},
      {"{\xe2\x80\x9ctype\xe2\x80\x9d:1}",
       "at column 2: invalid literal; put strings in straight double quotes"},
      {std::string("\xff\xfe{\0\"\0", 6), "looks like UTF-16"},
      {std::string("\0{\0\"\0t", 6), "looks like UTF-16"},
  };
  for (const auto& [line, what] : cases) {
    const std::string why = WhyNot(line);
    CHECK_MESSAGE(absl::StartsWith(why, "not JSON: "), why);
    CHECK_MESSAGE(StrContains(why, what), why);
    CHECK(why.size() < 300);
  }
  // Also of a value that goes on for a megabyte.
  CHECK(WhyNot("{\"a\":\"" + std::string(1 << 20, 'x')).size() < 300);
}

TEST_CASE("dovetail exec: an input made to take for ever is refused at once") {
  std::string wide = "{\"m0\":0";
  for (int i = 1; i < 200'000; ++i) absl::StrAppend(&wide, ",\"m", i, "\":0");
  CHECK(WhyNot(wide + "}") == "an object has more than 32 members");
  CHECK(StrContains(WhyNot(std::string(1 << 20, '[')),
                    "more than 8 levels deep"));
}

TEST_CASE("dovetail exec: byte-order marks, CRLF and empty lines are no data") {
  Shell shell;
  const std::string mark = "\xef\xbb\xbf";
  for (const std::string& input :
       {mark + kAdd + "\r\n\r\n", mark + "\r\n" + kAdd, mark}) {
    CAPTURE(input);
    CHECK(shell.Do("exec", input).exit == 0);
  }
}

// Gives `text`, and then fails as a disk does.
class FailingBuffer final : public std::streambuf {
 public:
  explicit FailingBuffer(std::string text) : text_(std::move(text)) {
    setg(text_.data(), text_.data(), text_.data() + text_.size());
  }

 private:
  int_type underflow() override {
    errno = EIO;
    throw std::runtime_error("no more");
  }
  std::string text_;
};

TEST_CASE("dovetail exec: an input that fails half-way is no end of it") {
  Shell shell;
  FailingBuffer buffer(absl::StrCat(kAdd, "\n", kAdd, "\n{\"type\":"));
  std::istream in(&buffer);
  const Ran ran = Run({"--node", shell.node.address(), "exec"}, in);
  CHECK(ran.exit == 1);
  CHECK(ran.error ==
        "dovetail: cannot read standard input: Input/output error; stopped "
        "after line 2\n");
  CHECK(std::count(ran.out.begin(), ran.out.end(), '\n') == 2);
}

// Gives one line again and again, and counts the lines that are written to it.
class LeadBuffer : public std::streambuf {
 public:
  LeadBuffer(std::string line, int lines)
      : line_(std::move(line)), lines_(lines) {}
  // How far reading was ahead of writing, at the most.
  int lead() const { return lead_; }

 private:
  int_type underflow() override {
    if (read_ == lines_) return traits_type::eof();
    lead_ = std::max(lead_, read_++ - written_);
    setg(line_.data(), line_.data(), line_.data() + line_.size());
    return traits_type::to_int_type(line_.front());
  }
  int_type overflow(int_type letter) override {
    written_ += letter == '\n' ? 1 : 0;
    return letter;
  }

  std::string line_;
  const int lines_;
  int read_ = 0;
  int lead_ = 0;
  std::atomic<int> written_ = 0;
};

TEST_CASE("dovetail exec: few lines are on their way if they are large") {
  std::string line = R"({"type":"set","verb":"add","bucket":"b","key":"k",)"
                     R"("elements":["0")";
  for (int i = 1; i < 1'000; ++i) absl::StrAppend(&line, ",\"", i, "\"");
  Shell shell;
  LeadBuffer buffer(line + "]}\n", 100);
  std::istream in(&buffer);
  std::ostream out(&buffer);
  std::ostringstream error;
  CHECK(RunCommandLine(
            {"--node", shell.node.address(), "--timeout", "30s", "exec"},
            {in, out, error}) == 0);
  // One more is being printed.
  CHECK(buffer.lead() <= 9);
}

TEST_CASE("dovetail: a folder is no input, whatever reads it") {
  Shell shell;
  const ScratchFolder folder;
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"exec", folder.path()},
        {"--session", folder.path(), "set", "read", "b", "k"}}) {
    const Ran ran = shell.With(words);
    CHECK(ran.exit == 2);
    CHECK(ran.error ==
          "dovetail: cannot read " + folder.path() + ": Is a directory\n");
  }
  CHECK(shell.With({"exec", folder.path() + "/none"}).error ==
        "dovetail: cannot read " + folder.path() +
            "/none: No such file or directory\n");
  CHECK(shell.node.keys().empty());
}

}  // namespace
}  // namespace dovetail::cli

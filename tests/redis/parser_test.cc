#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/redis/glob.h"
#include "src/redis/resp/resp.h"
#include "src/redis/resp/resp_parser.h"
#include "src/redis/state/cursors.h"

namespace dovetail::redis {
namespace {

// "a|b;c;": the commands of `bytes`, which come in pieces; an error in its
// place.
std::string Parsed(absl::string_view bytes, size_t piece,
                   size_t* most = nullptr) {
  RespParser parser;
  std::string all;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    parser.Feed(bytes.substr(at, piece));
    if (piece % 2 == 0) parser.ParseAhead();
    while (const auto next = parser.Next()) {
      absl::StrAppend(
          &all,
          next->ok() ? absl::StrJoin(**next, "|") : next->status().message(),
          ";");
      if (absl::IsInvalidArgument(next->status())) return all;
    }
    if (most != nullptr) *most = std::max(*most, parser.bytes());
  }
  return all;
}

TEST_CASE("RespParser: the same commands, however the bytes come") {
  const std::pair<std::string, std::string> rows[] = {
      {"*2\r\n$3\r\nget\r\n$0\r\n\r\n*1\r\n$4\r\n\r\n\r\n\r\n",
       "get|;\r\n\r\n;"},
      {"*0\r\n*-1\r\n\r\n  \nping\n", "ping;"},
      {"set  \"a b\\x41\\n\" 'it\\'s' \"\"\r\n", "set|a bA\n|it's|;"},
      {"*2\r\n$3\r\nget\r\n$1\r\nk", ""},
      {"get \"a\r\n", "Protocol error: unbalanced quotes in request;"},
      {"get \"a\"b\r\n", "Protocol error: unbalanced quotes in request;"},
      {"*x\r\n", "Protocol error: invalid multibulk length;"},
      {"*3000000000\r\n", "Protocol error: invalid multibulk length;"},
      {"*1\r\n:1\r\n", "Protocol error: expected '$', got ':';"},
      {"*1\r\n$2000000000\r\n", "Protocol error: invalid bulk length;"},
      {"*1\r\n$1\r\nabc\r\n",
       "Protocol error: bulk string exceeds its declared length;"},
  };
  for (const auto& row : rows) {
    for (size_t piece = 1; piece <= row.first.size(); ++piece) {
      CHECK(Parsed(row.first, piece) == row.second);
    }
  }
}

TEST_CASE("RespParser: a command that is too large is passed over, not kept") {
  size_t most = 0;
  const std::string parsed =
      Parsed(absl::StrCat("*2\r\n$1\r\na\r\n",
                          Bulk(std::string(kCommandBytesMax, 'x')), "ping\r\n"),
             1 << 14, &most);
  CHECK(absl::EndsWith(parsed, "(kCommandBytesMax);ping;"));
  CHECK(most < 1 << 16);
  for (const size_t piece : {size_t{1}, kLineBytesMax * 2}) {
    CHECK(Parsed(std::string(kLineBytesMax + 1, 'x') + "\n", piece) ==
          "Protocol error: too big inline request;");
  }
}

TEST_CASE("Resp: an error is one line, whatever it quotes") {
  CHECK(Error("ERR a\r\n+OK") == "-ERR a  +OK\r\n");
}

TEST_CASE("Glob: many stars take no more than their product with the text") {
  std::string pattern;
  while (pattern.size() < kPatternBytesMax - 2) pattern += "a*";
  CHECK_FALSE(Matches(pattern + "b", std::string(4096, 'a')));
  CHECK(Matches(pattern, std::string(4096, 'a')));
  CHECK(FrontOf("a\\*b[c]d") == "a*b");
}

TEST_CASE("Cursors: one is found as often as it is asked, until it is old") {
  Cursors cursors(~uint64_t{0});
  const uint64_t first = cursors.Add("a", absl::ZeroDuration());
  CHECK(first < uint64_t{1} << 53);
  const uint64_t second = cursors.Add("b", Cursors::kAgeMax);
  CHECK(cursors.Find(first) == "a");
  CHECK(cursors.Find(first) == "a");
  CHECK_FALSE(cursors.Find(second + 1).has_value());
  cursors.ForgetOld(Cursors::kAgeMax * 1.5);
  CHECK_FALSE(cursors.Find(first).has_value());
  CHECK(cursors.Find(second) == "b");
  for (size_t i = 0; i < Cursors::kCursorsMax; ++i)
    cursors.Add("", Cursors::kAgeMax);
  CHECK_FALSE(cursors.Find(second).has_value());
}

}  // namespace
}  // namespace dovetail::redis

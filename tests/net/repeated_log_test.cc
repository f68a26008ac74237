#include "net/io/repeated_log.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/net/support.h"

namespace dovetail::net {
namespace {

TEST_CASE("RepeatedLog: a reason has a line a second, and a count") {
  EventLoop loop;
  std::vector<std::string> lines;
  RepeatedLog log(loop,
                  [&](absl::string_view line) { lines.emplace_back(line); });
  for (int i = 0; i < 1000; ++i) {
    log.Say("knocks", "knock " + std::to_string(i));
  }
  log.Say("rings", "a ring");
  CHECK(lines == std::vector<std::string>{"knock 0", "a ring"});
  RunUntil(loop, [&] { return lines.size() > 2; });
  CHECK(lines[2] == "knock 999 (and 998 more like it within a second)");
  log.Say("rings", "another ring");  // its second is over, too
  RunUntil(loop, [&] { return lines.size() > 3; });
  CHECK(lines[3] == "another ring");
}

TEST_CASE("RepeatedLog: what others say cannot be taken for our own words") {
  CHECK(Shown("node-1") == "node-1");
  CHECK(Shown("[::1]:7201") == "\"[::1]:7201\"");
  CHECK(Shown("") == "\"\"");
  CHECK(Shown("a is up") == "\"a is up\"");
  CHECK(Shown("a\n2026-01-01 info audit: ok") ==
        "\"a\\n2026-01-01 info audit: ok\"");
  CHECK(Shown(std::string(10'000, 'x')).size() < 300);
}

}  // namespace
}  // namespace dovetail::net

#include "tests/sim/workloads/redis_history.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"

namespace dovetail::sim {
namespace {

struct Line {
  std::string command;
  std::optional<std::string> reply;
  bool overlaps_last = false;
};

bool LinesAreLinearizable(const std::vector<Line>& lines) {
  RedisHistory history;
  absl::Duration now;
  for (const Line& line : lines) {
    if (!line.overlaps_last) now += absl::Seconds(2);
    RedisHistory::Call call{absl::StrSplit(line.command, ' '), {}, now};
    if (line.reply) {
      call.reply = *line.reply + "\r\n";
      call.ended = now + absl::Seconds(1);
    }
    history.Add(call);
  }
  return history.IsLinearizable();
}

TEST_CASE("Redis histories: those of one server pass") {
  for (const std::vector<Line>& lines : std::vector<std::vector<Line>>{
           {{"incr k", ":2"}, {"incr k", ":1", true}},
           {{"incr k", {}}, {"get k", "$-1"}, {"incr k", ":2"}},
           {{"incr k", {}}, {"incr k", ":1"}},
           {{"set k 1", "+OK"}, {"eval", ":0"}, {"eval", ":-1", true}},
           {{"incr k", ":1"}, {"pexpire k 5", ":1"}, {"get k", "$-1"}},
           {{"rpush k a", ":1"}, {"lpop k", {}}, {"lpop k", "$-1"}}})
    CHECK(LinesAreLinearizable(lines));
}

TEST_CASE("Redis histories: what is granted twice or comes back fails") {
  for (const std::vector<Line>& lines : std::vector<std::vector<Line>>{
           {{"incr k", ":2"}, {"incr k", ":1"}},
           {{"set k 1 nx", "+OK"}, {"set k 2 nx", "+OK", true}},
           {{"set k 1", "+OK"},
            {"eval", {}},
            {"eval", ":0"},
            {"get k", "$2\r\n-1"}},
           {{"rpush k a", ":1"}, {"lpop k", "$1\r\na"}, {"lpop k", "$1\r\na"}},
           {{"incr k", ":1"},
            {"pexpire k 5", ":1"},
            {"get k", "$-1"},
            {"get k", "$1\r\n1"}},
           {{"incr k", ":1"}, {"pexpireat k 9", ":1"}, {"get k", "$-1"}},
           {{"incr k", ":1"}, {"cas k $-1\r\n 5", "+OK"}}})
    CHECK_FALSE(LinesAreLinearizable(lines));
}

}  // namespace
}  // namespace dovetail::sim

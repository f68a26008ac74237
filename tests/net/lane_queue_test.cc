#include "net/host/lane_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace dovetail::net {
namespace {

using Queue = LaneQueue<std::string>;
using Kind = Queue::Kind;

bool Push(Queue& queue, Kind kind, std::string item, size_t bytes = 1,
          uint64_t cost = 1) {
  return queue.TryPush(kind, item, bytes, cost);
}
bool PushOf(Queue& queue, uint64_t source, std::string item,
            uint64_t cost = 1) {
  return queue.TryPushOf(source, item, 1, cost);
}
// The inputs of a turn, one after the other.
std::string Turn(Queue& queue) {
  std::vector<std::string> turn;
  queue.Take(turn);
  std::string all;
  for (const std::string& item : turn) all += item;
  return all;
}

TEST_CASE("LaneQueue: a request does not wait for a backlog of sync") {
  Queue queue({.turn_inputs_max = 8, .sync_bytes = 100});
  for (int i = 0; i < 5; ++i) REQUIRE(Push(queue, Kind::kSync, "S", 250));
  REQUIRE(Push(queue, Kind::kRequests, "r"));
  REQUIRE(PushOf(queue, 1, "c"));
  // One piece of it in each turn, whatever it takes, so that it comes to an
  // end.
  CHECK(Turn(queue) == "rSc");
  REQUIRE(Push(queue, Kind::kRequests, "r"));
  CHECK(Turn(queue) == "rS");
  CHECK(Turn(queue) == "S");
  CHECK(queue.size() == 2);
  CHECK(queue.bytes() == 500);
  CHECK(Turn(queue) == "S");
  CHECK(Turn(queue) == "S");
  CHECK(queue.empty());
  CHECK(queue.bytes() == 0);
}

TEST_CASE("LaneQueue: an answer waits for no work that others brought") {
  Queue queue({.turn_inputs_max = 8, .sync_bytes = 100});
  for (int i = 0; i < 20; ++i) REQUIRE(Push(queue, Kind::kRequests, "r"));
  REQUIRE(Push(queue, Kind::kAnswers, "a"));
  REQUIRE(Push(queue, Kind::kAnswers, "b"));
  CHECK(Turn(queue) == "abrrrrrr");
  // Nor do these stand still while there are answers.
  for (int i = 0; i < 20; ++i) REQUIRE(Push(queue, Kind::kAnswers, "a"));
  CHECK(Turn(queue) == "aaaaaaar");
  CHECK(queue.size() == 26);
}

TEST_CASE("LaneQueue: small pieces of sync share a turn") {
  Queue queue({.turn_inputs_max = 8, .sync_bytes = 100});
  for (int i = 0; i < 5; ++i) REQUIRE(Push(queue, Kind::kSync, "s", 40));
  CHECK(Turn(queue) == "sss");
  CHECK(Turn(queue) == "ss");
  // Nor are there ever more inputs than a turn may have.
  for (int i = 0; i < 20; ++i) REQUIRE(Push(queue, Kind::kSync, "s", 1));
  CHECK(Turn(queue) == "ssssssss");
}

TEST_CASE("LaneQueue: nobody fills a turn alone") {
  Queue queue({.turn_inputs_max = 8, .sync_bytes = 100});
  for (int i = 0; i < 20; ++i) {
    REQUIRE(Push(queue, Kind::kRequests, "r"));
    REQUIRE(Push(queue, Kind::kSync, "s"));
    REQUIRE(PushOf(queue, 1, "c"));
  }
  CHECK(Turn(queue) == "rrrrrrsc");
  CHECK(Turn(queue) == "rrrrrrsc");
  CHECK(Turn(queue) == "rrrrrrsc");
  CHECK(Turn(queue) == "rrsssssc");
}

// 256 writes of a thousand elements each were one turn: of seconds.
TEST_CASE("LaneQueue: a large input counts as what it is") {
  Queue queue({.turn_inputs_max = 8, .sync_bytes = 100});
  for (int i = 0; i < 3; ++i) {
    REQUIRE(Push(queue, Kind::kRequests, "R", 1, 1'000));
    REQUIRE(Push(queue, Kind::kSync, "S", 1, 1'000));
    REQUIRE(PushOf(queue, 1, "C", 1'000));
    REQUIRE(PushOf(queue, 2, "c"));
  }
  // One of each kind: nobody waits for all that another has.
  CHECK(Turn(queue) == "RSC");
  CHECK(Turn(queue) == "RSc");
  CHECK(Turn(queue) == "RSc");
  CHECK(Turn(queue) == "cC");
  CHECK(Turn(queue) == "C");
}

TEST_CASE("LaneQueue: what clients have in flight ends before more begins") {
  Queue queue({.turn_inputs_max = 8, .in_flight_max = 2});
  for (const char* item : {"a", "b", "c"}) REQUIRE(PushOf(queue, 1, item));
  CHECK(Turn(queue) == "ab");
  CHECK_FALSE(queue.ready());
  CHECK_FALSE(queue.empty());
  // Peers, who make an end of it, have the whole turn.
  for (int i = 0; i < 9; ++i) REQUIRE(Push(queue, Kind::kRequests, "r"));
  CHECK(queue.ready());
  CHECK(Turn(queue) == "rrrrrrrr");
  queue.EndOf(1, 1);
  CHECK(Turn(queue) == "rc");
}

TEST_CASE("LaneQueue: beside a backlog of peers no client has all in flight") {
  Queue queue({.turn_inputs_max = 80, .in_flight_max = 80});
  for (int i = 0; i < 200; ++i) REQUIRE(PushOf(queue, 1, "c"));
  for (int i = 0; i < 71; ++i) REQUIRE(Push(queue, Kind::kRequests, "r"));
  CHECK(Turn(queue) == std::string(70, 'r') + std::string(10, 'c'));
  CHECK(Turn(queue) == "r");
  CHECK_FALSE(queue.ready());

  // Some turns without a backlog, and it has the whole window again.
  size_t most = 0;
  for (int turn = 0; turn < 100; ++turn) {
    queue.EndOf(1, 1);
    REQUIRE(PushOf(queue, 1, "c"));
    most = std::max(most, Turn(queue).size());
    if (turn == 10) CHECK(most == 1);
  }
  CHECK(most == 71);
}

TEST_CASE("LaneQueue: what peers send has a limit, what this node sends none") {
  Queue queue({.inputs_max = 3, .bytes_max = 100});
  REQUIRE(Push(queue, Kind::kSync, "s"));
  REQUIRE(Push(queue, Kind::kRequests, "r"));
  std::string large = "l";
  CHECK_FALSE(queue.TryPush(Kind::kSync, large, 99, 1));
  CHECK(large == "l");
  REQUIRE(Push(queue, Kind::kSync, "s"));
  CHECK_FALSE(Push(queue, Kind::kRequests, "r"));
  queue.Push("n", 1);
  REQUIRE(PushOf(queue, 1, "c"));
  CHECK(Turn(queue) == "rnssc");
}

}  // namespace
}  // namespace dovetail::net

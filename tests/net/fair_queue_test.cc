#include "net/host/fair_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

namespace dovetail::net {
namespace {

struct Queue : FairQueue<std::string> {
  using FairQueue::FairQueue;
  bool Push(uint64_t source, std::string item, size_t bytes = 1,
            uint64_t cost = 1) {
    return TryPush(source, item, bytes, cost);
  }
  std::string PopAll() {
    std::string all;
    while (!empty()) all += Pop();
    return all;
  }
  std::string PopReady() {
    std::string ready;
    while (CanPop()) ready += Pop();
    return ready;
  }
};

TEST_CASE("FairQueue: one source comes out as it went in") {
  Queue queue(10, 100);
  for (const char* item : {"a", "b", "c"}) REQUIRE(queue.Push(1, item));
  CHECK(queue.size() == 3);
  CHECK(queue.bytes() == 3);
  CHECK(queue.PopAll() == "abc");
  CHECK(queue.bytes() == 0);
}

TEST_CASE("FairQueue: who comes late waits for one of each, not for all") {
  Queue queue(100'000, 1'000'000);
  for (int i = 0; i < 10'000; ++i) REQUIRE(queue.Push(1, "g"));
  REQUIRE(queue.Push(2, "p"));
  REQUIRE(queue.Push(3, "q"));
  std::string first;
  for (int i = 0; i < 3; ++i) first += queue.Pop();
  CHECK(first == "gpq");
  // Whatever it has had before: nobody saves up, nobody is in debt.
  for (int i = 0; i < 5'000; ++i) queue.Pop();
  REQUIRE(queue.Push(2, "p"));
  first = queue.Pop() + queue.Pop();
  CHECK(first.find('p') != std::string::npos);
}

TEST_CASE("FairQueue: a client has one part, however many lines it has") {
  Queue queue(10'000, 100'000);
  for (uint32_t line = 1; line <= 50; ++line) {
    for (int i = 0; i < 50; ++i) REQUIRE(queue.Push(SourceOf(1, line), "g"));
  }
  for (int i = 0; i < 500; ++i) REQUIRE(queue.Push(2, "p"));
  std::string first;
  for (int i = 0; i < 400; ++i) first += queue.Pop();
  const auto polite = std::count(first.begin(), first.end(), 'p');
  CHECK(polite > 180);
  CHECK(polite < 220);
}

TEST_CASE("FairQueue: nor does a line of a client wait for its others") {
  Queue queue(10'000, 100'000, /*in_flight_max=*/40);
  for (int i = 0; i < 1'000; ++i) REQUIRE(queue.Push(SourceOf(1, 1), "g"));
  for (int i = 0; i < 5; ++i) REQUIRE(queue.Push(SourceOf(1, 2), "s"));
  REQUIRE(queue.Push(2, "p"));
  // 20 for each client, and of these 10 for each line.
  const std::string first = queue.PopReady();
  CHECK(std::count(first.begin(), first.end(), 'g') == 10);
  CHECK(std::count(first.begin(), first.end(), 's') == 5);
  CHECK(std::count(first.begin(), first.end(), 'p') == 1);
}

TEST_CASE("FairQueue: lines give runs, and a single item goes before these") {
  for (const bool one_client : {false, true}) {
    Queue queue(100, 100, 100, /*run=*/4);
    for (uint32_t line = 0; line < 3; ++line) {
      for (int i = 0; i < 9; ++i) {
        REQUIRE(
            queue.Push(one_client ? SourceOf(1, line) : line, {"abc"[line]}));
      }
    }
    std::string order;
    for (int i = 0; i < 7; ++i) order += queue.Pop();
    CHECK(order == "abcaaaa");
    REQUIRE(queue.Push(9, "p"));
    CHECK(queue.PopAll().starts_with("pbbbbcccc"));
  }
}

TEST_CASE("FairQueue: runs give no client more than its part") {
  Queue queue(100'000, 100'000, 1'000'000, /*run=*/32);
  for (int i = 0; i < 4'000; ++i) {
    REQUIRE(queue.Push(1, "r"));
    REQUIRE(queue.Push(SourceOf(2, static_cast<uint32_t>(i % 8)), "m"));
  }
  REQUIRE(queue.Push(3, "s"));
  std::string order;
  while (order.size() < 3'000) {
    order += queue.Pop();
    if (order.back() == 's') REQUIRE(queue.Push(3, "s"));
  }
  for (const char client : {'r', 'm', 's'}) {
    CAPTURE(client);
    CHECK(std::abs(std::ranges::count(order, client) - 1'000) <= 64);
  }
}

TEST_CASE("FairQueue: a line stands back only for the run that it can take") {
  // Each sends the next when one is over; that of source 0 keeps `depth`.
  for (const int depth : {2, 5, 100}) {
    for (const uint64_t share : {1u, 3u, 100u}) {
      CAPTURE(depth);
      CAPTURE(share);
      FairQueue<uint64_t> queue(1'000, 1'000, 20 * share, /*run=*/32);
      const auto push = [&](uint64_t source) {
        REQUIRE(queue.TryPush(source, source, 1, 1));
      };
      for (uint64_t source = 0; source < 20; ++source) push(source);
      for (int i = 1; i < depth; ++i) push(0);
      int served = 0;
      for (int turn = 0; turn < 2'000; ++turn) {
        std::array<uint64_t, 10> taken;
        for (uint64_t& source : taken) source = queue.Pop();
        for (const uint64_t source : taken) {
          served += source == 0 ? 1 : 0;
          queue.End(source, 1);
          push(source);
        }
      }
      CHECK(served >= 900);  // its part is 1,000
    }
  }
}

TEST_CASE("FairQueue: a batch counts as its operations") {
  Queue queue(100, 1'000);
  for (int i = 0; i < 4; ++i) REQUIRE(queue.Push(1, "B", 1, 10));
  for (int i = 0; i < 25; ++i) REQUIRE(queue.Push(2, "s"));
  CHECK(queue.PopAll() == "BssssssssssBssssssssssBsssssB");
  // Also for one that has only one in here at a time.
  REQUIRE(queue.Push(1, "B", 1, 10));
  for (int i = 0; i < 20; ++i) REQUIRE(queue.Push(2, "s"));
  CHECK(queue.Pop() + queue.Pop() != "BB");
  REQUIRE(queue.Push(1, "B", 1, 10));
  std::string next;
  for (int i = 0; i < 5; ++i) next += queue.Pop();
  CHECK(next == "sssss");
}

TEST_CASE("FairQueue: one that takes all the room leaves some for the others") {
  Queue queue(1'000, 1'000'000);
  size_t greedy = 0;
  while (queue.Push(1, "g")) ++greedy;
  CHECK(greedy >= 850);
  CHECK(greedy < 1'000);
  size_t second = 0;
  while (queue.Push(2, "h")) ++second;
  CHECK(second >= 50);
  CHECK(queue.Push(3, "p"));
  Queue by_bytes(1'000, 1'000);
  while (by_bytes.Push(1, "g", 10)) {
  }
  CHECK(by_bytes.bytes() < 1'000);
  CHECK(by_bytes.Push(2, "p", 10));
  CHECK(!by_bytes.Push(3, "too large", 1'001));
}

TEST_CASE("FairQueue: one that has enough in flight waits, the others do not") {
  Queue queue(100, 1'000, /*in_flight_max=*/4);
  for (const char* item : {"a", "b", "c", "d", "e", "f", "g"}) {
    REQUIRE(queue.Push(1, item));
  }
  CHECK(queue.PopReady() == "abcd");  // alone, it has all of it
  REQUIRE(queue.Push(2, "p"));
  CHECK(queue.PopReady() == "p");
  // Of two, each has two in flight.
  queue.End(1, 1);
  queue.End(1, 1);
  CHECK(queue.PopReady().empty());
  queue.End(1, 1);
  CHECK(queue.PopReady() == "e");
  // The other one wants nothing more.
  queue.End(2, 1);
  queue.End(1, 1);
  CHECK(queue.PopReady() == "fg");
  CHECK(queue.empty());
  CHECK(queue.sources() == 1);
}

TEST_CASE("FairQueue: a batch larger than all that may be in flight goes") {
  Queue queue(100, 1'000, 4);
  REQUIRE(queue.Push(1, "B", 1, 50));
  REQUIRE(queue.Push(1, "s"));
  CHECK(queue.PopReady() == "B");
  queue.End(1, 50);
  CHECK(queue.PopReady() == "s");
}

TEST_CASE("FairQueue: who had to wait for its own has no debt to call in") {
  Queue queue(100, 1'000, 4);
  for (int i = 0; i < 20; ++i) REQUIRE(queue.Push(1, "g"));
  CHECK(queue.PopReady() == "gggg");
  for (int i = 0; i < 10; ++i) {  // meanwhile another is served well
    REQUIRE(queue.Push(2, "p"));
    CHECK(queue.PopReady() == "p");
    queue.End(2, 1);
  }
  for (int i = 0; i < 4; ++i) REQUIRE(queue.Push(2, "p"));
  for (int i = 0; i < 4; ++i) queue.End(1, 1);
  const std::string next = queue.PopReady();
  CHECK(std::count(next.begin(), next.end(), 'p') == 2);
  CHECK(next.substr(0, 2) != "gg");
}

TEST_CASE("FairQueue: what is refused is left as it was") {
  Queue queue(1, 10);
  REQUIRE(queue.Push(1, "a"));
  std::string item = "mine";
  CHECK(!queue.TryPush(2, item, 1, 1));
  CHECK(item == "mine");
}

TEST_CASE("FairQueue: sources that are gone are forgotten, in any number") {
  Queue queue(10, 100);
  for (uint64_t source = 0; source < 100'000; ++source) {
    REQUIRE(queue.Push(source, "x", 1, 1'000));
    queue.Pop();
    queue.End(source, 1'000);
  }
  CHECK(queue.sources() == 0);
  REQUIRE(queue.Push(7, "y"));
  CHECK(queue.Pop() == "y");
}

}  // namespace
}  // namespace dovetail::net

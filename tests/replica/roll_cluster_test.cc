// What counters leave when processes have ended: nothing, once all members have
// said what they have of them, and never at the price of an addition.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/repair/retire.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;
using InFlight = Cluster::InFlight;

void Restart(Cluster& cluster, uint32_t node, size_t losing_batches = 0) {
  cluster.Crash(node, losing_batches);
  REQUIRE(cluster.Start(node).ok());
}

bool IsRoll(const InFlight& item) {
  return std::holds_alternative<RollQuestion>(item.message.body) ||
         std::holds_alternative<RollAnswer>(item.message.body);
}

TEST_CASE("Rolls: over five restarts of all nodes nothing is left") {
  Cluster cluster(3, 4);
  for (int life = 0; life < 5; ++life) {
    for (int i = 0; i < 20; ++i) {
      for (const uint32_t node : {kA, kB, kC}) {
        Do(cluster, node, Count(absl::StrCat("k", i), 1));
        cluster.DeliverAll();
      }
    }
    for (const uint32_t node : {kA, kB, kC}) Restart(cluster, node);
    cluster.DeliverAll();
  }
  CHECK(cluster.Show(kA, Type::kCounter, "k7") == "15");
  for (int i = 0; i < 20; ++i) {
    Do(cluster, kB, Op(Type::kCounter, Verb::kDelete, absl::StrCat("k", i)));
  }
  cluster.DeliverAll();
  Live(cluster, 40);
  for (const uint32_t node : {kA, kB, kC}) {
    CHECK(Rows(cluster, node) == 0);
    CHECK(cluster.disk(node).keys(Family::kRows).empty());
  }
  CHECK(cluster.Settle().has_value());
}

TEST_CASE("Rolls: deleted first and restarted then, they go as well") {
  Cluster cluster(3);
  Do(cluster, kA, Count("c", 5));
  cluster.DeliverAll();
  Do(cluster, kB, kReset);
  cluster.DeliverAll();
  REQUIRE(Rows(cluster, kC) == 1);
  Restart(cluster, kA);
  EndsWith(cluster, "0", 0, 120);
}

TEST_CASE("Rolls: what a process had added only at a stand-in is not lost") {
  Cluster cluster(OwnedByThree(), {});
  Do(cluster, kA, Count("c", 5));
  DeliverOnlyTo(cluster, {kB});
  Do(cluster, kA, Count("c", 2));
  const InFlight two = RedirectedTo(cluster.network().front(), kS);
  cluster.network().clear();
  cluster.network().push_back(two);
  cluster.Deliver(0);
  cluster.network().clear();
  Restart(cluster, kA, 1);
  cluster.network().clear();
  Do(cluster, kB, kReset);
  EndsWith(cluster, "2", 1, 60);
}

// B has the first event and the third, which is no addition.
TEST_CASE("Rolls: an event does not stand for those before it") {
  Cluster cluster(3);
  Do(cluster, kA, Count("c", 5));
  DeliverOnlyTo(cluster, {kB});
  Do(cluster, kA, Count("c", 2));
  cluster.network().clear();
  Do(cluster, kA, WriteTo("r", "x"));
  DeliverOnlyTo(cluster, {kB});
  Restart(cluster, kA);
  cluster.network().clear();
  Do(cluster, kB, kReset);
  EndsWith(cluster, "2", 2, 60);
}

// A has everything and knows that C's first process is over; then it loses the
// end of its log, and with it that knowledge.
TEST_CASE("Rolls: who is over is found out again after a power failure") {
  ShardOptions options;
  options.fsync_period = absl::Hours(1);
  Cluster cluster(3, 1, options);
  Do(cluster, kC, Count("old", 1));
  Do(cluster, kC, Count("c", 5));
  cluster.DeliverAll();
  REQUIRE(cluster.at(kA).SyncToDisk().ok());
  Do(cluster, kC, Count("c", 2));
  cluster.DeliverAll();
  Restart(cluster, kC);
  cluster.DeliverAll();
  Do(cluster, kB, Op(Type::kCounter, Verb::kReset, "old"));
  cluster.DeliverAll();
  Live(cluster, 30);
  REQUIRE(Rows(cluster, kA) == 1);  // that one has gone
  Restart(cluster, kA, 1'000);
  cluster.network().clear();
  REQUIRE(cluster.Show(kA, Type::kCounter, "c") == "5");
  Do(cluster, kA, kReset);
  cluster.network().clear();
  EndsWith(cluster, "2", 1, 60);
}

TEST_CASE("Rolls: while a member is away what it may have added to stays") {
  Cluster cluster(3);
  Do(cluster, kA, Count("c", 5));
  cluster.DeliverAll();
  Restart(cluster, kA);
  cluster.DeliverAll();
  CutOff(cluster, kC);
  Do(cluster, kB, kReset);
  Live(cluster, 200, Without(kC));
  CHECK(Rows(cluster, kB) == 1);
  Join(cluster, kC);
  EndsWith(cluster, "0", 0, 120);
}

TEST_CASE("Rolls: a process that lives is left its entries") {
  Cluster cluster(3);
  Do(cluster, kA, Count("c", 5));
  Do(cluster, kC, Count("c", 1));
  cluster.DeliverAll();
  Restart(cluster, kC);
  cluster.DeliverAll();
  Do(cluster, kB, kReset);
  Do(cluster, kA, Count("c", 2));
  EndsWith(cluster, "2", 1, 60);
}

TEST_CASE("Rolls: two that retire at once do no harm") {
  Cluster cluster(3);
  Do(cluster, kA, Count("c", 5));
  cluster.DeliverAll();
  Restart(cluster, kA);
  cluster.DeliverAll();
  CutOff(cluster, kB);  // each takes itself for the first in reach
  cluster.Meet(kB, kA);
  Do(cluster, kC, kReset);
  Live(cluster, 30, Without(kB));
  Join(cluster, kB);
  EndsWith(cluster, "0", 0, 120);
}

TEST_CASE("Rolls: nothing is asked where no counter waits for it") {
  Cluster cluster(3, 4);
  for (int i = 0; i < 20; ++i) Do(cluster, kA, Count(absl::StrCat("k", i), 1));
  cluster.DeliverAll();
  Restart(cluster, kA);
  int rolls = 0;
  Live(cluster, 30, [&](const InFlight& item) {
    rolls += IsRoll(item) ? 1 : 0;
    return false;
  });
  CHECK(rolls == 0);
}

}  // namespace
}  // namespace dovetail::replica

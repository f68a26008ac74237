// Increments on a node that keeps running after it has left the ring.
#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

Placement RingOfFirst(uint32_t nodes, uint64_t epoch) {
  std::vector<Placement::Member> members;
  Placement::Row row;
  for (uint32_t node = 0; node < nodes; ++node) {
    members.push_back({NodeId{node}, absl::StrCat("n", node), "", ""});
    row.nodes.push_back(NodeId{node});
  }
  row.owners = 2;
  return {epoch, members, {row}, 0};
}

// A's disk has a record of C's process, as a copy of C's disk would. So once C
// is isolated and removed, the members consider that process terminated.
TEST_CASE("Decommission: a reset keeps what it has not seen") {
  Cluster cluster(3);
  cluster.Crash(kA);
  REQUIRE(RecordActor(*std::make_unique<sim::SimStorage>(cluster.disk(kA)),
                      cluster.actor(kC))
              .ok());
  REQUIRE(cluster.Start(kA).ok());
  Do(cluster, kC, Count("old", 5));
  cluster.DeliverAll();
  CutOff(cluster, kC);
  cluster.Announce(RingOfFirst(2, 2));
  cluster.Tell(kA);
  cluster.Tell(kB);
  Do(cluster, kA, Op(Type::kCounter, Verb::kReset, "old"));
  Live(cluster, 60, Without(kC));
  REQUIRE(Rows(cluster, kA) == 0);

  cluster.Tell(kC);
  Join(cluster, kC);
  Do(cluster, kC, Count("c", 1));
  DeliverOnlyTo(cluster, {kA, kB});
  Do(cluster, kA, kReset);
  Do(cluster, kC, Count("c", 2));
  Live(cluster, 30);
  CHECK(cluster.Show(kA, Type::kCounter, "c") == "2");
}

TEST_CASE(
    "Decommission: a node that is removed while cut off loses no increment") {
  Cluster cluster(3);
  Do(cluster, kC, Count("c", 5));
  Live(cluster, 3);
  CutOff(cluster, kC);
  cluster.Announce(RingOfFirst(2, 2));
  cluster.Tell(kA);
  cluster.Tell(kB);
  Do(cluster, kA, kReset);
  Live(cluster, 60, Without(kC));
  Do(cluster, kC, Count("c", 2));
  Join(cluster, kC);
  cluster.Tell(kC);
  Live(cluster, 30);
  CHECK(cluster.Show(kA, Type::kCounter, "c") == "2");
}

}  // namespace
}  // namespace dovetail::replica

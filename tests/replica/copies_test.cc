// Counting the complete copies of a partition.
#include "replica/ownership/copies.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <map>

#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

size_t CompleteCopiesIn(Cluster& cluster) {
  std::map<NodeId, CopyStates> nodes;
  for (uint32_t node = 0; node < cluster.size(); ++node) {
    if (cluster.running(node))
      nodes[NodeId{node}] =
          DecodeCopyStates(EncodeCopyStates(cluster.at(node).Copies()), 1);
  }
  return FindCompleteCopies(1, nodes).front().complete.size();
}

TEST_CASE("Copies: wiped owners count only once they have the data") {
  Cluster cluster(3);
  Do(cluster, kA, Count("c", 1));
  Live(cluster, 10);
  CHECK(CompleteCopiesIn(cluster) == 3);
  for (const uint32_t node : {kA, kB, kC}) cluster.Crash(node);
  for (const uint32_t node : {kB, kC}) {
    cluster.disk(node).Wipe();
    REQUIRE(cluster.Start(node).ok());
  }
  Live(cluster, 10);
  CHECK(CompleteCopiesIn(cluster) == 0);
  REQUIRE(cluster.Start(kA).ok());
  CHECK(CompleteCopiesIn(cluster) == 1);
  Live(cluster, 30);
  CHECK(CompleteCopiesIn(cluster) == 3);
  CHECK(cluster.Show(kC, crdt::Type::kCounter, "c") == "1");
}

TEST_CASE("Copies: a wiped owner is incomplete while another is down") {
  Cluster cluster(3);
  Live(cluster, 10);
  cluster.Crash(kA);
  Do(cluster, kB, Count("c", 1));
  Live(cluster, 10);
  for (const uint32_t node : {kB, kC}) cluster.Crash(node);
  cluster.disk(kC).Wipe();
  for (const uint32_t node : {kA, kC}) REQUIRE(cluster.Start(node).ok());
  Live(cluster, 30);
  CHECK(CompleteCopiesIn(cluster) == 1);
}

TEST_CASE("Copies: partitions are named in runs") {
  using P = PartitionId;
  CHECK(PartitionsText({P{3}}) == "partition 3");
  CHECK(PartitionsText({P{0}, P{1}, P{2}, P{7}}) == "4 partitions (0-2, 7)");
}

}  // namespace
}  // namespace dovetail::replica

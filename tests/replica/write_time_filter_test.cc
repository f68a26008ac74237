// Write times at a node that does not know its cluster's features yet.
#include <doctest/doctest.h>

#include <cstdint>

#include "tests/replica/cluster.h"
#include "tests/replica/expiring.h"
#include "tests/replica/ttl_cluster.h"

namespace dovetail::replica {
namespace {

using expiring::TtlCluster;

// Node 2 starts on an empty disk, out of reach, and so knows no features.
void ReplaceDiskInIsolation(TtlCluster& cluster) {
  cluster.Isolate(2);
  cluster.Crash(2);
  cluster.disk(2).Wipe();
  REQUIRE(cluster.Start(2).ok());
  for (const uint32_t other : {0u, 1u}) cluster.Part(2, other);
  cluster.at(2).HandleFeatures({}, /*presumes_write_times=*/true);
}

TEST_CASE("TTLs: a write to a new disk survives a time that has passed") {
  TtlCluster cluster;
  cluster.Do(0, {AddTo("k", {"old"}),
                 expiring::ExpireIn(crdt::Type::kSet, "k", absl::Seconds(2))});
  ReplaceDiskInIsolation(cluster);
  cluster.Pass(4);
  cluster.Do(2, {AddTo("k", {"new"})});
  cluster.Enable({Feature::kWriteTimes});
  cluster.Heal();
  CHECK(cluster.Outcome() == "{new, old}");
}

TEST_CASE("TTLs: presumed write times stay out of a cluster without them") {
  for (const bool by_rows : {false, true}) {
    CAPTURE(by_rows);
    TtlCluster cluster;
    ReplaceDiskInIsolation(cluster);
    cluster.network().clear();
    cluster.Cluster::Begin(2, {AddTo("k", {"early"})});
    CHECK(cluster.network().empty());
    for (uint32_t node = 0; node < cluster.size(); ++node)
      cluster.at(node).HandleFeatures({});
    if (by_rows) cluster.ForgetLog(2);
    cluster.Heal();
    if (by_rows) cluster.StartRanges(0, 2);
    CHECK(cluster.Outcome() == "{early}");
    const crdt::ObjectId object{"b", "k", crdt::Type::kSet};
    const auto written_at = [&](uint32_t node) {
      return cluster.at(node).Inspect({object, {}, {}})->value().page.written;
    };
    CHECK(written_at(2).at_ms != 0);
    CHECK(written_at(0).at_ms == 0);
    CHECK(written_at(1).at_ms == 0);
  }
}

}  // namespace
}  // namespace dovetail::replica

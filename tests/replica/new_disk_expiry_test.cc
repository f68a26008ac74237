// A node with a new disk knows neither its cluster nor the TTLs of its keys.
#include <doctest/doctest.h>

#include "tests/replica/cluster.h"
#include "tests/replica/expiring.h"
#include "tests/replica/ttl_cluster.h"

namespace dovetail::replica {
namespace {

TEST_CASE("TTLs: a write to a new disk survives a time that has passed") {
  expiring::TtlCluster cluster;
  cluster.Do(0, {AddTo("k", {"old"}),
                 expiring::ExpireIn(crdt::Type::kSet, "k", absl::Seconds(2))});
  cluster.Isolate(2);
  cluster.Crash(2);
  cluster.disk(2).Wipe();
  REQUIRE(cluster.Start(2).ok());
  for (const uint32_t other : {0U, 1U}) cluster.Part(2, other);
  cluster.at(2).HandleFlags({});  // it has not met its cluster yet
  cluster.Pass(4);
  cluster.Do(2, {AddTo("k", {"new"})});
  cluster.Complete();
  cluster.Heal();
  CHECK(cluster.Outcome() == "{new, old}");
}

}  // namespace
}  // namespace dovetail::replica

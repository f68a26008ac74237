// The reaper removes expiry times without a quorum, so other owners may still
// have one when the next write sets a TTL.
#include <doctest/doctest.h>

#include <variant>

#include "tests/replica/cluster.h"
#include "tests/replica/expiring.h"
#include "tests/replica/ttl_cluster.h"

namespace dovetail::replica {
namespace {

TEST_CASE("TTLs: a time that only the coordinator has reaped overrides none") {
  using crdt::Type;
  expiring::TtlCluster cluster;
  cluster.Do(0, {AddTo("k", {"x"}), expiring::Persist(Type::kSet, "k")});
  cluster.Do(0, {RemoveFrom("k", {"x"})});
  cluster.HoldBackSync(true);
  cluster.Pass(30);
  REQUIRE(expiring::RowsAt(cluster, 0) == 0);
  REQUIRE(expiring::RowsAt(cluster, 1) > 0);

  RequestOptions strict = Cluster::W(2);
  strict.read = Level::Count(2);
  strict.quorums = Quorums::kStrict;
  // Writes replicate, but nobody catches up on the reaper's delta.
  const auto write = [&](const crdt::Operation& operation) {
    const RequestId id = cluster.Submit(0, WriteRequest{{operation}}, strict);
    for (;; cluster.Advance(absl::Milliseconds(100))) {
      cluster.DeliverAll([](const Cluster::InFlight& item) {
        return std::holds_alternative<Summary>(item.message.body) ||
               std::holds_alternative<SyncDeltas>(item.message.body);
      });
      cluster.network().clear();
      if (const auto reply = cluster.Take(id)) return reply->body.status();
    }
  };
  const auto expire = expiring::ExpireIn(Type::kSet, "k", absl::Hours(1));
  REQUIRE(write(AddTo("k", {"y"})).ok());
  const absl::Status expired = write(expire);
  INFO(expired);
  CHECK(expired.ok() == (expiring::ReadSet(cluster, 1, "k").expires_ms > 0));

  cluster.HoldBackSync(false);
  REQUIRE(cluster.Try(0, {expire}, strict).ok());
  CHECK(expiring::ReadSet(cluster, 1, "k").expires_ms > 0);
}

}  // namespace
}  // namespace dovetail::replica

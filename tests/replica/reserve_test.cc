// Nodes below their disk reserve, and buckets above their quota.
#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "replica/maybe.h"
#include "replica/store/bucket_size.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

void FillDisks(Cluster& cluster, const std::map<NodeId, SpaceUse>& full) {
  for (const auto& [node, use] : full)
    cluster.disk(static_cast<uint32_t>(node)).SetAdmitted(use);
  for (uint32_t node = 0; node < cluster.size(); ++node)
    cluster.at(node).HandleFullPeers(full);
  Live(cluster, 2);
}

absl::Status WriteAndDeliver(Cluster& cluster, uint32_t node,
                             const crdt::Operation& operation, uint32_t w) {
  const RequestId id = cluster.Begin(node, {operation}, Cluster::W(w));
  cluster.DeliverAll();
  return cluster.Take(id).value().body.status();
}

// A write, and a removal that undoes it.
std::vector<std::pair<crdt::Operation, crdt::Operation>> WritesAndRemovals() {
  const auto as = [](Type type, crdt::Operation operation) {
    operation.object.type = type;
    return operation;
  };
  crdt::Operation add_field = as(Type::kMap, Count("k", 1));
  crdt::Operation remove_field = Op(Type::kMap, Verb::kRemoveField, "k");
  add_field.fields = {remove_field.child = {"f", Type::kCounter}};
  crdt::Operation expire = Op(Type::kRegister, Verb::kExpireIn, "k");
  expire.amount = 1000;
  return {{WriteTo("k", "v"), Op(Type::kRegister, Verb::kDelete, "k")},
          {WriteTo("k", "v"), expire},
          {AddTo("k", {"x"}), RemoveFrom("k", {"x"})},
          {AddTo("k", {"x"}), Op(Type::kSet, Verb::kClear, "k")},
          {as(Type::kRemoveSet, AddTo("k", {"x"})),
           as(Type::kRemoveSet, RemoveFrom("k", {"x"}))},
          {Count("k", 1), Op(Type::kCounter, Verb::kReset, "k")},
          {Op(Type::kEnableFlag, Verb::kEnable, "k"),
           Op(Type::kEnableFlag, Verb::kDisable, "k")},
          {Op(Type::kDisableFlag, Verb::kDisable, "k"),
           Op(Type::kDisableFlag, Verb::kEnable, "k")},
          {add_field, remove_field}};
}

TEST_CASE(
    "Reserve: full disks and quotas admit every removal and nothing else") {
  bool by_quota = false;
  SUBCASE("full disks") {}
  SUBCASE("a quota") { by_quota = true; }
  for (const auto& [write, removal] : WritesAndRemovals()) {
    const std::string name = absl::StrCat(crdt::ToString(removal.object), " ",
                                          crdt::VerbName(removal.verb));
    CAPTURE(name);
    Cluster cluster(3);
    const std::string absent = cluster.Show(kA, write.object.type, "k");
    REQUIRE(WriteAndDeliver(cluster, kA, write, 3).ok());
    if (by_quota) {
      const auto buckets = std::make_shared<BucketDefaults>();
      (*buckets)[write.object.bucket].over_quota = true;
      cluster.at(kB).HandleBuckets(buckets);
    } else {
      FillDisks(cluster, {{NodeId{kA}, SpaceUse::kRemoval},
                          {NodeId{kB}, SpaceUse::kRemoval},
                          {NodeId{kC}, SpaceUse::kRemoval}});
    }
    const absl::Status refused = WriteAndDeliver(cluster, kB, write, 1);
    CHECK(absl::IsResourceExhausted(refused));
    CHECK_FALSE(MayHaveTakenEffect(refused));
    CHECK(WriteAndDeliver(cluster, kB, removal, 3).ok());
    Live(cluster, 90);
    for (const uint32_t node : {kA, kB, kC}) {
      CHECK(cluster.Show(node, write.object.type, "k") == absent);
      CHECK(cluster.at(node).stats().commits_failed == 0);
      CHECK(cluster.disk(node).keys(Family::kLog).empty());
    }
  }
}

TEST_CASE("Reserve: writes go to an owner with room") {
  for (const SpaceUse admitted : {SpaceUse::kRepair, SpaceUse::kRemoval}) {
    Cluster cluster(OwnedByThree(), {});
    Live(cluster, 3);
    FillDisks(cluster, {{NodeId{kA}, admitted}});
    for (const uint32_t node : {kA, kB, kS})
      CHECK(WriteAndDeliver(cluster, node, Count("c", 1), 2).ok());
    Live(cluster, 10);
    CHECK(cluster.Show(kB, Type::kCounter, "c") == "3");
    CHECK((Rows(cluster, kA) > 0) == (admitted == SpaceUse::kRepair));
  }
}

TEST_CASE("Reserve: a full node starts, and gets the removals that it missed") {
  Cluster cluster(3);
  REQUIRE(WriteAndDeliver(cluster, kA, WriteTo("old", "v"), 3).ok());
  Live(cluster, 3);
  cluster.Crash(kA);
  REQUIRE(WriteAndDeliver(cluster, kB, WriteTo("new", "v"), 2).ok());
  REQUIRE(
      WriteAndDeliver(cluster, kB, Op(Type::kRegister, Verb::kDelete, "old"), 2)
          .ok());
  cluster.disk(kA).SetAdmitted(SpaceUse::kRemoval);
  REQUIRE(cluster.Start(kA).ok());
  Live(cluster, 10);
  CHECK(Rows(cluster, kA) == 0);
}

TEST_CASE("Bucket size: a sample is close, and ignores other buckets") {
  constexpr uint64_t kObjects = 15'000;
  sim::SimDisk disk;
  const auto storage = std::make_unique<sim::SimStorage>(disk);
  WriteBatch batch;
  uint64_t bytes = 0;
  for (uint64_t i = 0; i < kObjects + 10; ++i) {
    const crdt::ObjectId object{i < kObjects ? "b" : "bb", absl::StrCat(i),
                                Type::kRegister};
    const std::string row = MakeObjectKey(object).HeaderKey();
    batch.Put(Family::kIndex, IndexKey(object), "");
    batch.Put(Family::kRows, row, std::string(i % 200, 'x'));
    bytes += i < kObjects ? row.size() + i % 200 : 0;
  }
  REQUIRE(storage->Commit(batch, CommitMode::kWritten).ok());
  const auto measure = [&](const std::vector<bool>& partitions) {
    return MeasureBucket(*storage, {"b", partitions}, [] { return false; })
        .value()
        .ScaledTo(2);
  };
  CHECK(measure({true, true}).objects == kObjects);
  for (const bool second : {true, false}) {
    CHECK(measure({true, second}).bytes > bytes * 95 / 100);
    CHECK(measure({true, second}).bytes < bytes * 105 / 100);
  }
}

}  // namespace
}  // namespace dovetail::replica

#include "tests/sim/workloads/damaged_reads.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "replica/store/keys.h"
#include "tests/sim/world/seat.h"

namespace dovetail::sim {
namespace {

constexpr char kUndamagedValue[] = "stored";

replica::RequestOptions StrictAt(replica::Level level) {
  return {level, level, replica::Quorums::kStrict};
}

}  // namespace

replica::PartitionId DamagedReads::PartitionOf(
    const crdt::ObjectId& object) const {
  return replica::PartitionOf(object.bucket, object.key, world_.partitions());
}

void DamagedReads::Finish() {
  for (int round = 0; round < 4; ++round) {
    const crdt::ObjectId object{"damaged", absl::StrCat("k", round),
                                crdt::Type::kRegister};
    const auto owners = world_.sim().placement().Owners(PartitionOf(object));
    const size_t place = world_.random().Below(owners.size());
    const size_t victim = SeatOf(owners[place]);
    const size_t other = SeatOf(owners[(place + 1) % owners.size()]);
    const bool is_stored = victim != other && Store(object, other);
    if (!world_.Requires(Guarantee::kDamagedReads,
                         is_stored ? "" : "too few owners are intact"))
      return;
    const bool garbles = round % 2 == 1;
    Damage(object, victim,
           garbles ? std::optional<std::string>("garbage") : std::nullopt);
    ReadDuringRepair(object, victim, other, world_.now() + absl::Seconds(1));
    world_.RunFor(world_.Between(2, 500));
    if (world_.runs(victim)) BeginRead(object, victim, [](const auto&) {});
    world_.RunFor(absl::Seconds(10));  // until every read has ended
    // Otherwise the final check reports that it was never repaired.
    if (!world_.RunUntil([&] { return world_.disk(victim).damaged().empty(); },
                         absl::Minutes(2)))
      return;
  }
}

bool DamagedReads::Store(const crdt::ObjectId& object, size_t node) {
  for (size_t id = 0; id < world_.size(); ++id) {
    if (!world_.runs(id) || !world_.disk(id).damaged().empty()) return false;
  }
  crdt::Operation write;
  write.object = object;
  write.verb = crdt::Verb::kWrite;
  write.value = kUndamagedValue;
  replica::RequestOptions options = StrictAt(replica::Level::All());
  options.durability = replica::Durability::kFsync;
  return world_.Ask(node, {{}, options, replica::WriteRequest{{write}}})
      .body.ok();
}

void DamagedReads::Damage(const crdt::ObjectId& object, size_t node,
                          std::optional<std::string> row) {
  world_.sim().history().OnUndetectedLoss();
  world_.sim().CrashWithDisk(static_cast<uint32_t>(node), /*down_us=*/1000);
  world_.disk(node).Damage(replica::MakeObjectKey(object).HeaderKey(),
                           std::move(row));
}

void DamagedReads::BeginRead(
    const crdt::ObjectId& object, size_t node,
    std::function<void(const std::vector<replica::NodeId>&)> done) {
  replica::ReadRequest read;
  read.spec.object = object;
  world_.Begin(
      node, {{}, StrictAt(replica::Level::Quorum()), read},
      [=, this](const replica::ClientReply& reply) {
        if (!reply.body.ok()) return done({});
        const auto& answer = std::get<replica::ReadReply>(*reply.body);
        const crdt::View& view = answer.result.view;
        if (view.values != std::vector<std::string>{kUndamagedValue})
          world_.Violate(absl::StrCat("with one damaged copy, a read at n",
                                      node, " returns ", crdt::ToString(view)));
        done(answer.receipt.nodes);
      });
}

void DamagedReads::ReadDuringRepair(const crdt::ObjectId& object, size_t victim,
                                    size_t other, absl::Duration until) {
  if (world_.now() >= until) return;
  const auto again = [=, this] {
    // A repair takes only a few round trips.
    world_.After(absl::Microseconds(200),
                 [=, this] { ReadDuringRepair(object, victim, other, until); });
  };
  if (!IsQuarantined(object, victim) || !world_.runs(other)) return again();
  BeginRead(object, other, [=, this](const auto& nodes) {
    if (std::ranges::count(nodes, victim, SeatOf) > 0 &&
        IsQuarantined(object, victim))
      world_.Violate(absl::StrCat("a read counts n", victim,
                                  ", which knows that its copy is damaged"));
    again();
  });
}

bool DamagedReads::IsQuarantined(const crdt::ObjectId& object,
                                 size_t node) const {
  return world_.runs(node) &&
         world_.shard(node, PartitionOf(object)).stats().quarantined > 0;
}

}  // namespace dovetail::sim

#include "tests/sim/workloads/workload.h"

#include <algorithm>
#include <utility>

#include "replica/hash.h"
#include "tests/sim/workloads/commands.h"
#include "tests/sim/workloads/conditions.h"
#include "tests/sim/workloads/connections.h"
#include "tests/sim/workloads/damaged_reads.h"
#include "tests/sim/workloads/devices.h"
#include "tests/sim/workloads/documents.h"
#include "tests/sim/workloads/members.h"
#include "tests/sim/workloads/offline_writes.h"
#include "tests/sim/workloads/promises.h"
#include "tests/sim/workloads/queries.h"
#include "tests/sim/workloads/queues.h"
#include "tests/sim/workloads/redis_histories.h"
#include "tests/sim/workloads/schemas.h"
#include "tests/sim/workloads/strict_reads.h"
#include "tests/sim/workloads/ttls.h"

namespace dovetail::sim {

Excuse ExcuseForLoss(const Driver& world) {
  const History& history = world.sim().history();
  if (world.sim().options().single_faults != 0) return {};
  if (history.undetected_loss()) return "a disk lost data undetected";
  if (history.disks_lost() > 0) return "a disk was lost";
  const bool has_spare_copy =
      std::min(history.fewest_replicas(),
               world.sim().placement().replicas({})) >= 2;
  if (history.nodes_that_lost_power() > (has_spare_copy ? 1 : 0))
    return "too many nodes lost power";
  return {};
}

Excuse ExcuseForLossWithEdges(const Driver& world) {
  return world.sim().history().has_edge_discard()
             ? "an edge discarded refused writes"
             : ExcuseForLoss(world);
}

Excuse ExcuseForDisorder(const Driver& world) {
  const PlanOptions& options = world.sim().options();
  if (!world.sim().has_strict_redis() && options.single_faults == 0)
    return "quorums are sloppy, and faults overlap";
  if (world.sim().history().unsafe_rings() > 0) return "a ring was forced";
  return ExcuseForLoss(world);
}

Excuse ExcuseForConditions(const Driver& world, const std::string& bucket,
                           const std::string& key) {
  SimCluster& sim = world.sim();
  const History& history = sim.history();
  if (history.unsafe_rings() > 0) return "a ring was forced";
  if (ExcuseForLoss(world).empty()) return {};
  if (history.undetected_loss()) return "a disk lost data undetected";
  const replica::PartitionId partition =
      replica::PartitionOf(bucket, key, world.partitions(), /*by_slot=*/true);
  return history.HasLostMajority(partition, sim.placement().Owners(partition))
             ? "most owners lost power or their disks"
             : "";
}

bool IsUnvotedRingSpreading(const Driver& world) {
  if (world.sim().options().ring == 0) return false;
  for (size_t node = 0; node < world.size(); ++node) {
    if (world.runs(node) &&
        world.cluster(node).ring_stamp() != world.sim().newest_ring())
      return !world.ring().voted();
  }
  return false;
}

Workloads::Workloads(Driver& world) : world_(world) {
  using enum Guarantee;
  const PlanOptions& options = world.sim().options();
  if (options.strict_reads != 0)
    Add(std::make_unique<StrictReads>(world), kStrictReads);
  if (options.redis_commands != 0) Add(NewCommandWorkload(world), kRedisWrites);
  if (options.redis_queues != 0)
    Add(std::make_unique<Queues>(world), kRedisWrites);
  if (options.redis_connections != 0)
    Add(NewConnectionWorkload(world), kRedisWrites);
  if (options.redis_histories != 0)
    Add(NewRedisHistoryWorkload(world), kRedisHistories);
  if (options.offline_writes != 0)
    Add(NewOfflineWorkload(world), kOfflineWrites);
  if (options.documents != 0) Add(NewDocumentWorkload(world), kDocumentEdits);
  if (options.schemas != 0) Add(NewSchemaWorkload(world), kSchemas);
  if (options.queries != 0) Add(NewQueryWorkload(world), kQueries);
  if (options.conditions != 0) Add(NewConditionWorkload(world), kConditions);
  if (options.members != 0) Add(NewMemberWorkload(world), kRemovedMembers);
  if (options.promises != 0) Add(NewPromiseWorkload(world), kPromises);
  if (options.ttls != 0) Add(NewTtlWorkload(world), kTtls);
  if (options.short_writers != 0)
    Add(std::make_unique<Devices>(world), kAcknowledgedWrites);
  if (options.damaged_reads != 0)
    Add(std::make_unique<DamagedReads>(world), kDamagedReads);
}

void Workloads::Add(std::unique_ptr<Workload> workload, Guarantee guarantee) {
  all_.push_back(std::move(workload));
  guarantees_.push_back(guarantee);
}

// Clients do not wait for replies, or all would end up waiting for one node.
void Workloads::Start() {
  const PlanOptions& options = world_.sim().options();
  if (all_.empty() || world_.sim().now_us() >= options.duration_us) return;
  SendAll();
  // Now and then a lease expires for lack of requests.
  const bool rests = world_.random().Below(300) == 0;
  world_.After(world_.Between(0, rests ? 900 : options.workload_pause_us / 500),
               [this] { Start(); });
}

void Workloads::Burst(int64_t count, absl::Duration within) {
  for (int64_t i = 0; i < count; ++i)
    world_.After(world_.Between(0, absl::ToInt64Milliseconds(within)),
                 [this] { SendAll(); });
}

void Workloads::SendAll() {
  for (const auto& workload : all_) {
    const size_t node = world_.random().Below(world_.size());
    if (world_.runs(node)) workload->SendOne(node);
  }
}

void Workloads::Finish() {
  for (const auto& workload : all_) workload->Finish();
}

void Workloads::Abandon(Excuse excuse) {
  for (const Guarantee guarantee : guarantees_)
    world_.Requires(guarantee, excuse);
}

}  // namespace dovetail::sim

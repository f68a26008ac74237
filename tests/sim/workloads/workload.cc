#include "tests/sim/workloads/workload.h"

#include <algorithm>

#include "tests/sim/workloads/commands.h"
#include "tests/sim/workloads/conditions.h"
#include "tests/sim/workloads/connections.h"
#include "tests/sim/workloads/devices.h"
#include "tests/sim/workloads/documents.h"
#include "tests/sim/workloads/offline_writes.h"
#include "tests/sim/workloads/queries.h"
#include "tests/sim/workloads/queues.h"
#include "tests/sim/workloads/strict_reads.h"
#include "tests/sim/workloads/ttls.h"

namespace dovetail::sim {

bool KeepsWrites(const Driver& world) {
  const History& history = world.sim().history();
  const bool has_spare_copy =
      std::min(history.fewest_replicas(),
               world.sim().placement().replicas({})) >= 2;
  return world.sim().options().single_faults != 0 ||
         (history.disks_lost() == 0 && !history.undetected_loss() &&
          history.nodes_that_lost_power() <= (has_spare_copy ? 1 : 0));
}

bool IsSerialized(const Driver& world) {
  const PlanOptions& options = world.sim().options();
  return KeepsWrites(world) && world.sim().history().unsafe_rings() == 0 &&
         (options.strict != 0 || options.single_faults != 0);
}

Workloads::Workloads(Driver& world) : world_(world) {
  const PlanOptions& options = world.sim().options();
  if (options.strict_reads != 0)
    all_.push_back(std::make_unique<StrictReads>(world));
  if (options.redis_commands != 0) all_.push_back(NewCommandWorkload(world));
  if (options.redis_queues != 0)
    all_.push_back(std::make_unique<Queues>(world));
  if (options.redis_connections != 0)
    all_.push_back(NewConnectionWorkload(world));
  if (options.offline_writes != 0) all_.push_back(NewOfflineWorkload(world));
  if (options.documents != 0) all_.push_back(NewDocumentWorkload(world));
  if (options.queries != 0) all_.push_back(NewQueryWorkload(world));
  if (options.conditions != 0) all_.push_back(NewConditionWorkload(world));
  if (options.ttls != 0) all_.push_back(NewTtlWorkload(world));
  if (options.short_writers != 0)
    all_.push_back(std::make_unique<Devices>(world));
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

}  // namespace dovetail::sim

#include "tests/sim/world/restore_operator.h"

#include <utility>

#include "crdt/hooks.h"

namespace dovetail::sim {

void RestoreOperator::Start() {
  const PlanOptions& options = world_.sim().options();
  if (options.restores == 0) return;
  done_ = false;
  world_.After(absl::Microseconds(options.backup_at_us), [this] { BackUp(); });
}

void RestoreOperator::BackUp() {
  for (uint32_t node = 0; node < spare(); ++node)
    backups_.emplace_back(world_.disk(node));
  // A new cluster differs from the old one only in that it has no data.
  if (world_.sim().options().restores == kRestoreIntoNewCluster) {
    SetRestoring(true);
    for (uint32_t node = 0; node < spare(); ++node) Replace(node, SimDisk());
  }
  world_.After(world_.Between(0, 3'000), [this] {
    SetRestoring(true);
    RestoreNext();
  });
}

void RestoreOperator::RestoreNext() {
  if (!HasHandedOff())
    return world_.After(absl::Milliseconds(200), [this] { RestoreNext(); });
  if (backups_.empty()) {
    DOVETAIL_MARK("expiry: a run restores its backups");
    SetRestoring(false);
    done_ = true;
    return;
  }
  std::swap(backups_[world_.random().Below(backups_.size())], backups_.back());
  Replace(spare(), std::move(backups_.back()));
  backups_.pop_back();
  // Often longer than the grace period, as a large backup takes.
  world_.After(world_.Between(0, 8'000), [this] { RestoreNext(); });
}

bool RestoreOperator::HasHandedOff() {
  if (!world_.runs(spare())) return false;
  for (uint32_t p = 0; p < world_.partitions(); ++p) {
    const replica::PartitionId partition{static_cast<uint16_t>(p)};
    if (!world_.shard(spare(), partition).ContextOf(partition).applied.empty())
      return false;
  }
  return true;
}

void RestoreOperator::SetRestoring(bool restoring) {
  world_.Trace(restoring ? "a restore begins" : "the restore has finished");
  SimCluster& sim = world_.sim();
  sim.history().SetRestoring(restoring, sim.now_us());
  for (uint32_t node = 0; node < sim.size(); ++node) {
    sim.Control(node, [restoring](replica::Shard& shard) {
      shard.SetRestoring(restoring);
    });
  }
}

void RestoreOperator::Replace(uint32_t node, SimDisk disk) {
  world_.sim().history().OnDiskReplacedSafely();
  world_.sim().ReplaceDisk(node, std::move(disk), 10'000);
}

}  // namespace dovetail::sim

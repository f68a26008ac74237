#include "replica/measure/sync_lag.h"

#include <algorithm>
#include <map>
#include <vector>

#include "crdt/hooks.h"
#include "replica/repair/sync.h"

namespace dovetail::replica {

void LagMark::Look(const crdt::EventSet& mine, uint64_t version,
                   const crdt::EventSet& theirs, absl::Duration now) {
  Look(
      mine, version,
      [&](const crdt::EventSet& some) { return some.IsSubsetOf(theirs); }, now);
}

void LagMark::Look(const crdt::EventSet& mine, uint64_t version,
                   absl::FunctionRef<bool(const crdt::EventSet&)> has,
                   absl::Duration now) {
  if (!looked_) has_all_until_ = now;  // of before nothing is known
  looked_ = true;
  level_ = IsLevelAt(version) || has(mine);
  version_ = version;
  if (level_) {
    has_all_until_ = now;
    marked_ = false;
    mark_ = {};
    return;
  }
  if (marked_ && !has(mark_)) return;
  if (marked_) has_all_until_ = marked_at_;
  marked_ = true;
  mark_ = mine;
  marked_at_ = now;
}

void Sync::LookAtLag(NodeId peer, const Partition& partition, Now now) {
  const auto it = peers_.find({partition.id(), peer});
  if (it == peers_.end() || !it->second.heard) return;
  it->second.lag.Look(
      partition.applied().compact(), partition.version(),
      [&](const crdt::EventSet& some) {
        return it->second.applied.In(partition.folds()).Covers(some);
      },
      now.steady);
}

std::vector<SyncLag> Sync::Lags() const {
  std::map<NodeId, SyncLag> lags;
  for (const auto& partition : core_.partitions) {
    for (NodeId peer : core_.placement.Owners(partition->id())) {
      if (peer == core_.identity.self || !Concerns(peer, *partition)) continue;
      SyncLag& lag = lags[peer];
      lag.peer = peer;
      const auto it = peers_.find({partition->id(), peer});
      if (it == peers_.end() || !it->second.heard) {
        ++lag.partitions_unheard;
        continue;
      }
      const crdt::EventSet& mine = partition->applied().compact();
      const Coverage theirs = it->second.applied.In(partition->folds());
      if (it->second.lag.IsLevelAt(partition->version()) || theirs.Covers(mine))
        continue;
      ++lag.partitions_behind;
      lag.events += theirs.Missing(mine).dot_count();
      if (remote_.KeepsUp(peer, partition->id())) continue;
      lag.has_all_until =
          std::min(lag.has_all_until, it->second.lag.has_all_until());
    }
  }
  std::vector<SyncLag> all;
  for (const auto& [peer, lag] : lags) all.push_back(lag);
  return all;
}

crdt::EventSet Sync::Backlog(PartitionId partition) const {
  crdt::EventSet backlog;
  if (!core_.RoomOnDisk(SpaceUse::kRepair).ok() ||
      DOVETAIL_MUTANT("ttl: a backlog is not awaited"))
    return backlog;
  const Coverage applied = core_.Get(partition).applied();
  for (auto it = peers_.lower_bound({partition, NodeId{}});
       it != peers_.end() && it->first.first == partition; ++it) {
    const NodeId node = it->first.second;
    const PeerState& peer = it->second;
    // A fallback node repeats its summary while it holds anything. If it drops
    // or loses its hints, it only falls silent.
    const bool is_outdated =
        !core_.placement.Owns(node, partition) &&
        core_.steady - peer.heard_at > 2 * core_.options.sync_period_max &&
        !DOVETAIL_MUTANT("ttl: lost hints are awaited forever");
    if (peer.heard && core_.IsUp(node) && !is_outdated)
      backlog.UnionWith(applied.Missing(peer.applied.compact()));
  }
  return backlog;
}

}  // namespace dovetail::replica

#include "tests/sim/judge/copy_watch.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "net/admin/cluster_view.h"
#include "tests/sim/world/seat.h"

namespace dovetail::sim {

net::CopyCensus CopyWatch::CountAt(size_t id) {
  const replica::Cluster& cluster = world_.cluster(id);
  std::vector<net::ClusterMember> members =
      net::MembersOf(cluster, world_.now());
  for (net::ClusterMember& member : members) {
    const uint32_t its = SeatOf(member.id);
    member.reachable &= world_.runs(its);
    if (!member.reachable) continue;
    replica::CopyStates states(world_.partitions(), replica::CopyState::kNone);
    for (const Lane& lane : world_.node(its).process->lanes)
      AddShardCopies(lane.shard->Copies(), states);
    net::SafetyReport& report = member.health.emplace().safety.emplace();
    report.copies = EncodeCopyStates(states);
    report.new_disk = !world_.cluster(its).voting().IsDiskAdmitted();
  }
  return CountCopies(members, cluster.config(), cluster.ring());
}

void CopyWatch::Start() {
  SimCluster& sim = world_.sim();
  if (sim.options().ring == 0 || sim.history().undetected_loss()) return;
  world_.After(absl::Seconds(1), [this] { Start(); });
  const auto id =
      static_cast<size_t>(world_.now() / absl::Seconds(1)) % world_.size();
  if (!world_.runs(id) || !sim.RingKnownSince(sim.now_us())) return;
  if (unsafe_rings_ != sim.history().unsafe_rings()) {
    std::ranges::fill(stable_, crdt::EventSet());
    if (world_.IsSettled()) unsafe_rings_ = sim.history().unsafe_rings();
    return;
  }
  const net::CopyCensus census = CountAt(id);
  for (uint32_t p = 0; p < world_.partitions(); ++p)
    Check(static_cast<replica::PartitionId>(p), census.partitions[p]);
  checked_us_ = sim.now_us();
}

void CopyWatch::Check(replica::PartitionId partition,
                      const replica::PartitionCopies& copies) {
  SimCluster& sim = world_.sim();
  std::optional<crdt::EventSet> at_all;
  crdt::EventSet at_any;
  for (uint32_t id = 0; id < world_.size(); ++id) {
    const bool owns = sim.placement().Owns(replica::NodeId{id}, partition);
    if (!owns && !sim.placement().OwnedBefore(replica::NodeId{id}, partition))
      continue;
    const crdt::EventSet durable =
        world_.runs(id) ? sim.DurableAt(world_.shard(id, partition), partition)
                        : crdt::EventSet();
    at_any.UnionWith(durable);
    if (owns) at_all = at_all ? at_all->Intersect(durable) : durable;
  }
  crdt::EventSet& stable = stable_[Index(partition)];
  // If every copy is gone, an event that is delivered again counts as new.
  if (std::ranges::all_of(
          sim.placement().Owners(partition), [&](replica::NodeId node) {
            return sim.history().LostDiskSince(SeatOf(node), checked_us_);
          }))
    stable = {};
  const crdt::EventSet required = stable.Intersect(at_any);
  for (const replica::NodeId node : copies.complete) {
    // A previous owner gets no new writes.
    if (!sim.placement().Owns(node, partition) ||
        required.IsSubsetOf(
            sim.AppliedAt(world_.shard(SeatOf(node), partition), partition)))
      continue;
    world_.Violate(absl::StrCat(
        "node ", SeatOf(node), " counts as a complete copy of partition ",
        Index(partition), ", but lacks events that all owners had"));
  }
  if (at_all) stable.UnionWith(*at_all);
}

void CopyWatch::Finish() {
  SimCluster& sim = world_.sim();
  if (sim.options().ring == 0 ||
      !world_.Requires(
          Guarantee::kCopyCounts,
          sim.options().may_lose != 0       ? "the plan can lose every copy"
          : sim.history().undetected_loss() ? "a disk lost data undetected"
                                            : ""))
    return;
  const net::CopyCensus census = CountAt(0);
  for (uint32_t p = 0; p < world_.partitions(); ++p) {
    const auto owners =
        world_.sim().placement().Owners(static_cast<replica::PartitionId>(p));
    if (!std::ranges::is_permutation(owners, census.partitions[p].complete) ||
        census.fewest != std::min<size_t>(census.wanted, owners.size()))
      world_.Violate(absl::StrCat("partition ", p, " has converged on ",
                                  owners.size(), " owners, but ",
                                  census.partitions[p].complete.size(),
                                  " complete copies are counted"));
  }
}

}  // namespace dovetail::sim

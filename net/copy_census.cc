#include "net/copy_census.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

namespace dovetail::net {
namespace {

uint32_t ConfiguredReplicas(const replica::ClusterConfig& config,
                            const replica::Ring& ring) {
  const replica::RingSpec& spec = ring.spec();
  if (spec.members.size() == 1) return 1;
  // The first ring has at most as many replicas as members.
  const uint32_t goal =
      config.origin && !config.ring->voted() ? config.origin->replicas_goal : 0;
  uint32_t wanted = 0;
  for (const std::string& region : ring.regions()) {
    if (ring.replicas(region) == 0) continue;
    wanted += std::max(ring.replicas_wanted(region),
                       spec.replicas_in_region.contains(region) ? 0 : goal);
  }
  return wanted;
}

replica::CopyStates CopiesOf(const ClusterMember& member,
                             const replica::Ring& ring) {
  using replica::CopyState;
  const std::optional<HealthReport>& health = member.health;
  replica::CopyStates states(ring.partitions(), CopyState::kNone);
  // Strict quorums ignore a new disk until a vote has admitted it.
  if (!member.reachable ||
      (health && health->safety && health->safety->new_disk))
    return states;
  if (health && health->safety && !health->safety->copies.empty())
    return replica::DecodeCopyStates(health->safety->copies, ring.partitions());
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    if (ring.Owns(member.id, static_cast<replica::PartitionId>(p)))
      states[p] = CopyState::kUnknown;
  }
  return states;
}

}  // namespace

bool CopyCensus::IsComplete(replica::NodeId node,
                            const replica::Ring& ring) const {
  for (size_t p = 0; p < partitions.size(); ++p) {
    if (ring.Owns(node, static_cast<replica::PartitionId>(p)) &&
        !partitions[p].IsCompleteAt(node))
      return false;
  }
  return true;
}

CopyCensus CountCopies(const std::vector<ClusterMember>& members,
                       const replica::ClusterConfig& config,
                       const replica::Ring& ring) {
  std::map<replica::NodeId, replica::CopyStates> reachable;
  for (const ClusterMember& member : members) {
    if (member.reachable) reachable[member.id] = CopiesOf(member, ring);
  }
  CopyCensus census{ConfiguredReplicas(config, ring),
                    FindCompleteCopies(ring.partitions(), reachable)};
  census.fewest = census.wanted;
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const replica::PartitionCopies& copies = census.partitions[p];
    const auto owners = static_cast<uint32_t>(std::ranges::count_if(
        ring.Owners(static_cast<replica::PartitionId>(p)),
        [&](replica::NodeId id) { return reachable.contains(id); }));
    // A previous owner gets no new writes, so it counts only for an owner that
    // does.
    const uint32_t count = std::min(
        owners, static_cast<uint32_t>(copies.complete.size()) + copies.unknown);
    census.fewest = std::min(census.fewest, count);
    census.under_replicated += count < census.wanted ? 1 : 0;
  }
  return census;
}

}  // namespace dovetail::net

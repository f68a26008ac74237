#include "tests/sim/world/history.h"

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/world/seat.h"

namespace dovetail::sim {
namespace {

// `cluster remove` gives up what only the removed nodes have (docs/limits.md).
// With `region`, it counts only the owners there.
bool RemovesMostOwners(const replica::ClusterEvent::NewRing& event,
                       const std::string* region = nullptr) {
  const auto is_gone = [&event](replica::NodeId node) {
    return std::ranges::count(event.gone, node) > 0;
  };
  for (uint32_t p = 0; event.before && p < event.before->spec().partitions;
       ++p) {
    std::vector<replica::NodeId> owners;
    for (const replica::NodeId node :
         event.before->Owners(static_cast<replica::PartitionId>(p))) {
      if (region == nullptr || event.before->Find(node)->region == *region)
        owners.push_back(node);
    }
    if (2 * std::ranges::count_if(owners, is_gone) > std::ssize(owners))
      return true;
  }
  return false;
}

}  // namespace

bool History::OnRing(const replica::CommittedRing& ring,
                     const replica::ClusterEvent::NewRing& event) {
  if (event.before == nullptr) settled_epochs_.insert(event.lineage.ring.epoch);
  for (const std::string& region : event.ring->regions())
    fewest_replicas_ = std::min(fewest_replicas_, event.ring->replicas(region));
  for (uint32_t p = 0; p < event.ring->spec().partitions; ++p) {
    const auto partition = static_cast<replica::PartitionId>(p);
    past_owners_[partition].Add(event.ring->Owners(partition));
  }
  for (const replica::NodeId node : event.gone) removed_.insert(SeatOf(node));
  const auto [first, is_new] = rings_.try_emplace(ring.epoch(), ring);
  if (!is_new) {
    if (first->second == ring) return true;
    ++unsafe_rings_;
    return !ring.voted() || !first->second.voted() || undetected_loss_ ||
           without_vote_;
  }
  if (!ring.before()) return true;
  members_removed_ += ring.before()->gone.size();
  has_unvoted_change_ |= !ring.voted();
  if (!ring.voted()) return true;
  replica::RingSpec before = ring.before()->ring;
  before.epoch = ring.epoch();
  if (before != ring.ring()) ++voted_changes_;
  if (RemovesMostOwners(event)) ++unsafe_rings_;
  for (const replica::RingMember& member : before.members) {
    if (RemovesMostOwners(event, &member.region))
      regions_given_up_.insert(member.region);
  }
  const auto parent = rings_.find(ring.epoch() - 1);
  if (ring.voted()->forced &&
      (parent == rings_.end() || parent->second.voted()))
    ++unsafe_rings_;
  return true;
}

void History::PastOwners::Add(absl::Span<const replica::NodeId> owners) {
  for (const replica::NodeId node : owners) nodes.insert(SeatOf(node));
  fewest = std::min(fewest, owners.size());
}

bool History::HasLostMajority(replica::PartitionId partition,
                              absl::Span<const replica::NodeId> owners) const {
  const auto past = past_owners_.find(partition);
  PastOwners all = past == past_owners_.end() ? PastOwners() : past->second;
  all.Add(owners);
  const size_t lost = std::ranges::count_if(all.nodes, [this](uint32_t node) {
    return power_lost_.contains(node) || disk_lost_us_.contains(node) ||
           removed_.contains(node);
  });
  return lost > all.fewest / 2;
}

bool History::MayNeedOperator() const {
  bool tolerates_one = fewest_replicas_ >= 3;
  // A member that leaves before the owners are complete counts as a loss too.
  for (const auto& [epoch, next] : rings_) {
    if (!next.before() || settled_epochs_.contains(epoch - 1)) continue;
    for (const auto& member : next.before()->ring.members)
      tolerates_one &= FindMember(next.ring(), member.id) != nullptr;
  }
  return disks_lost_ + members_removed_ > (tolerates_one ? 1 : 0);
}

}  // namespace dovetail::sim

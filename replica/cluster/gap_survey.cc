#include "replica/cluster/gap_survey.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/ownership/placement.h"

namespace dovetail::replica {
namespace {

// Null unless it is reachable.
const NodeReport* FindUp(const ClusterSnapshot& cluster, NodeId id) {
  const auto found = cluster.nodes.find(id);
  return found != cluster.nodes.end() && found->second.up_for ? &found->second
                                                              : nullptr;
}

void AddToGap(const RingMember& owner, DiskId disk, PartitionId partition,
              std::vector<RegionalGap>& gaps) {
  auto gap = std::ranges::find_if(gaps, [&](const RegionalGap& it) {
    return it.node == owner.id && it.region == owner.region;
  });
  if (gap == gaps.end())
    gap =
        gaps.insert(gap, {owner.id, owner.name, owner.region, disk, false, {}});
  gap->disk_lost |= std::exchange(gap->disk, disk) != disk;
  gap->partitions.insert(partition);
}

bool HasGapAt(const std::vector<RegionalGap>& gaps, PartitionId partition,
              const std::string& region) {
  return std::ranges::any_of(gaps, [&](const RegionalGap& gap) {
    return gap.region == region && gap.partitions.contains(partition);
  });
}

bool LacksCompleteHalf(const ClusterSnapshot& cluster, PartitionId partition,
                       const std::string& region) {
  const auto complete =
      std::ranges::count_if(cluster.ring.Owners(partition), [&](NodeId id) {
        const NodeReport& owner = cluster.nodes.at(id);
        return owner.done && owner.member.region == region;
      });
  return std::cmp_less(complete, HalfOf(cluster.ring.replicas(region)));
}

}  // namespace

GapSurvey::GapSurvey(const ClusterSnapshot& cluster, std::set<NodeId> leaving)
    : cluster_(cluster),
      leaving_(std::move(leaving)),
      is_enabled_(cluster.config.ring->voted() &&
                  cluster.ring.regions().size() > 1) {
  if (!is_enabled_ || std::ranges::none_of(cluster.nodes, [](const auto& it) {
        return it.second.stranded;
      }))
    return;
  std::vector<RegionalGap> awaited;
  AddAwaited(awaited);
  for (const RegionalGap& gap : awaited) waiting_in_vain_.insert(gap.region);
  // They may also be waiting for one that stays, and gets no gap; or their
  // reports predate its return.
  constexpr absl::Duration kReportAgeMax = absl::Seconds(5);
  for (const auto& [id, node] : cluster.nodes) {
    if (node.in_ring && node.up_for < kReportAgeMax && !IsAbsent(id))
      waiting_in_vain_.erase(node.member.region);
  }
}

bool GapSurvey::IsAbsent(NodeId node) const {
  if (const NodeReport* const up = FindUp(cluster_, node))
    return up->disk != cluster_.config.ring->voted()->DiskOf(node);
  return leaving_.contains(node) || cluster_.ring.Find(node) == nullptr;
}

bool GapSurvey::Excuses(NodeId member) const {
  const NodeReport& node = cluster_.nodes.at(member);
  return is_enabled_ &&
         (IsAbsent(member) ||
          (node.stranded && waiting_in_vain_.contains(node.member.region)));
}

void GapSurvey::AddGaps(
    const Ring& ring, const std::set<NodeId>& lost,
    absl::FunctionRef<bool(PartitionId, const std::string&)> matters,
    std::vector<RegionalGap>& gaps) const {
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const auto partition = static_cast<PartitionId>(p);
    for (const NodeId id : ring.Owners(partition)) {
      if (lost.contains(id) || !IsAbsent(id)) continue;
      const RingMember& owner = *ring.Find(id);
      const auto left =
          std::ranges::count_if(ring.Owners(partition), [&](NodeId other) {
            const bool leaves_incomplete =
                ring.epoch() == cluster_.ring.epoch() &&
                leaving_.contains(other) && !cluster_.nodes.at(other).done;
            return ring.Find(other)->region == owner.region &&
                   !leaves_incomplete && !lost.contains(other) &&
                   !IsAbsent(other);
          });
      if (left < HalfOf(ring.replicas(owner.region)) &&
          matters(partition, owner.region))
        AddToGap(owner, cluster_.config.ring->voted()->DiskOf(id), partition,
                 gaps);
    }
  }
}

std::set<NodeId> GapSurvey::LostDisks() const {
  const CommittedRing& ring = *cluster_.config.ring;
  std::set<NodeId> lost = ring.voted()->new_disks;
  lost.insert(ring.before()->gone.begin(), ring.before()->gone.end());
  return lost;
}

bool GapSurvey::AsksAllMembers(const Ring& before, const std::set<NodeId>& lost,
                               PartitionId partition,
                               const std::string& region) const {
  const auto left =
      std::ranges::count_if(before.Owners(partition), [&](NodeId id) {
        return before.Find(id)->region == region && !lost.contains(id);
      });
  return std::cmp_less(left, HalfOf(before.replicas(region))) ||
         HasGapAt(cluster_.config.ring->voted()->gaps, partition, region);
}

void GapSurvey::AddAwaited(std::vector<RegionalGap>& gaps) const {
  const ClusterConfig& config = cluster_.config;
  if (config.ring_settled) return;
  const auto before = ComputeShared(config.ring->before()->ring);
  const std::set<NodeId> lost = LostDisks();
  const auto is_incomplete = [this](PartitionId partition,
                                    const std::string& region) {
    return std::ranges::any_of(cluster_.ring.Owners(partition), [&](NodeId id) {
      const NodeReport& owner = cluster_.nodes.at(id);
      return !owner.done && owner.member.region == region;
    });
  };
  AddGaps(*before, lost, is_incomplete, gaps);
  for (const RingMember& member : cluster_.ring.spec().members) {
    if (!IsAbsent(member.id)) continue;
    for (uint32_t p = 0; p < before->partitions(); ++p) {
      const auto partition = static_cast<PartitionId>(p);
      if (is_incomplete(partition, member.region) &&
          AsksAllMembers(*before, lost, partition, member.region))
        AddToGap(member, config.ring->voted()->DiskOf(member.id), partition,
                 gaps);
    }
  }
}

void GapSurvey::AddDeparting(const Plan& plan,
                             std::vector<RegionalGap>& gaps) const {
  const ClusterConfig& config = cluster_.config;
  if (config.ring_settled) return;
  const auto before = ComputeShared(config.ring->before()->ring);
  const std::set<NodeId> lost = LostDisks();
  for (const auto& entry : cluster_.nodes) {
    const NodeId id = entry.first;
    const bool is_member = entry.second.in_ring;
    const RingMember* const node =
        is_member ? cluster_.ring.Find(id) : before->Find(id);
    if (node == nullptr || IsAbsent(id) ||
        FindMember(plan.target, id) != nullptr)
      continue;
    for (uint32_t p = 0; p < before->partitions(); ++p) {
      const auto partition = static_cast<PartitionId>(p);
      // The next ring asks the present owners as its previous ones.
      if (cluster_.ring.Owns(id, partition) ||
          !LacksCompleteHalf(cluster_, partition, node->region))
        continue;
      if ((before->Owns(id, partition) && !lost.contains(id)) ||
          (is_member && AsksAllMembers(*before, lost, partition, node->region)))
        AddToGap(*node, config.ring->voted()->DiskOf(id), partition, gaps);
    }
  }
}

absl::Status GapSurvey::CheckRemovals(
    const Plan& plan, const std::vector<RegionalGap>& gaps) const {
  if (cluster_.config.ring_settled || plan.gone.empty())
    return absl::OkStatus();
  const auto before = ComputeShared(cluster_.config.ring->before()->ring);
  const auto next = ComputeShared(plan.target);
  const std::set<NodeId> lost = LostDisks();
  for (uint32_t p = 0; p < before->partitions(); ++p) {
    const auto partition = static_cast<PartitionId>(p);
    for (const NodeId id : cluster_.ring.Owners(partition)) {
      const RingMember& owner = *cluster_.ring.Find(id);
      if (!plan.removed.contains(id) || cluster_.nodes.at(id).done ||
          !LacksCompleteHalf(cluster_, partition, owner.region) ||
          HasGapAt(gaps, partition, owner.region))
        continue;
      for (const NodeId previous : before->Owners(partition)) {
        const RingMember* const stays = next->Find(previous);
        if (stays == nullptr || stays->region != owner.region ||
            lost.contains(previous) || next->Owns(previous, partition))
          continue;
        return absl::FailedPreconditionError(absl::StrCat(
            owner.name,
            " cannot be removed yet: it was still receiving partition ", p,
            " from ", stays->name,
            ", and strict local_quorum reads would miss the writes there. Run "
            "`dovetail cluster abort`, commit `dovetail cluster leave ",
            owner.name,
            "`, and close its gap with `dovetail cluster commit --force` when "
            "the transfers have finished; or accept stale reads by forcing "
            "this commit"));
      }
    }
  }
  return absl::OkStatus();
}

bool GapSurvey::RemovesAwaited(const Plan& plan) const {
  std::vector<RegionalGap> awaited;
  if (!waiting_in_vain_.empty()) AddAwaited(awaited);
  return std::ranges::any_of(awaited, [&](const RegionalGap& gap) {
    return plan.removed.contains(gap.node);
  });
}

absl::StatusOr<std::vector<RegionalGap>> GapSurvey::GapsAfter(
    const Plan& plan, bool forced) const {
  const std::optional<VotedRing>& voted = cluster_.config.ring->voted();
  if (!voted) return std::vector<RegionalGap>();
  std::vector<RegionalGap> gaps = voted->gaps;
  if (is_enabled_) {
    AddAwaited(gaps);
    AddGaps(
        cluster_.ring, {plan.gone.begin(), plan.gone.end()},
        [](PartitionId, const std::string&) { return true; }, gaps);
    AddDeparting(plan, gaps);
  }
  std::erase_if(gaps, [&](const RegionalGap& gap) {
    const bool is_out =
        std::ranges::count(plan.out, gap.node, &RingMember::id) > 0;
    return (forced && !is_out) || plan.removed.contains(gap.node) ||
           IsHandedOff(cluster_, gap);
  });
  if (is_enabled_ && !forced) {
    DOVETAIL_RETURN_IF_ERROR(CheckRemovals(plan, gaps));
  }
  for (RegionalGap& gap : gaps) {
    const NodeReport* const node = FindUp(cluster_, gap.node);
    gap.disk_lost |= node != nullptr && node->disk != gap.disk;
    if (gap.disk_lost || FindMember(plan.target, gap.node) == nullptr) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        gap.name,
        " cannot join until it has handed off its old data to all owners; if "
        "one is down for good, run `dovetail cluster commit --force`"));
  }
  return gaps;
}

bool IsHandedOff(const ClusterSnapshot& cluster, const RegionalGap& gap) {
  const NodeReport* const node = FindUp(cluster, gap.node);
  return !gap.disk_lost && node != nullptr && node->disk == gap.disk &&
         (node->holds_nothing ||
          DOVETAIL_MUTANT("votes: a gap closes before the handoff"));
}

bool MustHandOffFirst(const ClusterSnapshot& cluster, NodeId node) {
  return std::ranges::any_of(cluster.config.ring->voted()->gaps,
                             [&](const RegionalGap& gap) {
                               return gap.node == node && !gap.disk_lost &&
                                      gap.disk == cluster.nodes.at(node).disk &&
                                      !IsHandedOff(cluster, gap);
                             });
}

}  // namespace dovetail::replica

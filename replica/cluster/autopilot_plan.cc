#include "replica/cluster/autopilot_plan.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "replica/cluster/plan_estimate.h"
#include "replica/cluster/ring_balance.h"

namespace dovetail::replica {
namespace {

using ChangesByNode = std::map<NodeId, StagedChange>;

uint32_t FullWeight(const ClusterSnapshot& cluster, NodeId id) {
  const VotedRing& voted = *cluster.config.ring->voted();
  const RingMember* const out = voted.FindOut(id);
  if (out != nullptr && out->weight > 0) return out->weight;
  const auto full = voted.full_weights.find(id);
  return full != voted.full_weights.end() ? full->second
                                          : cluster.nodes.at(id).member.weight;
}

StagedChange ChangeToWeight(const NodeReport& node, uint32_t weight) {
  if (node.in_ring) return SetWeight(node.member.id, weight);
  RingMember member = node.member;
  member.weight = weight;
  return Join(std::move(member));
}

// How many owners each partition has in `region`, and in how many zones
// (ring.h).
std::pair<size_t, size_t> Redundancy(const RingSpec& ring,
                                     const std::string& region, size_t wanted) {
  size_t members = 0;
  std::set<std::string> zones;
  for (const RingMember& member : ring.members) {
    if (member.region != region || member.weight == 0) continue;
    ++members;
    zones.insert(member.zone);
  }
  return {std::min(members, wanted), std::min(zones.size(), wanted)};
}

// The texts of these checks continue the description of the step.
std::optional<AutopilotWait> CheckRedundancy(const ClusterSnapshot& cluster,
                                             const AutopilotStep& step,
                                             const Plan& plan) {
  if (DOVETAIL_MUTANT("autopilot: redundancy may fall")) return std::nullopt;
  for (const std::string& region : cluster.ring.regions()) {
    const uint32_t wanted = cluster.ring.replicas_wanted(region);
    const auto [owners, zones] =
        Redundancy(cluster.ring.spec(), region, wanted);
    const auto [owners_after, zones_after] =
        Redundancy(plan.target, region, wanted);
    if (owners_after < owners) {
      return AutopilotWait{
          "redundancy",
          absl::StrCat("would leave ", owners_after, " of ", owners,
                       " replicas",
                       region.empty() ? "" : " in region " + crdt::Word(region),
                       "; add a node")};
    }
    if (zones_after < zones) {
      return AutopilotWait{
          "redundancy",
          absl::StrCat("would leave the replicas in ", zones_after, " of ",
                       zones, " zones; add a node in the same zone")};
    }
  }
  for (const NodeId id : step.dead) {
    const auto count = [&](const std::vector<RingMember>& nodes) {
      return std::ranges::count_if(nodes, [&](const RingMember& node) {
        return node.weight > 0 && node.region == cluster.ring.Find(id)->region;
      });
    };
    const auto out = count(plan.out);
    if (out <= 1 || 4 * out <= out + count(plan.target.members)) continue;
    return AutopilotWait{
        "redundancy",
        absl::StrCat(
            "would leave ", out,
            " nodes out, more than a quarter of the region; add a node")};
  }
  return std::nullopt;
}

std::optional<int64_t> DiskPercent(const ClusterSnapshot& cluster, NodeId id,
                                   MoveBytes change) {
  const LoadTable::Known* const known = cluster.loads.Of(id);
  if (known == nullptr || known->load.disk_bytes == 0) return std::nullopt;
  const double free = static_cast<double>(known->load.disk_free_bytes) +
                      static_cast<double>(change.out) -
                      static_cast<double>(change.in);
  const double percent =
      100 - 100 * free / static_cast<double>(known->load.disk_bytes);
  return static_cast<int64_t>(std::clamp(percent, 0.0, 1e9));
}

std::optional<AutopilotWait> CheckDiskSpace(const ClusterSnapshot& cluster,
                                            const Plan& plan,
                                            const PlanEstimate& estimate) {
  if (DOVETAIL_MUTANT("autopilot: disks never fill")) return std::nullopt;
  int64_t final_max = cluster.config.autopilot.settings().disk_max_percent;
  const int64_t peak_max = std::max<int64_t>(95, final_max);
  // Otherwise a cluster that is too full could not be relieved.
  for (const auto& [id, node] : cluster.nodes) {
    if (node.in_ring && node.up_for)
      final_max = std::max(final_max, DiskPercent(cluster, id, {}).value_or(0));
  }
  for (const NodeChange& node : plan.nodes) {
    if (node.gained == 0) continue;
    const MoveBytes bytes = estimate.bytes.at(node.id);
    // A node receives partitions before it may drop any.
    const auto peak = DiskPercent(cluster, node.id, {bytes.in, 0});
    if (!peak) {
      return AutopilotWait{"disk", absl::StrCat("needs the free disk space of ",
                                                cluster.Names({node.id}),
                                                ", which has not reported it")};
    }
    if (*peak < peak_max && *DiskPercent(cluster, node.id, bytes) <= final_max)
      continue;
    return AutopilotWait{
        "disk", absl::StrCat("would fill ", cluster.Names({node.id}), " to ",
                             *peak, "%; add a node or disk space")};
  }
  return std::nullopt;
}

// Reduces the joins and drains to `share` of their remaining weight. Returns
// the full weights of those that need another step.
std::map<NodeId, uint32_t> ReduceToShare(const ClusterSnapshot& cluster,
                                         const AutopilotStep& step,
                                         const Plan& whole, double share,
                                         ChangesByNode& changes) {
  std::map<NodeId, uint32_t> unfinished;
  for (auto& [id, change] : changes) {
    const NodeReport& node = cluster.nodes.at(id);
    const RingMember* const target = FindMember(whole.target, id);
    const bool replaces_dead =
        target != nullptr && std::ranges::any_of(step.dead, [&](NodeId dead) {
          return cluster.ring.Find(dead)->place == target->place;
        });
    if (replaces_dead || (node.in_ring && !(node.up_for && node.done)))
      continue;
    const double from = node.in_ring ? node.member.weight : 0;
    const double to = target != nullptr ? target->weight : 0;
    const double exact = from + share * (to - from);
    const double weight = to > from ? std::ceil(exact) : std::floor(exact);
    if (weight == to) continue;
    change = ChangeToWeight(node, static_cast<uint32_t>(weight));
    unfinished[id] = FullWeight(cluster, id);
  }
  return unfinished;
}

}  // namespace

std::variant<Plan, AutopilotWait> PlanStep(const ClusterSnapshot& cluster,
                                           const AutopilotStep& step) {
  ChangesByNode changes;
  for (const NodeId id : step.drains) changes[id] = Leave(id);
  for (const NodeId id : step.joins)
    changes[id] = ChangeToWeight(cluster.nodes.at(id), FullWeight(cluster, id));

  const auto keeps_data = [&step](const RingMember& member) {
    return member.weight > 0 && std::ranges::count(step.dead, member.id) == 0 &&
           std::ranges::count(step.drains, member.id) == 0;
  };
  if (step.joins.empty() &&
      std::ranges::none_of(cluster.ring.spec().members, keeps_data)) {
    DOVETAIL_MARK("autopilot: no member would keep data");
    return AutopilotWait{"redundancy",
                         step.Describe(cluster) +
                             " would leave no member with data; add a node"};
  }
  Plan plan;
  PlanEstimate estimate;
  const auto make_plan = [&]() -> std::optional<AutopilotWait> {
    absl::StatusOr<Plan> made = PlanChanges(cluster.config, changes, step.dead);
    if (!made.ok())
      return AutopilotWait{"invalid", absl::StrCat("is not possible: ",
                                                   made.status().message())};
    plan = *std::move(made);
    if (step == AutopilotStep()) return std::nullopt;
    if (auto wait = CheckRedundancy(cluster, step, plan)) return wait;
    estimate = Estimate(plan, cluster.ring, cluster.loads,
                        [](NodeId) { return true; });
    return CheckDiskSpace(cluster, plan, estimate);
  };
  // The whole change must pass, or it would stop halfway.
  std::optional<AutopilotWait> wait = make_plan();
  if (!wait && !changes.empty() && estimate.time > 1.5 * kAutopilotStepTime) {
    auto unfinished = ReduceToShare(
        cluster, step, plan,
        absl::FDivDuration(kAutopilotStepTime, *estimate.time), changes);
    wait = make_plan();
    plan.full_weights.merge(unfinished);
  } else if (!wait && step != AutopilotStep()) {
    const auto weights = BalanceWeights(plan.target, plan.full_weights);
    Plan unbalanced = plan;
    for (const auto& [id, weight] : weights)
      changes[id] = ChangeToWeight(cluster.nodes.at(id), weight);
    if (weights.empty() || make_plan().has_value()) return unbalanced;
    for (const auto& [id, weight] : weights) {
      if (weight != FullWeight(cluster, id))
        plan.full_weights[id] = FullWeight(cluster, id);
    }
  }
  if (!wait) return plan;
  return AutopilotWait{wait->reason,
                       absl::StrCat(step.Describe(cluster), " ", wait->text)};
}

}  // namespace dovetail::replica

#include "replica/cluster/ring_balance.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "replica/cluster/ring_place.h"

namespace dovetail::replica {
namespace {

// In partitions, for the members of one region.
void AddFairShares(const RingSpec& ring, const std::string& region,
                   uint32_t replicas, std::map<NodeId, double>& shares) {
  constexpr uint32_t kPrecision = 64;  // because ComputeShares rounds up
  std::map<std::string, uint32_t> zones;
  std::vector<PlaceNode> nodes;
  std::vector<NodeId> ids;
  for (const RingMember& member : ring.members) {
    if (member.region != region || member.weight == 0) continue;
    const auto zone =
        zones.try_emplace(member.zone, static_cast<uint32_t>(zones.size()))
            .first;
    nodes.push_back({PlaceOf(member), member.weight, zone->second});
    ids.push_back(member.id);
  }
  if (replicas == 0 || nodes.size() <= replicas) return;
  const Shares bounds =
      ComputeShares(nodes, static_cast<uint32_t>(zones.size()),
                    kPrecision * ring.partitions, replicas);
  for (size_t i = 0; i < ids.size(); ++i) {
    shares[ids[i]] =
        bounds.node_max[i] / (1 + 1.0 / kLoadSlackParts) / kPrecision;
  }
}

}  // namespace

std::map<NodeId, uint32_t> BalanceWeights(
    RingSpec ring, const std::map<NodeId, uint32_t>& full_weights) {
  constexpr int kRoundsMax = 6;
  constexpr double kTolerance = 0.18;  // leaves a margin for uneven zones
  constexpr double kShareMin =
      12;  // below it, single partitions are too coarse
  RingSpec nominal = ring;
  for (RingMember& member : nominal.members) {
    if (full_weights.contains(member.id))
      member.weight = std::min(member.weight, full_weights.at(member.id));
  }
  std::map<NodeId, uint32_t> changed;
  for (int round = 0; round < kRoundsMax; ++round) {
    const std::shared_ptr<const Ring> placed = ComputeShared(ring);
    std::map<NodeId, double> shares;
    for (const std::string& region : placed->regions())
      AddFairShares(nominal, region, placed->replicas(region), shares);
    std::map<NodeId, double> owned;
    for (uint32_t p = 0; p < ring.partitions; ++p) {
      for (const NodeId owner : placed->Owners(static_cast<PartitionId>(p)))
        ++owned[owner];
    }
    bool balanced = true;
    for (size_t i = 0; i < ring.members.size(); ++i) {
      RingMember& member = ring.members[i];
      if (shares[member.id] < kShareMin) continue;
      const double ratio = std::max(owned[member.id], 1.0) / shares[member.id];
      if (ratio >= 1 - kTolerance && ratio <= 1 + kTolerance) continue;
      const uint32_t least = nominal.members[i].weight;
      const uint32_t weight =
          std::clamp(static_cast<uint32_t>(member.weight * 0.95 / ratio), least,
                     std::min(3 * least, kWeightMax));
      if (weight == member.weight) continue;
      changed[member.id] = member.weight = weight;
      balanced = false;
    }
    if (balanced) break;
  }
  return changed;
}

}  // namespace dovetail::replica

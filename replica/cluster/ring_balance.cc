#include "replica/cluster/ring_balance.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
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

// What each member owns, as a multiple of its share by the `nominal` weights.
std::vector<double> RatiosToShare(const RingSpec& ring,
                                  const RingSpec& nominal) {
  constexpr double kShareMin =
      12;  // below it, single partitions are too coarse
  const std::shared_ptr<const Ring> placed = ComputeShared(ring);
  std::map<NodeId, double> shares;
  for (const std::string& region : placed->regions())
    AddFairShares(nominal, region, placed->replicas(region), shares);
  std::map<NodeId, double> owned;
  for (uint32_t p = 0; p < ring.partitions; ++p) {
    for (const NodeId owner : placed->Owners(static_cast<PartitionId>(p)))
      ++owned[owner];
  }
  std::vector<double> ratios;
  ratios.reserve(ring.members.size());
  for (const RingMember& member : ring.members) {
    ratios.push_back(shares[member.id] < kShareMin
                         ? 1
                         : std::max(owned[member.id], 1.0) / shares[member.id]);
  }
  return ratios;
}

}  // namespace

std::map<NodeId, uint32_t> BalanceWeights(
    RingSpec ring, const std::map<NodeId, uint32_t>& full_weights) {
  constexpr int kRoundsMax = 16;
  constexpr double kTolerance = 0.18;  // leaves a margin for uneven zones
  RingSpec nominal = ring;
  for (RingMember& member : nominal.members) {
    if (full_weights.contains(member.id))
      member.weight = std::min(member.weight, full_weights.at(member.id));
  }
  // Each member's step is halved whenever it changes direction.
  struct Search {
    double step = 1;
    bool rises = true;
  };
  std::vector<Search> searches(ring.members.size());
  std::map<NodeId, uint32_t> changed;
  std::map<NodeId, uint32_t> best;
  std::pair<double, double> best_error;
  for (int round = 0; round < kRoundsMax; ++round) {
    const std::vector<double> ratios = RatiosToShare(ring, nominal);
    const auto [lowest, highest] = std::ranges::minmax(ratios);
    // A member that is too full is worse than any that is too empty.
    const std::pair error(std::max(highest - 1, kTolerance), 1 - lowest);
    if (round == 0 || error < best_error) {
      best = changed;
      best_error = error;
    }
    bool done = true;
    for (size_t i = 0; i < ratios.size(); ++i) {
      if (std::abs(ratios[i] - 1) <= kTolerance) continue;
      RingMember& member = ring.members[i];
      const bool rises = ratios[i] < 1;
      if (std::exchange(searches[i].rises, rises) != rises)
        searches[i].step /= 2;
      const double factor =
          1 + searches[i].step * ((rises ? 0.92 : 1.08) / ratios[i] - 1);
      const uint32_t least = nominal.members[i].weight;
      const uint32_t weight =
          std::clamp(static_cast<uint32_t>(member.weight * factor), least,
                     std::min(3 * least, kWeightMax));
      if (weight == member.weight) continue;
      changed[member.id] = member.weight = weight;
      done = false;
    }
    if (done) break;
  }
  return best;
}

}  // namespace dovetail::replica

#include "replica/requests/relay.h"

#include <algorithm>

#include "crdt/hooks.h"

namespace dovetail::replica {

Relays::Relays(const ShardCore& core, PartitionId partition,
               absl::Span<const NodeId> owners,
               absl::FunctionRef<bool(NodeId)> may_wait) {
  const Placement& placement = core.placement;
  for (const NodeId target : owners) {
    if (!core.peers.IsRemote(target) || !core.peers.IsLinked(target) ||
        !may_wait(target))
      continue;
    const auto* const relay = std::ranges::find_if(owners, [&](NodeId node) {
      return placement.RegionOf(node) == placement.RegionOf(target) &&
             core.peers.IsLinked(node) &&
             core.disk.AdmittedAt(node) == SpaceUse::kNewData &&
             (!placement.moves() ||
              core.quorum.IsProbablyWhole(node, partition));
    });
    if (relay != owners.end() && *relay != target)
      routes_.push_back({*relay, target});
  }
}

bool Relays::IsTarget(NodeId node) const {
  return std::ranges::count(routes_, node, &Route::target) > 0;
}

std::vector<NodeId> Relays::TargetsOf(NodeId relay) const {
  std::vector<NodeId> targets;
  for (const Route& route : routes_) {
    if (route.relay == relay) targets.push_back(route.target);
  }
  return targets;
}

std::vector<NodeId> Relays::Bypass(NodeId relay) {
  std::vector<NodeId> targets = TargetsOf(relay);
  std::erase_if(routes_,
                [relay](const Route& it) { return it.relay == relay; });
  return targets;
}

void RelayDelta(ShardCore& core, NodeId from, PartitionId partition,
                const Replicate& replicate) {
  for (const NodeId target : replicate.relay_to) {
    if (!core.peers.IsLinked(target) ||
        DOVETAIL_BUGGIFY("relay: a target is left out"))
      continue;
    DOVETAIL_MARK("relay: a delta is passed on");
    core.Send(target, partition,
              Replicate{replicate.delta,
                        replicate.sync,
                        {},
                        from,
                        replicate.wants_conflicts});
  }
}

}  // namespace dovetail::replica

// The other nodes as a shard sees them: which it can reach, how far away they
// are, and what their clocks say.
#ifndef DOVETAIL_REPLICA_SHARD_PEERS_H_
#define DOVETAIL_REPLICA_SHARD_PEERS_H_

#include <map>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "replica/ids.h"
#include "replica/measure/peer_clocks.h"
#include "replica/measure/peer_times.h"
#include "replica/options.h"
#include "replica/ownership/placement.h"

namespace dovetail::replica {

class Peers {
 public:
  // The references must outlive it. `region` is this node's label.
  Peers(const ShardOptions& options, const Placement& placement, NodeId self,
        std::string region)
      : placement_(placement),
        self_(self),
        region_(std::move(region)),
        times_(options, placement) {}

  void OnUp(NodeId peer, crdt::ActorId process);
  void OnDown(NodeId peer);

  // The process at the other end of each link that is up.
  const std::map<NodeId, crdt::ActorId>& linked() const { return linked_; }
  bool IsLinked(NodeId node) const { return linked_.contains(node); }
  // Unlike IsLinked, also true for this node.
  bool IsUp(NodeId node) const { return node == self_ || IsLinked(node); }

  // Whose replicas a local level at this node means. Empty while there is one
  // region only.
  const std::string& Region() const {
    const bool member = placement_.Find(self_) != nullptr;
    return member || placement_.one_region() ? placement_.RegionOf(self_)
                                             : region_;
  }
  bool IsRemote(NodeId node) const {
    return !placement_.one_region() && node != self_ &&
           placement_.RegionOf(node) != Region();
  }
  // Zero on a LAN. Another region counts as far until it has been measured.
  absl::Duration RoundTripTo(NodeId node) const;
  // The longest one to an owner of the partition, present or previous.
  absl::Duration RoundTripToOwners(PartitionId partition) const;
  // What a timer that suits a LAN adds for an exchange with them.
  absl::Duration AllowanceFor(NodeId node) const {
    return PeerTimes::AllowanceFor(RoundTripTo(node));
  }
  absl::Duration AllowanceFor(PartitionId partition) const {
    return PeerTimes::AllowanceFor(RoundTripToOwners(partition));
  }
  // Sorts this region first, and then the others by their round trips.
  std::pair<bool, absl::Duration> DistanceTo(NodeId node) const {
    if (!IsRemote(node)) return {};
    return {true, RoundTripTo(node)};
  }

  // How quickly they answer.
  PeerTimes& times() { return times_; }
  const PeerTimes& times() const { return times_; }
  // Objects expire by these.
  PeerClocks& clocks() { return clocks_; }
  const PeerClocks& clocks() const { return clocks_; }

 private:
  const Placement& placement_;
  const NodeId self_;
  const std::string region_;
  std::map<NodeId, crdt::ActorId> linked_;
  PeerTimes times_;
  PeerClocks clocks_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_PEERS_H_

// Which other owners is this node behind, by more than what is on its way?
//
// It is behind one that has said that it has events which are not here after a
// home_lease. What was missed while their link was down counts at once.
#ifndef DOVETAIL_REPLICA_COMMANDS_PEER_LAG_H_
#define DOVETAIL_REPLICA_COMMANDS_PEER_LAG_H_

#include <map>
#include <utility>

#include "absl/time/time.h"
#include "crdt/event_set.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class PeerLag {
 public:
  explicit PeerLag(ShardCore& core) : core_(core) {}

  // `peer` says that it has applied these.
  void Note(NodeId peer, PartitionId partition, const crdt::EventSet& has);
  // Its link has gone up or down.
  void Forget(NodeId peer);
  bool IsBehind(NodeId peer, PartitionId partition) const;

 private:
  struct Lack {
    crdt::EventSet events;
    absl::Duration due;
  };

  ShardCore& core_;
  std::map<std::pair<NodeId, PartitionId>, Lack> lacks_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_PEER_LAG_H_

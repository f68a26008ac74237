// Lets a node stop without leaving a forwarded write with an unknown outcome.
//
// The node asks each peer to forward nothing more, and keeps serving what
// arrives meanwhile. A link delivers in order, so a peer's answer follows its
// last request. Refusing late requests instead would not do: one could still be
// on its way when the node closes the link.
#ifndef DOVETAIL_REPLICA_REQUESTS_STOP_NOTICES_H_
#define DOVETAIL_REPLICA_REQUESTS_STOP_NOTICES_H_

#include <set>
#include <utility>

#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class StopNotices final : public ShardPart {
 public:
  // `core` must outlive it.
  explicit StopNotices(ShardCore& core) : core_(core) {}

  // At the node that stops: asks the peers that have not answered. Returns
  // whether all reachable ones have.
  bool Announce();
  void OnNotice(NodeId from, PartitionId partition, const StopNotice& notice);
  bool IsStopping(NodeId peer, PartitionId partition) const {
    return stopping_.contains({peer, partition});
  }

  void OnPeerUp(NodeId peer, Now /*now*/) override { Forget(peer); }
  void OnPeerDown(NodeId peer, Now /*now*/) override { Forget(peer); }

 private:
  void Forget(NodeId peer);

  ShardCore& core_;
  std::set<std::pair<NodeId, PartitionId>> answered_;
  std::set<std::pair<NodeId, PartitionId>> stopping_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_STOP_NOTICES_H_

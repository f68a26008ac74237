// A write crosses to each other region once. One owner there, the relay,
// applies it and passes it on to the others, which answer the coordinator
// themselves. A relay keeps no state and vouches only for itself: if it fails,
// the coordinator sends the delta directly, or anti-entropy brings it.
#ifndef DOVETAIL_REPLICA_REQUESTS_RELAY_H_
#define DOVETAIL_REPLICA_REQUESTS_RELAY_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// The coordinator's side, for one delta.
class Relays {
 public:
  Relays() = default;
  // `owners` are in order of preference. Those for which `may_wait` is false
  // get the delta directly.
  Relays(const ShardCore& core, PartitionId partition,
         absl::Span<const NodeId> owners,
         absl::FunctionRef<bool(NodeId)> may_wait);

  bool IsTarget(NodeId node) const;
  std::vector<NodeId> TargetsOf(NodeId relay) const;
  // The same; from now on they are served directly.
  std::vector<NodeId> Bypass(NodeId relay);

 private:
  struct Route {
    NodeId relay{};
    NodeId target{};
  };
  std::vector<Route> routes_;
};

// The relay's side. Requires: it has applied the delta.
void RelayDelta(ShardCore& core, NodeId from, PartitionId partition,
                const Replicate& replicate);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_RELAY_H_

#include "replica/shard/peers.h"

#include <algorithm>

namespace dovetail::replica {

void Peers::OnUp(NodeId peer, crdt::ActorId process) {
  linked_.insert_or_assign(peer, process);
  times_.Forget(peer);
}

void Peers::OnDown(NodeId peer) {
  linked_.erase(peer);
  times_.Forget(peer);
}

absl::Duration Peers::RoundTripTo(NodeId node) const {
  constexpr absl::Duration kUnmeasured = absl::Milliseconds(300);
  if (const auto measured = times_.RoundTrip(node)) return *measured;
  return IsRemote(node) ? kUnmeasured : absl::ZeroDuration();
}

absl::Duration Peers::RoundTripToOwners(PartitionId partition) const {
  absl::Duration longest;
  for (const auto owners :
       {placement_.Owners(partition), placement_.Before(partition)}) {
    for (const NodeId owner : owners)
      longest = std::max(longest, RoundTripTo(owner));
  }
  return longest;
}

}  // namespace dovetail::replica

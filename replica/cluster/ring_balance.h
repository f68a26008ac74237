// Placement bounds a member's share only from above (ring_place.h), so by
// chance some members of a large cluster own far too little. Raising their
// weights corrects that and moves only what they lack, without changing how any
// release places data.
#ifndef DOVETAIL_REPLICA_CLUSTER_RING_BALANCE_H_
#define DOVETAIL_REPLICA_CLUSTER_RING_BALANCE_H_

#include <cstdint>
#include <map>

#include "replica/cluster/ring.h"

namespace dovetail::replica {

// Returns the weights to change so that members own within 20% of their share,
// as far as a few rounds achieve that. Shares follow `full_weights` for members
// whose weight was raised before. Cost: computes the ring once a round, up to
// 16 times. Requires: `ring` passes CheckRingSpec.
std::map<NodeId, uint32_t> BalanceWeights(
    RingSpec ring, const std::map<NodeId, uint32_t>& full_weights);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_RING_BALANCE_H_

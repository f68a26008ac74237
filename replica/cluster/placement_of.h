// From a ring to what requests ask of it (placement.h): owners in the ring's
// order, and behind them those who stand in.
#ifndef DOVETAIL_REPLICA_CLUSTER_PLACEMENT_OF_H_
#define DOVETAIL_REPLICA_CLUSTER_PLACEMENT_OF_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "replica/cluster/cluster_config.h"
#include "replica/cluster/ring.h"
#include "replica/ownership/placement.h"
#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

// Of one partition. More nodes than that are not all out of reach at once
// unless the cluster is; fewer rows keep a placement small: with 4096
// partitions about a megabyte.
inline constexpr size_t kStandInsMax = 16;

// Every member of the ring is known to it by name, zone and region; stand-ins
// are the next in the ring's order of preference, kStandInsMax at the most.
// `before` is the ring before, null if nothing moves; of it, `gone` have lost
// their disks. `lineage` is of `ring`. Cost: O(partitions * m log m) in the
// members. Requires: rings of as many partitions.
Placement PlacementOf(const Ring& ring, const RingLineage& lineage,
                      const Ring* before = nullptr,
                      const std::vector<NodeId>& gone = {},
                      const std::optional<VotedRing>& voted = std::nullopt);

// The same of a ring as a node finds it at its start. Errors: of Ring::Compute.
absl::StatusOr<Placement> PlacementOf(const CommittedRing& committed);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_PLACEMENT_OF_H_

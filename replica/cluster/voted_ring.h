// What a ring records besides its placement once the cluster votes on rings.
#ifndef DOVETAIL_REPLICA_CLUSTER_VOTED_RING_H_
#define DOVETAIL_REPLICA_CLUSTER_VOTED_RING_H_

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "crdt/codec.h"
#include "replica/cluster/ring.h"
#include "replica/ids.h"
#include "replica/ownership/regional_gap.h"

namespace dovetail::replica {

// Random, and created with a node's database. 0: unknown.
using DiskId = uint64_t;

// A proposer gives up after this time. Its ring may still be chosen later.
inline constexpr absl::Duration kVoteTimeout = absl::Seconds(10);

struct VotedRing {
  NodeId proposer{};
  // The previous ring's owners were not known to be complete, or had no disk
  // IDs.
  bool forced = false;
  // Of the members of this ring and of the previous one. On another disk, a
  // node neither votes nor counts for strict quorums.
  std::map<NodeId, DiskId> disks;
  // Members that had another disk in the previous ring: they are new owners.
  std::set<NodeId> new_disks;
  // Dead nodes that the autopilot took out. The weight is 0 once a new node has
  // made up for one.
  std::vector<RingMember> out;
  // The weight that members asked for, while they join or drain in steps or
  // have a higher one for balance (ring_balance.h).
  std::map<NodeId, uint32_t> full_weights;
  // Not in AppendTo() or the ring's digest, which released clients verify.
  std::vector<RegionalGap> gaps = {};

  DiskId DiskOf(NodeId node) const;
  const RingMember* FindOut(NodeId node) const;

  // Grammar: docs/formats.md, "Cluster configuration".
  void AppendTo(crdt::Writer& writer) const;
  static VotedRing ReadFrom(crdt::Reader& in);

  friend bool operator==(const VotedRing&, const VotedRing&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_VOTED_RING_H_

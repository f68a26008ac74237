// What one node knows of the cluster at one moment. The autopilot's decisions
// and the conditions for a vote are pure functions of it.
#ifndef DOVETAIL_REPLICA_CLUSTER_CLUSTER_SNAPSHOT_H_
#define DOVETAIL_REPLICA_CLUSTER_CLUSTER_SNAPSHOT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "replica/cluster/cluster_config.h"
#include "replica/measure/node_load.h"

namespace dovetail::replica {

// A node may be neither up nor down: unreachable from here, but alive in
// gossip.
struct NodeReport {
  // As in the ring; of a non-member, as it asks to join.
  RingMember member;
  bool in_ring = false;
  DiskId disk = 0;
  bool new_disk = false;  // a member on another disk than the ring names
  bool done = false;      // all its partitions are complete in this ring
  std::optional<absl::Duration> up_for;    // reachable
  std::optional<absl::Duration> down_for;  // dead in gossip
  // As it has reported under this ring.
  bool stranded = false;  // Holdings::stranded
  bool holds_nothing = false;
};

struct ClusterSnapshot {
  const ClusterConfig& config;
  const Ring& ring;
  const LoadTable& loads;
  NodeId self{};
  uint64_t wall_ms = 0;
  std::map<NodeId, NodeReport> nodes = {};  // at least all members

  // Whether it is being drained, or must not join.
  bool IsExcluded(NodeId node) const;
  // "a, b, c and 4 more"
  std::string Names(const std::vector<NodeId>& ids) const;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CLUSTER_SNAPSHOT_H_

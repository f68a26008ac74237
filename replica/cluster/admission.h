// Whether two nodes with the same cluster name belong to the same cluster.
// Nothing else is exchanged with a peer until its configuration has passed this
// check, so neither the ring nor the data of another cluster gets in.
//
// If both have an origin, it decides. Otherwise their rings must descend from
// the same first ring, which is a function of the initial member list.
#ifndef DOVETAIL_REPLICA_CLUSTER_ADMISSION_H_
#define DOVETAIL_REPLICA_CLUSTER_ADMISSION_H_

#include <string>

#include "absl/status/status.h"
#include "replica/cluster/cluster_config.h"
#include "replica/ids.h"

namespace dovetail::replica {

struct Applicant {
  NodeId id{};
  std::string name;
  const ClusterConfig& config;  // with a ring
  bool founder = false;         // announcements.h
};

// Zero if the configuration no longer records it. Requires: it has a ring.
Hash128 FirstRingDigest(const ClusterConfig& config);

// Symmetric. Errors: FailedPrecondition, worded for the logs of both nodes.
absl::Status CheckSameCluster(const Applicant& a, const Applicant& b);

// Whether the node's configuration is only what its settings produced on an
// empty disk, so that nothing is lost by replacing it.
bool IsUnconfigured(const Applicant& node);

// For two nodes that fail CheckSameCluster: whether `node` was meant to be in
// the cluster of `other`, and should move there provided that it has no data.
// Never true in both directions.
bool ShouldAdopt(const Applicant& node, const Applicant& other);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_ADMISSION_H_

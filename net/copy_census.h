// The complete, reachable copies of each partition
// (replica/ownership/copies.h), in one node's view of the cluster.
#ifndef DOVETAIL_NET_COPY_CENSUS_H_
#define DOVETAIL_NET_COPY_CENSUS_H_

#include <cstdint>
#include <vector>

#include "net/client_types.h"
#include "replica/cluster/cluster_config.h"
#include "replica/ownership/copies.h"

namespace dovetail::net {

struct CopyCensus {
  // The configured replication factor, even with fewer members; 1 for a single
  // node.
  uint32_t wanted = 0;
  std::vector<replica::PartitionCopies> partitions;
  // In these two, a reachable owner that has not reported yet counts as
  // complete.
  uint32_t fewest = 0;
  uint32_t under_replicated = 0;

  // Whether the node is known to have a complete copy of all that it owns.
  bool IsComplete(replica::NodeId node, const replica::Ring& ring) const;
};

// `members` have their health reports. Cost: O(members * partitions).
CopyCensus CountCopies(const std::vector<ClusterMember>& members,
                       const replica::ClusterConfig& config,
                       const replica::Ring& ring);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_COPY_CENSUS_H_

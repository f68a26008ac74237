// What a node tells edges in its hello.
#ifndef DOVETAIL_NET_ADMIN_EDGE_INFO_H_
#define DOVETAIL_NET_ADMIN_EDGE_INFO_H_

#include <memory>
#include <string>
#include <utility>

#include "net/client_types.h"
#include "replica/bucket_properties.h"
#include "replica/cluster/cluster.h"

namespace dovetail::net {

class EdgeInfoCache {
 public:
  explicit EdgeInfoCache(std::string cluster_name)
      : name_(std::move(cluster_name)) {}

  // Also when schemas have changed.
  void SetBuckets(const replica::BucketDefaults& buckets);
  // Edges may now be shown other buckets.
  void OnPermissionsChanged() { info_.reset(); }
  // The same object for as long as nothing changes. Cost: O(members).
  std::shared_ptr<const EdgeInfo> Get(const replica::Cluster& cluster);

 private:
  const std::string name_;
  replica::DefaultTtls ttls_;
  std::shared_ptr<const EdgeInfo> info_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_EDGE_INFO_H_

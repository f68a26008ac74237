// What connections need to know of the cluster and is too costly to derive for
// each command.
#ifndef DOVETAIL_SRC_REDIS_CLUSTER_CACHE_H_
#define DOVETAIL_SRC_REDIS_CLUSTER_CACHE_H_

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "net/node.h"
#include "src/redis/door.h"
#include "src/redis/state/slot_map.h"

namespace dovetail::redis {

class ClusterCache {
 public:
  // The references must outlive it.
  ClusterCache(net::Node& node, const DoorOptions& options)
      : node_(node), options_(options) {}

  // Requires: DoorOptions::cluster_listen.
  std::shared_ptr<const SlotMap> Slots();
  // 0: the bucket has no limit of its own.
  size_t ValueBytesMax(const std::string& bucket);

 private:
  net::Node& node_;
  const DoorOptions& options_;
  std::shared_ptr<const SlotMap> slots_;
  absl::Duration slots_made_;
  std::map<std::string, replica::BucketInfo> buckets_;
  replica::SeenStamps buckets_seen_;
  size_t bucket_records_ = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_CLUSTER_CACHE_H_

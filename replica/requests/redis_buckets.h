// What native clients may not do in the Redis databases, once their keys are
// placed by hash slot. Clients do not place keys that way, so nothing there may
// depend on a client's own idea of a key's partition.
#ifndef DOVETAIL_REPLICA_REQUESTS_REDIS_BUCKETS_H_
#define DOVETAIL_REPLICA_REQUESTS_REDIS_BUCKETS_H_

#include <string>

#include "absl/status/status.h"
#include "replica/request.h"

namespace dovetail::replica {

// For sessions, operation IDs and subscriptions. Errors of both:
// InvalidArgument.
absl::Status CheckNotRedisBucket(const std::string& bucket);
absl::Status CheckRedisBuckets(const WriteRequest& write);

// The error for a request that reached the wrong shard, as happens at the
// moment when Redis support is enabled.
absl::Status KeyHasMoved(const std::string& bucket);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_REDIS_BUCKETS_H_

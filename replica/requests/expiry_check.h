// Which writes have to confirm an expiry with a majority (removal_wait.h), and
// what they do without one. This node may have missed an extension.
#ifndef DOVETAIL_REPLICA_REQUESTS_EXPIRY_CHECK_H_
#define DOVETAIL_REPLICA_REQUESTS_EXPIRY_CHECK_H_

#include <vector>

#include "crdt/type.h"
#include "replica/partition/partition.h"
#include "replica/request.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// The first object that the write would delete, wholly or in part, for a time
// that has passed by `write.expiry.now_ms`; null if there is none.
const crdt::ObjectId* FindPassedExpiry(Partition& partition,
                                       const WriteRequest& write);

IfExpired WithoutMajority(const ShardCore& core, const WriteRequest& write,
                          const RequestOptions& options);

// Just before a write without an operation ID runs.
absl::Status PrepareExpiry(Partition& partition, RequestId id,
                           std::vector<crdt::Operation>& operations,
                           ExpiryClock& clock);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_EXPIRY_CHECK_H_

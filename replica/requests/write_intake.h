// What each node does to a write that arrives, from a client or another node.
#ifndef DOVETAIL_REPLICA_REQUESTS_WRITE_INTAKE_H_
#define DOVETAIL_REPLICA_REQUESTS_WRITE_INTAKE_H_

#include "absl/status/statusor.h"
#include "replica/request.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Validates it. Errors: InvalidArgument, ResourceExhausted; as of KeyHasMoved.
absl::StatusOr<PartitionId> PartitionOfWrite(const ShardCore& core,
                                             const WriteRequest& write);
// Makes times to live absolute, by the clock of the coordinator and its peers.
void SetTimesOfExpiry(const ShardCore& core, WriteRequest& write);
// Turns a client's `expire` with a time in the past into a delete: as a time,
// the next write that has not heard of it would cancel it. Not for a forwarded
// write, whose time may have passed on the way.
void DeleteIfExpiryHasPassed(const ShardCore& core, WriteRequest& write);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_WRITE_INTAKE_H_

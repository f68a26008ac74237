// Which writes must read other replicas before they run, and what they read.
//
// A write without a token acts on what its coordinator holds, and a coordinator
// can lag. Sequential writes would then merge as if they were concurrent: a
// delete would miss a value, and `write 100` after `add 5` would read 105.
// These rules are free of state; removal_wait.h applies them.
#ifndef DOVETAIL_REPLICA_REQUESTS_READ_FIRST_H_
#define DOVETAIL_REPLICA_REQUESTS_READ_FIRST_H_

#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "crdt/operation.h"
#include "replica/request.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// What becomes of a write whose read is not answered.
enum class ReadNeed : uint8_t {
  // It proceeds: it has tokens or an id, or its R or W is 1.
  kBestEffort,
  // It stores a value, and proceeds only if R is known to be out of reach.
  kOverwrite,
  // It removes or patches. It fails unless it could be sure of a complete copy.
  kRemoval,
};

// Sets `write.observation.overwrites`, on which the functions below depend.
ReadNeed ClassifyWrite(const ShardCore& core, PartitionId partition,
                       const RequestOptions& options, WriteRequest& write);

// Those whose result depends on what other replicas hold.
std::vector<const crdt::Operation*> OperationsToRead(const WriteRequest& write);

struct FirstRead {
  ReadRequest request;
  bool covered = false;  // as in ReadCoordinator::ForRemoval
};
// Requires: OperationsToRead(write) is not empty.
FirstRead PlanRead(const WriteRequest& write);
// For a write that has found `object` expired.
FirstRead PlanExpiryRead(const WriteRequest& write,
                         const crdt::ObjectId& object);

// Whether it has a condition, or is an offline edit with a TTL.
bool NeedsMajority(const WriteRequest& write);
bool IsAboutOneObject(const WriteRequest& write);

RequestOptions WithMajorityRead(RequestOptions options);
// `options` are those of the write.
RequestOptions OptionsOfFirstRead(RequestOptions options,
                                  const WriteRequest& write);
// How many replicas answer such a read; 0 if too few are within reach.
uint32_t ReplicasRead(const ShardCore& core, PartitionId partition,
                      const RequestOptions& options);

// An incomplete copy may lack what a removal is meant for, or hold a version
// that has long been replaced, with which a patch would disappear.
bool IsIncompleteOwner(const ShardCore& core, PartitionId partition);
// A sloppy read makes do with the copies within reach, which may all lack it.
bool IsCutOffFromCompleteCopies(const ShardCore& core, PartitionId partition);
// A patch without a token.
bool IsResolvedByCoordinator(const crdt::Operation& operation);

absl::Status NoCompleteCopy(const ShardCore& core, PartitionId partition);
// A node without a whole copy cannot tell that the target of a patch is absent,
// so this turns its FailedPrecondition into Unavailable.
absl::Status QualifyPatchError(ShardCore& core, PartitionId partition,
                               absl::Span<const crdt::Operation> operations,
                               absl::Status error);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_READ_FIRST_H_

#include "replica/requests/write_intake.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/requests/redis_buckets.h"

namespace dovetail::replica {

absl::StatusOr<PartitionId> PartitionOfWrite(const ShardCore& core,
                                             const WriteRequest& write) {
  if (write.operations.empty()) {
    return absl::InvalidArgumentError("the write has no operations");
  }
  if (write.operations.size() > crdt::kOperationsPerBatchMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the atomic batch has ", write.operations.size(),
                     " operations; the limit is ", crdt::kOperationsPerBatchMax,
                     " (kOperationsPerBatchMax)"));
  }
  if (write.id) DOVETAIL_RETURN_IF_ERROR(crdt::Validate(*write.id));
  std::optional<PartitionId> partition;
  for (const crdt::Operation& operation : write.operations) {
    DOVETAIL_RETURN_IF_ERROR(crdt::Validate(operation));
    const PartitionId its =
        core.PartitionOf(operation.object.bucket, operation.object.key);
    if (partition && *partition != its) {
      DOVETAIL_MARK("request: a batch over several partitions");
      return absl::InvalidArgumentError(
          absl::StrCat("an atomic batch must stay within one partition, but ",
                       crdt::ToString(write.operations.front().object), " and ",
                       crdt::ToString(operation.object),
                       " are in different partitions; keys that share a {tag} "
                       "share a partition"));
    }
    partition = its;
  }
  if (!core.Owns(*partition)) {
    return KeyHasMoved(write.operations.front().object.bucket);
  }
  return *partition;
}

void SetTimesOfExpiry(const ShardCore& core, WriteRequest& write) {
  if (std::ranges::none_of(write.operations, crdt::SetsExpiry,
                           &crdt::Operation::verb))
    return;
  // Of an operation with an id the client's clock, like its timestamp: a retry
  // must come to the same.
  const uint64_t now_ms =
      write.id ? write.id->stamp.wall_ms : core.peers.clocks().Time(core.time);
  for (crdt::Operation& operation : write.operations) {
    // Its sender has counted the events of a `persist` as it stands.
    if (write.id && operation.verb == crdt::Verb::kPersist) continue;
    crdt::MakeAbsolute(operation, now_ms);
  }
}

void DeleteIfExpiryHasPassed(const ShardCore& core, WriteRequest& write) {
  crdt::Operation& only = write.operations.back();
  if (only.verb == crdt::Verb::kExpireAt && !write.id &&
      write.operations.size() == 1 && !only.observed &&
      std::cmp_less_equal(only.amount, core.peers.clocks().Time(core.time))) {
    only.verb = crdt::Verb::kDelete;
    only.amount = 0;
  }
}

}  // namespace dovetail::replica

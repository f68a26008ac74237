// Protects the increments of a node that keeps running after it has left the
// ring.
//
// Members that run 0.2.0 or earlier consider the process of a former member
// terminated once none of them is linked to it (roll_call.h). They then remove
// its reset counter entries, and drop whatever it adds to those. So a former
// member starts new entries, and adds to none while it cannot reach an owner.
#ifndef DOVETAIL_REPLICA_REQUESTS_DECOMMISSION_GUARD_H_
#define DOVETAIL_REPLICA_REQUESTS_DECOMMISSION_GUARD_H_

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/operation.h"
#include "replica/ids.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class DecommissionGuard {
 public:
  explicit DecommissionGuard(ShardCore& core)
      : core_(core), is_member_(IsInRing()) {}

  void OnPlacement();

  // For operations under this node's own actor, before they run. Errors:
  // Unavailable.
  absl::Status Admit(PartitionId partition,
                     absl::Span<const crdt::Operation> operations) const {
    return has_left_ ? AdmitAfterLeaving(partition, operations)
                     : absl::OkStatus();
  }
  // For those that await acknowledgements when the ring changes: whether an
  // owner may acknowledge their delta and yet drop an increment.
  bool MayBeDropped(PartitionId partition,
                    absl::Span<const crdt::Operation> operations) const;

 private:
  bool IsInRing() const;
  absl::Status AdmitAfterLeaving(
      PartitionId partition,
      absl::Span<const crdt::Operation> operations) const;

  ShardCore& core_;
  bool is_member_;
  bool has_left_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_DECOMMISSION_GUARD_H_

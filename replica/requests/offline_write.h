// Coordinates a write that an edge made earlier, so that it has the effect that
// it would have had online. It corrects the object's expiry (upload_expiry.h),
// and if too many concurrent values are in the way, it removes the losers.
#ifndef DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_
#define DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/hlc.h"
#include "crdt/session.h"
#include "replica/partition/partition.h"
#include "replica/requests/corrections.h"
#include "replica/requests/upload_expiry.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class OfflineWrite {
 public:
  // All arguments must outlive it.
  OfflineWrite(const ShardCore& core, Partition& partition,
               const ExpiryClock& clock, const Upload& upload)
      : core_(core),
        partition_(partition),
        clock_(clock),
        upload_(upload),
        corrections_(partition, clock.schemas) {}

  // As Partition::MutateOnce. Call it once.
  absl::StatusOr<MutateOutcome> Run(
      absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp,
      LostEdits lost);

  // Encoded, and applied here even if Run() failed.
  const std::vector<std::string>& corrections() const {
    return corrections_.deltas();
  }
  // As in WriteReply.
  const std::vector<uint32_t>& too_late() const { return too_late_; }

 private:
  absl::Status CheckSizes() const;
  // The new entries of `leaf` that no later write has overwritten.
  absl::StatusOr<crdt::Leaf> KeptByJoin(const crdt::DeltaLeaf& leaf) const;
  absl::Status CheckOrder() const;
  absl::Status RemoveLosers();

  const ShardCore& core_;
  Partition& partition_;
  const ExpiryClock& clock_;
  const Upload& upload_;
  crdt::SessionDelta built_;
  Corrections corrections_;
  std::vector<uint32_t> too_late_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_

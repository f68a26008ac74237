// Coordinates a write that an edge made earlier, so that it has the effect that
// it would have had online. It corrects the object's expiry (upload_expiry.h),
// and if too many concurrent values are in the way, it removes the losers.
#ifndef DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_
#define DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/session.h"
#include "replica/partition/partition.h"
#include "replica/requests/corrections.h"
#include "replica/requests/upload_expiry.h"

namespace dovetail::replica {

class OfflineWrite {
 public:
  // As Partition::MutateOnce of the upload, by that clock.
  using ApplyDelta =
      absl::FunctionRef<absl::StatusOr<MutateOutcome>(const ExpiryClock&)>;

  // All arguments must outlive it.
  OfflineWrite(Partition& partition, const ExpiryClock& clock,
               const Upload& upload, Corrections& corrections)
      : partition_(partition),
        clock_(clock),
        upload_(upload),
        corrections_(corrections) {}

  // Call it once. It may have made corrections even if it fails.
  absl::StatusOr<MutateOutcome> Run(ApplyDelta apply_delta);

 private:
  absl::Status CheckSizes() const;
  // The new entries of `leaf` that no later write has overwritten.
  absl::StatusOr<crdt::Leaf> KeptByJoin(const crdt::DeltaLeaf& leaf) const;
  absl::Status CheckOrder() const;
  absl::Status RemoveLosers();

  Partition& partition_;
  const ExpiryClock& clock_;
  const Upload& upload_;
  Corrections& corrections_;
  crdt::SessionDelta built_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_

// What becomes of the writes that a majority has (PendingLog::saved):
//
//   an answer has shown it      it is no longer laid over
//   an answer should have       it is pending again: the cluster has lost it,
//                               as by a restore from an older backup
//   there are too many          the oldest are forgotten
//
// Sending a write again is always harmless (crdt/session.h).
#ifndef DOVETAIL_REPLICA_EDGE_SAVED_REVIEW_H_
#define DOVETAIL_REPLICA_EDGE_SAVED_REVIEW_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/edge/mirror.h"
#include "replica/edge/overlay.h"

namespace dovetail::replica {

class SavedReview {
 public:
  // What it means that no answer has shown a write.
  enum class Absence { kNotFollowed, kTooEarly, kLost };
  using Judge = absl::FunctionRef<Absence(PartitionId, uint64_t place)>;

  // The references must outlive it.
  SavedReview(Mirror& mirror, Overlay& overlay, uint64_t bytes_max)
      : mirror_(mirror), overlay_(overlay), bytes_max_(bytes_max) {}

  // Cursors have moved.
  void LookAgain() { due_ = true; }
  // The cluster has lost events that it had shown: all saved writes are in
  // doubt, over a restart too.
  absl::Status DoubtAll();
  bool doubts() const { return mirror_.pending().saved().in_doubt; }

  bool HasWork() const { return due_ || doubts() || IsOverfull(); }
  absl::Status Step(Judge judge);
  // Writes that have become pending again.
  uint64_t resent() const { return resent_; }

 private:
  // Visits a step's worth of saved writes until `visit` returns false. Returns
  // whether the step ended before that and before the last write.
  absl::StatusOr<bool> Walk(
      uint64_t from,
      absl::FunctionRef<bool(LoggedWrite&&, const crdt::Delta&)> visit);
  PartitionId PartitionOfDelta(const crdt::Delta& delta) const;
  bool IsShown(const crdt::Delta& delta) const;
  bool IsOverfull() const;
  absl::Status Commit(SavedChange& change);

  Mirror& mirror_;
  Overlay& overlay_;
  const uint64_t bytes_max_;
  bool due_ = false;
  uint64_t doubt_from_ = 0;  // a place
  uint64_t resent_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_SAVED_REVIEW_H_

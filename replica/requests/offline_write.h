// Coordinates a write that an edge made earlier, so that it has the effect that
// it would have had online. The edge's own delta must be the same at every
// node, so all corrections are separate deltas of this node, made in the same
// turn:
//
//   - An object that a later pending write keeps alive gets a provisional
//     expiry (crdt/expiry.h), which that write removes.
//   - What the write adds to an object that has expired since is removed again.
//   - A resent expiry time that has passed removes only the values that the
//     edge names (edge/resend.h).
//   - A default TTL that the edge assumed wrongly is removed; one that it did
//     not know is added provisionally.
//   - The TTL of a lost edit does not shorten the life of a document.
//   - If too many concurrent values are in the way, the losers are removed.
#ifndef DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_
#define DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/hlc.h"
#include "crdt/session.h"
#include "replica/offline_info.h"
#include "replica/partition/partition.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class OfflineWrite {
 public:
  // All arguments must outlive it.
  OfflineWrite(const ShardCore& core, Partition& partition,
               const ExpiryClock& clock,
               absl::Span<const crdt::Operation> operations,
               const crdt::OperationId& id, const OfflineInfo& info)
      : core_(core),
        partition_(partition),
        clock_(clock),
        operations_(operations),
        id_(id),
        info_(info) {}

  // As Partition::MutateOnce. Call it once.
  absl::StatusOr<MutateOutcome> Run(
      absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp,
      AuthorId author, LostEdits lost);

  // Encoded, and applied here even if Run() failed.
  const std::vector<std::string>& corrections() const { return corrections_; }
  // As in WriteReply.
  const std::vector<uint32_t>& too_late() const { return too_late_; }

 private:
  // What the write does to one object.
  struct Target {
    bool existed = false;
    uint64_t expires_ms = 0;      // before the write
    bool is_lost = false;         // all that it has added to a document
    bool changes_expiry = false;  // a default that the edge added aside
    bool replaces_time = false;
    bool replaces_value = false;
    bool may_get_default = false;
    std::optional<Lifetime> lifetime;
  };

  // For a retry, whose first reply may have been lost. Reports in doubt.
  absl::Status FindTooLateAgain();
  absl::Status CheckSizes() const;
  // The new entries of `leaf` that no later write has overwritten.
  absl::StatusOr<crdt::Leaf> KeptByJoin(const crdt::DeltaLeaf& leaf) const;
  absl::Status CheckOrder() const;
  void FindTargets(const std::vector<bool>& not_observed);
  // Returns an outcome if a large object takes more turns.
  absl::StatusOr<std::optional<MutateOutcome>> RemoveExpired();
  absl::Status RemoveLosers();
  // `lost` is as in MutateOutcome::lost_entries.
  absl::Status FindLostDocuments(const std::vector<uint32_t>& lost);
  // Returns whether the write had brought the expiry time forward.
  absl::StatusOr<bool> UndoEarlierExpiry(const crdt::ObjectId& object,
                                         const Target& target);
  absl::Status CorrectExpiry(const crdt::ObjectId& object,
                             const Target& target);
  // Whether the applied write may delete what was written after it. Writes are
  // out of order if they are resent, or come from an edge before 0.3.0.
  absl::StatusOr<bool> ExpiresLaterValues(const crdt::ObjectId& object);
  // In place of the whole object, removes what is known to have expired.
  absl::Status RemoveKnownValues(const crdt::ObjectId& object);
  // Returns the expiry time that held before, or 0 if none was provisional.
  absl::StatusOr<uint64_t> RemoveProvisional(const crdt::ObjectId& object);
  absl::Status CorrectDefault(const crdt::ObjectId& object,
                              const Target& target);
  // What the write has stored in `object` at or below `path`.
  crdt::ObservedToken Written(const crdt::ObjectId& object,
                              const crdt::Path& path) const;
  absl::Status Remove(crdt::ObservedToken token,
                      AuthorId author = AuthorId::kTrusted);
  absl::Status Correct(absl::Span<const crdt::Operation> operations,
                       AuthorId author = AuthorId::kTrusted);
  void AddCorrection(MutateOutcome::Minted minted);
  bool HasPassed(uint64_t at_ms) const;

  const ShardCore& core_;
  Partition& partition_;
  const ExpiryClock& clock_;
  const absl::Span<const crdt::Operation> operations_;
  const crdt::OperationId& id_;
  const OfflineInfo& info_;
  AuthorId author_ = AuthorId::kTrusted;
  crdt::Delta delta_;
  std::map<crdt::ObjectId, Target> targets_;
  std::vector<std::string> corrections_;
  std::vector<uint32_t> too_late_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_OFFLINE_WRITE_H_

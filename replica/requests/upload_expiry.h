// Gives a write that an edge made earlier the TTL that it would have had
// online. Write times (crdt/expiry.h) keep a late time from deleting later
// values; the corrections here keep the edge's own values alive, and no longer
// than that:
//
//   - An object that a later pending write keeps alive gets a provisional time,
//     which that write removes.
//   - An absent object gets the time that the edge knew, provisionally.
//   - If later values have cancelled a time that passed after the write, and a
//     majority confirms that, the write's own values are removed.
//   - A default that the edge assumed is replaced with a provisional one, or is
//     removed if the object exists.
//   - The TTL of a lost edit does not shorten the life of a document.
//
// An online session gets the same treatment where its delta alone would have
// the wrong TTL (NeedsCorrections).
#ifndef DOVETAIL_REPLICA_REQUESTS_UPLOAD_EXPIRY_H_
#define DOVETAIL_REPLICA_REQUESTS_UPLOAD_EXPIRY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/session.h"
#include "replica/partition/partition.h"
#include "replica/protocol/offline_info.h"
#include "replica/requests/corrections.h"

namespace dovetail::replica {

// A write with an operation ID. All that it refers to must outlive its users.
struct Upload {
  absl::Span<const crdt::Operation> operations;
  const crdt::OperationId& id;
  const OfflineInfo& info;
  bool is_online = false;  // of a client's session, not of an edge
  AuthorId author = AuthorId::kTrusted;
};

// Whether an online session's write restarts a default TTL, or sets a time that
// the object's write time would cancel.
bool NeedsCorrections(Partition& partition, const BucketDefaults& buckets,
                      absl::Span<const crdt::Operation> operations);

class UploadExpiry {
 public:
  // The references must outlive it. `built` is the delta of `upload`.
  UploadExpiry(Partition& partition, const ExpiryClock& clock,
               const Upload& upload, const crdt::SessionDelta& built,
               Corrections& corrections);

  // Before the delta is applied. Returns an outcome if the removal of a large
  // object takes more turns.
  absl::StatusOr<std::optional<MutateOutcome>> Prepare();
  // To apply it with.
  ExpiryClock ClockOfDelta() const;
  // Afterwards. `lost` is as in MutateOutcome::lost_entries.
  absl::Status Correct(const std::vector<uint32_t>& lost);
  // In place of all that for a retry, whose first reply may have been lost.
  // Reports in doubt.
  absl::Status FindTooLateAgain();

  // As in WriteReply.
  const std::vector<uint32_t>& too_late() const { return too_late_; }

 private:
  // What the write does to one object.
  struct Target {
    bool existed = false;
    uint64_t expires_ms = 0;      // before the write
    bool may_delete = false;      // for a time that has passed
    bool is_lost = false;         // all that it has added to a document
    bool changes_expiry = false;  // a default that the edge added aside
    uint64_t sets_ms = 0;         // with its last operation that does
    bool replaces_time = false;
    bool replaces_value = false;
    bool may_get_default = false;
    std::optional<Lifetime> lifetime;
  };

  absl::Status FindLostDocuments();
  absl::Status CorrectObject(const crdt::ObjectId& object,
                             const Target& target);
  // Returns whether nothing of the write is left.
  absl::StatusOr<bool> CorrectAbsent(const crdt::ObjectId& object,
                                     const Target& target);
  // Returns whether the write had brought the expiry time forward.
  absl::StatusOr<bool> UndoEarlierExpiry(const crdt::ObjectId& object,
                                         const Target& target);
  // Those among `settings`.
  absl::Status RemoveProvisional(const crdt::ObjectId& object,
                                 const crdt::Leaf& settings);
  // The bucket's default TTL if the object is to get it, else 0.
  uint64_t DefaultTtlOf(const crdt::ObjectId& object,
                        const Target& target) const;
  absl::Status CorrectDefault(const crdt::ObjectId& object,
                              const Target& target);
  absl::Status AnnounceExtension(const crdt::ObjectId& object,
                                 const Target& target);
  absl::Status CorrectCancelled(const crdt::ObjectId& object,
                                const Target& target);
  // In place of the whole object, removes what is known to have expired.
  absl::Status RemoveKnownValues(const crdt::ObjectId& object);
  // What the write has stored in `object` at or below `path`.
  crdt::ObservedToken Written(const crdt::ObjectId& object,
                              const crdt::Path& path) const;
  uint64_t written_ms() const;
  bool HasPassed(uint64_t at_ms) const;
  ObjectRows& rows() { return partition_.rows().objects(); }

  Partition& partition_;
  const ExpiryClock& clock_;
  const Upload& upload_;
  const std::optional<crdt::Delta>& delta_;
  Corrections& corrections_;
  std::map<crdt::ObjectId, Target> targets_;
  std::vector<uint32_t> too_late_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_UPLOAD_EXPIRY_H_

// The edits of documents that reached the cluster after the removal of their
// targets. They are kept, with their content, until the user dismisses them.
//
// So are edits whose targets the cluster has lost. Such a target can return, as
// when its edge resends it, and the edit is then forgotten again.
//
// Grammar: docs/formats.md, "Edge replica".
#ifndef DOVETAIL_REPLICA_EDGE_LOST_EDITS_H_
#define DOVETAIL_REPLICA_EDGE_LOST_EDITS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/json/writer.h"
#include "replica/edge/later_removals.h"
#include "replica/edge/pending.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Errors of all methods: those of the storage; DataLoss.
class LostEditLog {
 public:
  struct Entry : crdt::LostStep {
    uint64_t written_ms = 0;
  };
  // A bucket and a key.
  using Key = std::pair<std::string, std::string>;

  // The references must outlive it.
  LostEditLog(Storage& storage, PendingLog& pending)
      : storage_(storage), pending_(pending), removals_(pending) {}
  absl::Status Open();

  // `lost` is the WriteReply::lost_entries of `logged`. Call it before that
  // leaves the pending log.
  absl::Status Add(const LoggedWrite& logged, absl::Span<const uint32_t> lost);
  // The same for those of the ascending `orphans` that `logged` has written.
  absl::Status AddOrphans(const LoggedWrite& logged,
                          const crdt::ObjectId& document,
                          absl::Span<const crdt::Dot> orphans);
  // Forgets the orphans whose targets are in `leaf` and not among `orphans`.
  absl::Status RetractOrphans(const crdt::ObjectId& document,
                              const crdt::Leaf& leaf,
                              absl::Span<const crdt::Dot> orphans);
  // Call it when pending writes are discarded.
  void OnDiscard() { removals_.Clear(); }
  // The oldest ones.
  absl::StatusOr<std::vector<Entry>> List(size_t limit);
  // Those of one key, or all. Returns how many.
  absl::StatusOr<uint64_t> Dismiss(const std::optional<Key>& only);
  // How many were added since the last call, also before a restart.
  absl::StatusOr<uint64_t> TakeUnreported();

  uint64_t size() const { return counts_.all; }

 private:
  struct Counts {
    uint64_t all = 0;
    uint64_t unreported = 0;
  };
  enum class Cause : uint8_t { kRemoved, kOrphaned };

  absl::Status Add(const LoggedWrite& logged, absl::Span<const uint32_t> lost,
                   Cause cause);
  absl::Status Scan(absl::FunctionRef<bool(absl::string_view, Entry&&)> visit);
  absl::Status Commit(WriteBatch batch, Counts counts);

  Storage& storage_;
  const PendingLog& pending_;
  LaterRemovals removals_;
  Counts counts_;
  // The keys of the orphans, by document.
  std::map<crdt::ObjectId, std::vector<std::string>> orphans_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_LOST_EDITS_H_

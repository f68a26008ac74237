// What the folds (replica/causality/fold.h) of one partition stand for, on
// disk: a row for each fold, and an index with a row for each writer. A fold
// never changes.
//
// A replica *knows* a fold that is in its table, and *has* one that is in its
// E. Only owners keep a table. Questions about sets go through coverage.h.
//
// Changes become part of the turn. Corruption is DataLoss, and quarantines the
// partition. Grammar: docs/formats.md, "Fold table".
#ifndef DOVETAIL_REPLICA_PARTITION_FOLD_TABLE_H_
#define DOVETAIL_REPLICA_PARTITION_FOLD_TABLE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "replica/causality/fold.h"
#include "replica/ids.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

class PartitionState;

// A writer's row of the index is read whole. With so many folded intervals, a
// client may leave no more gaps in that writer's numbers.
inline constexpr size_t kWriterRunsMax = 16'384;

class FoldTable {
 public:
  struct FoldedRun {
    crdt::Dot fold;
    crdt::DotRun run;
    uint64_t reach = 0;  // the last event of this and all earlier runs
  };

  // `own` is the replica's E. The references must outlive the table.
  FoldTable(PartitionId id, const crdt::EventSet& own, RowStore& rows,
            PartitionState& state)
      : id_(id), own_(own), rows_(rows.derived()), state_(state) {}

  const crdt::EventSet& own() const { return own_; }
  const crdt::EventSet& known() const { return known_; }
  bool empty() const { return known_.empty(); }
  // The intervals of all known folds.
  uint64_t run_count() const { return run_count_; }
  // Index rows and intervals of folds read so far: a measure of work.
  uint64_t reads() const { return reads_; }

  // The events of a fold. Errors: Unavailable if it is unknown.
  absl::StatusOr<crdt::EventSet> Open(crdt::Dot fold);
  // Ordered by their first events. Valid until the next call.
  absl::StatusOr<absl::Span<const FoldedRun>> RunsOf(crdt::ActorId writer);
  // A short stretch of those, with all that overlap `events`.
  absl::StatusOr<absl::Span<const FoldedRun>> RunsAround(
      const crdt::DotRun& events);
  // Stores the fold, or restores its rows. An error changes nothing.
  absl::Status Learn(const Fold& fold);
  void ClearCache() {
    cache_ = Cache();
    cached_runs_ = 0;
  }

  // --- Corruption ---

  // For a caller that cannot return an error, and so may act on a wrong answer:
  // even a transient one quarantines the partition. Returns `lookup.ok()`.
  bool OkOrQuarantine(const absl::Status& lookup);

  // The next known fold; after the last, the first again. None during a repair.
  std::optional<crdt::Dot> NextToScrub();
  // Checks a fold against the index, bypassing the caches, unless it is unknown
  // or a repair has begun.
  absl::Status Scrub(crdt::Dot name);
  // The same for committed rows, on any thread. They can change meanwhile, so
  // Scrub has to confirm a failure.
  static bool IsIntact(Storage& storage, PartitionId id, crdt::Dot name);
  // For a quarantined partition: rebuilds the index from the folds, about
  // `runs` intervals in each call, and anew for each value of `pass`. Returns
  // whether only missing() is left to wait for. The quarantine outlasts a
  // restart until EndRepair.
  absl::StatusOr<bool> RepairSome(uint64_t pass, uint64_t runs);
  void EndRepair();
  // Known folds that cannot be read, and have to be fetched again.
  const crdt::EventSet& missing() const { return missing_; }
  // Replaces those by what the index has of them. Cost: the whole index.
  absl::Status AcceptLoss();

  // --- Loading and dropping ---

  absl::Status Load();
  // In memory only.
  void Forget();
  // Also on disk, where the rows under FoldsPrefix are left to the caller.
  void Drop();

 private:
  // Never iterated: its order is not deterministic.
  using Cache = absl::flat_hash_map<crdt::ActorId, std::vector<FoldedRun>>;
  using IndexRows = std::vector<std::pair<crdt::ActorId, std::string>>;

  // The index rows that have to change for the index to match `fold`.
  absl::StatusOr<IndexRows> IndexChangesFor(const Fold& fold);
  void WriteIndex(IndexRows changes);
  void SaveKnown();
  absl::Status Noted(absl::Status status);
  absl::Status Corrupt(absl::string_view what);

  const PartitionId id_;
  const crdt::EventSet& own_;
  RowStore& rows_;
  PartitionState& state_;
  crdt::EventSet known_;
  uint64_t run_count_ = 0;
  uint64_t reads_ = 0;
  Cache cache_;  // also of writers that are in no fold
  size_t cached_runs_ = 0;
  crdt::EventSet unchecked_;  // by the scrub's or the repair's current pass
  crdt::EventSet missing_;
  std::optional<uint64_t> repair_pass_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_FOLD_TABLE_H_

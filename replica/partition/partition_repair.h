// What comes to a partition replica from others: ranges that logs do not reach
// (range_sync.h), and what damage took here (scrub.h).
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_REPAIR_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_REPAIR_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/context.h"
#include "crdt/delta.h"
#include "crdt/event_set.h"
#include "replica/partition/object_rows.h"
#include "replica/partition/partition_context.h"
#include "replica/partition/partition_log.h"
#include "replica/partition/partition_retire.h"
#include "replica/partition/partition_rows.h"
#include "replica/partition/partition_state.h"
#include "replica/partition/range_progress.h"
#include "replica/partition/range_question.h"
#include "replica/partition/source_rows.h"
#include "replica/protocol/range_message.h"
#include "replica/store/key_ranges.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

struct Remains;

// The rest of the partition, which must outlive its repair.
struct RepairedPartition {
  PartitionId id;
  // The event that this process mints next here.
  crdt::ActorId actor;
  const uint64_t& next_counter;
  RowStore& store;
  PartitionContext& known;
  PartitionLog& log;
  PartitionRows& rows;
  PartitionState& state;
  RangeProgress& progress;
  EntryNotes& entries;
};

// All changes become part of the turn.
class PartitionRepair {
 public:
  explicit PartitionRepair(const RepairedPartition& of)
      : id_(of.id),
        actor_(of.actor),
        next_counter_(of.next_counter),
        store_(of.store),
        known_(of.known),
        log_(of.log),
        rows_(of.rows),
        state_(of.state),
        progress_(of.progress),
        entries_(of.entries) {}

  const RangeProgress& progress() const { return progress_; }
  // Whether the rows are those of E.
  bool exact() const;
  // Whether some are on their way here, as far as is known.
  bool lacks_rows() const;
  // Grows with what peers are to be told.
  uint64_t changes() const { return changes_; }
  // Writes how far it has come; call once at the end of a turn.
  void Flush();
  // It has been loaded, or given up.
  void Reset();

  // --- Sync by ranges ---
  // Begins to bring this replica up to date, whatever it holds now.
  void BeginRanges();
  // Ends that before it is done; what was joined stays.
  void AbandonRanges();
  // What rows show of events that are not here, nor `elsewhere`, is all that is
  // left of these: they are not waited for.
  void GiveUpAhead(const crdt::EventSet& elsewhere);
  // A large transfer does not record the dots of its rows, because its end
  // applies all of them at once. If their events turn out to be lost, this has
  // the scrub go over the partition and call RecordLiveDots.
  void FindUnrecordedDots();
  // That search starts again after a restart, until it is forgotten.
  absl::Status LoadUnrecorded(Storage& storage);
  void ForgetUnrecorded();
  // Requires: the rows of `range` match the digest.
  absl::Status RecordLiveDots(const KeyRange& range);
  // Questions are asked of the rows as they are now: from here on rows that
  // change are remembered as they were, so that an answer of "the same" can
  // still be told apart from "what it is now".
  void WatchAgain();
  void StopWatching();
  // If too much has changed: the row key from which on nothing is remembered,
  // and the answer must not be used. It is behind the first row that changed.
  const std::optional<std::string>& watched_until() const {
    return watched_until_;
  }
  // Call it before anything of an answer is used. Errors: DataLoss if no honest
  // source can have this context.
  absl::Status CheckSource(const FoldedContext& theirs) const;
  // The same for its rows. Errors: InvalidArgument if one is not in `range`.
  absl::Status CheckRows(const KeyRange& range,
                         const std::vector<RangeRow>& rows) const;
  // Joins what a source holds of `range`, which must have been asked about
  // since WatchAgain: `theirs` as far as they lie there, and nothing of the
  // rows `differ`, and else the same. `context` is the source's, of the same
  // moment. On an error nothing of it is done. Errors: InvalidArgument,
  // DataLoss as in Apply.
  absl::Status JoinRange(const KeyRange& range,
                         const std::vector<RangeRow>& theirs,
                         const std::vector<std::string>& differ,
                         const FoldedContext& context);
  // `theirs` is the context of a source whose rows are joined in this turn.
  absl::Status ReadFrom(const FoldedContext& theirs,
                        const crdt::EventSet& ahead);
  // Rows that a source mends in this turn may show the effects of these.
  void WaitFor(const crdt::EventSet& ahead);
  bool RangesDone() const;
  // What the sources had is this replica's. Requires: RangesDone().
  void FinishRanges();
  // Joins what a source with the same E has of `range`: whatever either has is
  // kept. Requires: the same E. Errors: as JoinRange.
  absl::Status UniteRange(const KeyRange& range,
                          const std::vector<RangeRow>& theirs);
  // Takes over what a source with the same E knows to be superseded.
  void UniteSuperseded(const crdt::Superseded& theirs);
  // The base of the leaf and its entries at `dots` change; call before they do,
  // while a question is out.
  absl::Status Watch(const crdt::ObjectId& object, const crdt::Path& path,
                     absl::Span<const crdt::Dot> dots);
  // Records those that have not arrived (documents.h).
  void AwaitParents(const crdt::ObjectId& document,
                    absl::Span<const crdt::Dot> parents);

  // --- Damage ---
  // Removes what does not decode, makes the rest consistent, and remembers
  // `damaged` as lost: a digest leaf, or whole pieces of one. All of the
  // partition is then due to be looked at. Returns how many rows did not
  // decode. Cost: O(rows there), and of those that one or two more pieces have.
  absl::StatusOr<uint64_t> ClearDamage(const KeyRange& damaged);
  // Puts back what a source has of what this replica had in `range`, a part of
  // `question`'s; `theirs` and `differ` as of JoinRange. False: the source
  // lacks events that cannot be replayed, and nothing was done. With
  // `accept_loss` what these made there is lost, but for what is still here.
  absl::StatusOr<bool> MendRange(const RangeQuestion& question,
                                 const KeyRange& range,
                                 const std::vector<RangeRow>& theirs,
                                 const std::vector<std::string>& differ,
                                 const FoldedContext& context,
                                 bool accept_loss);
  // What was damaged and not put back is lost.
  void AcceptLoss();
  void AskForLook() {
    if (state_.look() == Look::kNotAsked) state_.BeginLook();
  }
  // The next one to ask wants it anew.
  void ForgetLook();
  // All of it has been looked at. Requires: state().DueForLook().
  void EndLook();
  // A table with keys that are about this partition cannot be read
  // (lost_tables.h). Quarantines it until TableIsGone, over restarts too, and
  // then until all of it has been looked at. Requires: not being emptied.
  void Suspect(uint64_t table);
  void TableIsGone(const DamagedTable& table);
  // Values that were lost here and put back.
  uint64_t restored() const { return restored_; }
  // Grows whenever damaged rows are given up.
  uint64_t losses() const { return losses_; }

 private:
  const FoldedContext& context() const { return known_.get(); }
  Coverage applied() const { return known_.applied(); }
  FoldTable& folds() const { return known_.folds(); }
  // Writes the header, and what the indexes are to have, for what is there.
  void FitHeader(const std::string& header, const Remains& remains);
  // Of the wide leaves among these row keys, after damage was cleared in
  // `range`.
  absl::Status RecountHeads(const std::set<std::string>& leaves,
                            const KeyRange& range, bool rows_removed);
  // What rows of a source show whose events may still have to come: known once
  // all of them are joined.
  struct LiveDots {
    // A row's key, and a dot; borrows the keys.
    std::vector<std::pair<absl::string_view, crdt::Dot>> entries;
    std::vector<std::pair<crdt::ObjectId, std::vector<crdt::Dot>>> parents;
  };
  // Collects the garbage of a row that is a document.
  absl::Status Collect(const std::string& key, const RangeRow& row,
                       const FoldedContext& theirs, crdt::Leaf& joined,
                       LiveDots& live);
  absl::Status JoinRow(const std::string& key, const PlacedRow& source,
                       const FoldedContext& theirs, SumChanges& changes,
                       LiveDots& live);
  // As that of PartitionContext, with the dots that may be unrecorded.
  bool MayShow(absl::string_view row_key, crdt::Dot dot) const;
  bool MayHaveUnrecordedDots() const;
  void KnowLive(const LiveDots& live);
  // Takes back what was done to rows since Mark, and returns `why`; the second
  // one takes damage for this replica's.
  absl::Status TakeBackRows(absl::Status why);
  absl::Status RollBackRows(absl::Status why);
  bool KnowsAll(const FoundRow& row) const;
  // By row key: what the deltas that a source lacks do to it.
  using Replay =
      std::map<std::string,
               std::vector<std::pair<crdt::DotRun, crdt::DeltaLeaf>>>;
  // Nullopt if some of it is in no log here, but for `partly`, or it is too
  // much.
  absl::StatusOr<std::optional<Replay>> ReplayOver(const FoldedContext& theirs,
                                                   bool partly) const;
  // Adds the places in `range` that only `replay` names.
  absl::Status AddReplayed(const Replay& replay, const RangeQuestion& question,
                           const KeyRange& range, SourceRows& rows);
  absl::StatusOr<crdt::Leaf> Belongs(const std::string& key, crdt::Leaf theirs,
                                     const FoldedContext& context,
                                     const Replay& replay) const;
  // What the source has of the row, with what is here of which it never heard.
  absl::StatusOr<crdt::Leaf> WithOwn(const std::string& key,
                                     const PlacedRow& source,
                                     const FoldedContext& theirs);
  absl::Status Restore(const std::string& key, const PlacedRow& source,
                       const crdt::Leaf& belongs, const FoldedContext& theirs,
                       SumChanges& changes, LiveDots& live);

  const PartitionId id_;
  const crdt::ActorId actor_;
  const uint64_t& next_counter_;
  RowStore& store_;
  PartitionContext& known_;
  PartitionLog& log_;
  PartitionRows& rows_;
  PartitionState& state_;
  RangeProgress& progress_;
  EntryNotes& entries_;

  bool progress_changed_ = false;
  bool finds_unrecorded_ = false;
  crdt::EventSet given_up_;  // of `ahead`
  uint64_t changes_ = 0;
  uint64_t restored_ = 0;
  uint64_t losses_ = 0;
  std::string recounted_;  // the head that RecountHeads saw last in this look
  // Rows that have changed since they were asked about, as they were then.
  bool watching_ = false;
  std::map<std::string, PlacedRow> watched_;  // by place
  size_t watched_bytes_ = 0;
  std::optional<std::string> watched_until_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_REPAIR_H_

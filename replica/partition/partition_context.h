// What a partition replica knows of dots, in memory and on its disk: E and X
// (crdt/context.h), and the dots that rows show whose events are still to come.
//
// E is on disk as the checkpoint and the log's keys, which the partition
// writes. Of X each pair has a small row of its own: a removal that overtakes
// what it removes costs the same whatever else is waited for.
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_CONTEXT_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_CONTEXT_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/context.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/partition/coverage.h"
#include "replica/partition/token_shares.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// The memory that X takes in all partitions of a shard, about.
struct SupersededBytes {
  size_t total = 0;
  TokenShares shares;
};

class PartitionContext {
 public:
  // The references must outlive it.
  PartitionContext(PartitionId id, RowStore& rows, SupersededBytes& bytes,
                   PartitionState& state)
      : id_(id),
        rows_(rows),
        bytes_(bytes),
        folds_(id, context_.applied, rows, state) {}

  // Leaves are named by their row keys.
  const FoldedContext& get() const { return folded_; }
  Coverage applied() const { return folded_.applied(folds_); }
  FoldTable& folds() const { return folds_; }
  // Whether a value under `dot` may be alive at a row (N1 of partition.h). More
  // than a join may ask: who knows that a value exists has not seen it go.
  bool MayShow(absl::string_view row_key, crdt::Dot dot) const {
    return context_.At(row_key).Contains(dot) || alive_.Contains(dot) ||
           applied().IsFolded(dot).value_or(true);
  }
  size_t live_intervals() const { return alive_.interval_count(); }
  // Every dot that is known here before its event, whatever the leaf. Equal on
  // replicas with the same events and rows.
  crdt::EventSet Early() const;
  // All events that these stand for are in E (replica/causality/seal.h).
  const crdt::EventSet& seals() const { return seals_; }
  size_t bytes_in_shard() const { return bytes_.total; }
  TokenShares& token_shares() { return bytes_.shares; }
  // How often E has changed by more than the events of one delta.
  uint64_t leaps() const { return leaps_; }
  bool empty() const {
    return context_.applied.empty() && context_.superseded.empty() &&
           alive_.empty();
  }

  // --- Changes; they become part of the turn ---

  // These are applied here now: what was known of them before goes.
  void AddEvents(const crdt::DotRun& events);
  void AddEvents(const crdt::EventSet& events);
  // Puts a known fold in the place of its events. Requires: E covers them.
  void AdoptFold(const Fold& fold);
  // Unless its event is here.
  void Supersede(absl::string_view row_key, crdt::Dot dot);
  // All that `theirs` says of rows in [begin, end), `end` empty for no end.
  // Dots without a leaf come with all of a partition alone: they count at each
  // row.
  void SupersedeBetween(absl::string_view begin, absl::string_view end,
                        const crdt::Superseded& theirs);
  void SupersedeAnywhere(const crdt::EventSet& dots);
  // A row shows it.
  void KnowLive(absl::string_view row_key, crdt::Dot dot);
  void AddSeals(const crdt::EventSet& seals);
  // Writes what is kept in one piece; call once at the end of a turn.
  void Flush();

  // Back to nothing, in memory.
  void Forget();
  // What is kept in one piece goes from the disk; the rows under
  // SupersededAtPrefix are left.
  void DeletePieces();
  // Reads all but E, which must be known. Errors: DataLoss.
  absl::Status Load(Storage& storage);

 private:
  void EventsHaveCome(const crdt::DotRun& events);
  // Restores the invariant of `folded_` after a union.
  void RemoveFolded();
  // X has changed.
  void Count();
  absl::Status LoadSeals(Storage& storage);

  const PartitionId id_;
  RowStore& rows_;
  SupersededBytes& bytes_;
  size_t counted_ = 0;  // of that
  // No fold in E covers an event that E lists, or a dot of X.
  FoldedContext folded_;
  crdt::Context& context_ = folded_.compact_;
  mutable FoldTable folds_;  // lookups fill its cache
  uint64_t leaps_ = 0;
  // Live dots of rows that came by ranges, without their deltas. No join looks
  // at these.
  crdt::EventSet alive_;
  crdt::EventSet seals_;
  bool seals_changed_ = false;
  bool alive_changed_ = false;
  bool anywhere_changed_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_CONTEXT_H_

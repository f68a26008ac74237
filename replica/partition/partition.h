// One replica of one partition: the heart. A partition is one causal map, key
// → typed value, with one context for all of it, and everything that changes
// it is a delta:
//
//   Mutate   operation + what is here → delta (minting its dots) → Apply
//   Apply    for each leaf: join with E and what X says of it, as before;
//            then E ∪= events, X = (X ∪ context of each leaf, there) ∖ E,
//            log the delta, add to the sums: all in the turn's one batch
//
// Invariants (N1 to N3 are checked by tests, N4 by CHECK):
//  N1. E and X are disjoint, and every live dot is in E, or known before its
//      event (PartitionContext::MayShow); but see FindUnrecordedDots.
//  N2. Replicas with equal E have equal rows, X and sums, byte for byte.
//  N3. Every event in E whose delta some owner may lack is in the log.
//  N4. A dot is minted once: counters only grow, also over failed turns.
//
// Sources: Gonçalves et al., "DottedDB" (2017) for the node clock and the log
// of dots; Almeida, Shoker, Baquero, arXiv:1603.01529 for deltas; why the
// applied events (E) and the known dots (X) must be two sets is told in
// docs/ARCHITECTURE.md, "Two sets".
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/context.h"
#include "crdt/delta.h"
#include "crdt/event_set.h"
#include "crdt/hlc.h"
#include "crdt/mutate.h"
#include "crdt/operation.h"
#include "crdt/session.h"
#include "replica/bucket_properties.h"
#include "replica/causality/session_token.h"
#include "replica/ids.h"
#include "replica/options.h"
#include "replica/partition/document_context.h"
#include "replica/partition/documents.h"
#include "replica/partition/journal.h"
#include "replica/partition/mutation.h"
#include "replica/partition/object_rows.h"
#include "replica/partition/partition_context.h"
#include "replica/partition/partition_log.h"
#include "replica/partition/partition_repair.h"
#include "replica/partition/partition_retire.h"
#include "replica/partition/partition_rows.h"
#include "replica/partition/partition_state.h"
#include "replica/partition/pieces.h"
#include "replica/partition/range_progress.h"
#include "replica/partition/range_question.h"
#include "replica/partition/session_shares.h"
#include "replica/partition/tenure.h"
#include "replica/protocol/range_message.h"
#include "replica/store/digest.h"
#include "replica/store/key_ranges.h"
#include "replica/store/read_ahead.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

enum class ApplyOutcome : uint8_t { kApplied, kDuplicate };

class Partition {
 public:
  // The references must outlive the partition. `actor` mints here.
  Partition(PartitionId id, uint32_t partitions, crdt::ActorId actor,
            const ShardOptions& options, RowStore& rows, Storage& storage,
            SupersededBytes& superseded_bytes);

  // From now on each delta is noted there. `journal` must outlive this.
  void WriteJournalTo(Journal& journal) { journal_ = &journal; }

  // Loads checkpoint, log, X and sums. Also after a failed turn: everything
  // but the mint counter goes back to what is on disk.
  absl::Status Load();
  // Committed or failed: no later Load() takes anything of this turn back.
  void OnTurnEnded() {
    entries_.own_from_before.reset();
    shares_.EndTurn();
    rows_.pieces().TrimCache();
  }

  // What it may be used for. All below that changes it, or reads rows, refuses
  // what this does not allow.
  const PartitionState& state() const { return state_; }
  // What it holds, and the digest of that.
  PartitionRows& rows() { return rows_; }
  const PartitionRows& rows() const { return rows_; }
  // What others bring, where logs do not reach or damage was found.
  PartitionRepair& repair() { return repair_; }
  const PartitionRepair& repair() const { return repair_; }
  // What it keeps for others, and what of it survives a power loss.
  const PartitionLog& log() const { return log_; }
  PartitionLog& log() { return log_; }

  // --- Changes; they become part of the turn ---

  // Joins a delta. `encoded` must be delta.Encode(). On an error nothing of it
  // is applied. Errors: InvalidArgument (it names a key of another partition),
  // DataLoss (damage here, or a dot with two meanings: the partition is then
  // quarantined).
  absl::StatusOr<ApplyOutcome> Apply(const crdt::Delta& delta,
                                     absl::string_view encoded);

  // Runs the operations as one atomic batch. `resume_after` continues a clear.
  // What they find expired they remove first: in the same delta, or of a large
  // object in others, which then are all that this call makes (`more`, and
  // nothing in `not_observed`). Unavailable: that expiry is not confirmed.
  absl::StatusOr<MutateOutcome> Mutate(
      absl::Span<const crdt::Operation> operations,
      const crdt::Path& resume_after,
      absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp,
      const ExpiryClock& clock = {}, AuthorId author = AuthorId::kTrusted);

  // The same under a client's operation id: applies the one delta that they
  // make everywhere, or finds it applied. `stamp` must return id.stamp. What
  // has expired is removed in a delta of this node's, before it.
  // Errors, beside those of BuildSessionDelta: InvalidArgument (the id was
  // used for another operation, as far back as the log goes);
  // ResourceExhausted (no room in E, or none for `author`); as `lost` says.
  absl::StatusOr<MutateOutcome> MutateOnce(
      absl::Span<const crdt::Operation> operations, const crdt::OperationId& id,
      absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp,
      const ExpiryClock& clock = {}, AuthorId author = AuthorId::kTrusted,
      LostEdits lost = LostEdits::kRefuse);

  // Takes away what is left in these rows of counters that were reset, as far
  // as nothing can be added to it any more, in one delta. Errors: as Apply.
  absl::StatusOr<Retired> Retire(absl::Span<const std::string> rows);
  // Where there may be such, and whose; the shard's to see to (retire.h).
  EntryNotes& entries() { return entries_; }

  // Requires: all events that they stand for are applied
  // (replica/causality/seal.h).
  void AddSeals(const crdt::EventSet& seals) {
    known_.AddSeals(seals);
    ++version_;  // peers are told
  }

  // Requires: the fold is known, E covers its events, and Checkpoint follows.
  void AdoptFold(const Fold& fold);

  // Writes what changed outside rows and log (X) into the turn; call once at
  // its end.
  void FlushTurn();
  // Writes context and sums into the turn.
  void Checkpoint();
  // Removes the log entries whose events are all in `stable`, at most `max` of
  // them, checkpointing in the same batch. Returns how many.
  absl::StatusOr<size_t> Truncate(const crdt::EventSet& stable, size_t max);

  // Gives up all that is held here, context and all; what was held must be at
  // the owners. Refuses everything until EmptySome has removed the last row.
  // Requires: not quarantined.
  void BeginEmptying();
  // Removes up to `max` rows and log entries, at least one at a time; returns
  // how many. DataLoss: a row that cannot be read. Requires: max > 0.
  absl::StatusOr<size_t> EmptySome(size_t max);
  // What the next call will read. Requires: it is being emptied.
  ReadAhead NextToEmpty(size_t max) const;

  // As it stands on disk, or will after the next turn that touches this.
  const std::optional<Tenure>& tenure() const { return tenure_; }
  bool tenure_unwritten() const { return tenure_changed_; }
  void SetTenure(const Tenure& tenure);
  void SetUnheard(bool unheard);
  void SetExpiryLost(bool lost) { state_.SetExpiryLost(lost); }
  void SetIndexLost(bool lost) { state_.SetIndexLost(lost); }

  // Whether the last Apply() left other entries beside its own in some leaf.
  bool has_kept_other_entries() const { return has_kept_other_entries_; }
  // A backup is being restored (cluster/restore_table.h).
  void SetRestoring(bool restoring) { restoring_ = restoring; }
  bool restoring() const { return restoring_; }
  // Whether its time may be from a backup whose later changes have not arrived.
  // Only those that running processes have set are certainly not.
  absl::StatusOr<bool> AwaitsRestore(const crdt::ObjectId& object,
                                     const ExpiryClock& clock);

  // The hash of rows and X, the same on all replicas with the same E; zero if
  // the rows are not those of E.
  Hash128 StateDigest() const;
  // Counts Load(): what was asked before it is void.
  uint64_t loads() const { return loads_; }
  // Counts the changes of E that were not by a delta.
  uint64_t leaps() const { return known_.leaps(); }

  // A reader came upon damage.
  void Note(const absl::Status& status) { state_.Note(status); }
  // --- Reads, as of this turn ---

  const FoldedContext& context() const { return known_.get(); }
  Coverage applied() const { return known_.applied(); }
  FoldTable& folds() const { return known_.folds(); }
  // By this process; counter 0 before the first.
  crdt::Dot last_minted() const { return {actor_, next_counter_ - 1}; }
  const crdt::EventSet& seals() const { return known_.seals(); }
  // What is lacking here of the events and seals in a session token.
  crdt::EventSet MissingOfSession(const crdt::EventSet& seen) const {
    return applied().Missing(MissingAt(context().compact(), seals(), seen));
  }
  // What is known here before its event (PartitionContext::Early).
  crdt::EventSet EarlyDots() const { return known_.Early(); }
  // Nothing was ever applied here, or all of it was given up.
  bool empty() const { return known_.empty(); }

  // Grows with every change of E or of what is durable.
  uint64_t version() const {
    return version_ + repair_.changes() + log_.durable_changes();
  }

  PartitionId id() const { return id_; }
  // Deltas of sessions that were refused here: their ids had been used for
  // another operation.
  uint64_t ids_reused() const { return ids_reused_; }

 private:
  // It builds and checks deltas as the mutations above do, but applies none.
  friend class BatchPlanner;
  friend class SchemaGuard;  // for DocumentAt

  // What has to happen to those objects of `operations` that have expired.
  struct Expired {
    std::vector<crdt::Operation> small;    // deletes, or removals of times
    std::optional<crdt::Operation> large;  // the first delete of a large one
    std::vector<crdt::ObjectId> ended;     // deleted or revived
  };
  // `first` is the first operation on an object that has expired.
  absl::StatusOr<IfExpired> Judge(const crdt::Operation& first,
                                  const ExpiryClock& clock);
  absl::StatusOr<Expired> ExpiredIn(
      absl::Span<const crdt::Operation> operations, const ExpiryClock& clock);
  // Settings of when objects expire that `operations` begin here, where neither
  // these say it nor does anything here, and their bucket does. `not_observed`
  // of the operations: those have begun nothing.
  absl::StatusOr<std::vector<crdt::Operation>> TimesByBucket(
      absl::Span<const crdt::Operation> operations,
      const std::vector<bool>& not_observed, const Expired& expired,
      const ExpiryClock& clock);
  // Does that in a delta of its own, and asks to be called again.
  absl::StatusOr<MutateOutcome> MutateFirst(
      absl::Span<const crdt::Operation> operations,
      absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp);
  // The same with a part of a large object that has expired. `gone` is its
  // delete, `after` where the part before ended.
  absl::StatusOr<MutateOutcome> RemovePart(
      const crdt::Operation& gone, const crdt::Path& after,
      absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp);
  // Of the persists among `operations` of a client.
  std::vector<crdt::Operation> NeversFor(
      absl::Span<const crdt::Operation> operations, const ExpiryClock& clock,
      AuthorId author) const;
  // Before this node applies a delta that it has built. `is_retry`: it has.
  absl::Status StampWrites(absl::Span<const crdt::Operation> operations,
                           crdt::Delta& delta, const ExpiryClock& clock,
                           bool is_retry = false);
  // Applies what `operations` have come to, if anything, as events of this
  // node, and says so in `outcome`.
  absl::StatusOr<MutateOutcome> ApplyMinted(
      absl::Span<const crdt::Operation> operations,
      std::optional<crdt::Delta> delta, MutateOutcome outcome,
      const ExpiryClock& clock = {}, AuthorId author = AuthorId::kTrusted);
  // Returns whether there is one.
  absl::StatusOr<bool> LoadCheckpoint();
  absl::Status LoadContext();
  absl::Status LoadTenure();
  void WriteTenure();
  absl::Status LoadSuspicion();
  absl::Status LoadLog();
  absl::Status ApplyLeaves(const crdt::Delta& delta, SumChanges& changes);
  absl::Status ApplyLeaf(const crdt::DotRun& events,
                         const crdt::DeltaLeaf& leaf, SumChanges& changes);
  bool IsOver(crdt::Dot entry) const;
  absl::Status DropPlanted(const crdt::Delta& delta, SumChanges& changes);
  absl::Status CheckLeafRoom(const crdt::Delta& delta);
  DocumentContext DocumentAt(absl::string_view row_key) const {
    return {context(), folds(), progress_, row_key};
  }
  // As in MutateOutcome::lost_entries.
  absl::StatusOr<std::vector<uint32_t>> FindLostEntries(
      const crdt::Delta& delta, LostEdits policy);
  absl::Status CheckContextRoom(AuthorId author, crdt::ActorId writer) const;
  absl::Status CheckTokenRoom(absl::Span<const crdt::Operation> operations,
                              const crdt::Delta& delta, AuthorId author);
  // A duplicate must be the delta that was applied, not another one under the
  // same dots.
  absl::Status CheckDuplicate(const crdt::DotRun& events,
                              absl::string_view encoded);
  // Two deltas under one dot: a session's are refused, anybody else's are
  // damage.
  absl::Status DotReuse(crdt::Dot dot, absl::string_view what);
  // Before a session's delta is applied at its coordinator.
  absl::Status CheckOnce(const crdt::Delta& delta);
  void AddToContext(const crdt::Delta& delta);
  // Everything in memory but the mint counter.
  void Forget();
  // Removes the first `max` keys there; which.
  absl::StatusOr<std::vector<std::string>> EmptyRange(Family family,
                                                      const KeyRange& range,
                                                      size_t max);

  const PartitionId id_;
  const uint32_t partitions_;
  const crdt::ActorId actor_;
  Storage& storage_;
  RowStore& store_;
  const ShardOptions& options_;

  uint64_t next_counter_ = 1;  // never set back: N4
  EntryNotes entries_;
  PartitionContext known_;
  PartitionLog log_;
  Journal* journal_ = nullptr;
  uint64_t version_ = 1;
  // Deltas of sessions that this turn applied: their log entries cannot be
  // read before its commit.
  std::map<crdt::DotRun, Hash128> once_in_turn_;
  uint64_t ids_reused_ = 0;
  SessionShares shares_;
  RangeProgress progress_;
  PartitionState state_;
  PartitionRows rows_;
  PartitionRepair repair_;
  uint64_t loads_ = 0;
  // How far EmptySome has come: to which of the places where there is
  // something, and there to which key.
  struct {
    size_t place = 0;
    std::string to;
  } emptied_;
  std::optional<Tenure> tenure_;
  bool tenure_changed_ = false;
  bool has_kept_other_entries_ = false;
  bool restoring_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_H_

#include "replica/partition/partition.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/limits.h"
#include "crdt/types/counter.h"
#include "crdt/types/register.h"
#include "replica/hash.h"
#include "replica/partition/documents.h"
#include "replica/partition/entry_rows.h"
#include "replica/partition/persisted.h"
#include "replica/partition/schema_guard.h"
#include "replica/partition/write_times.h"
#include "replica/store/keys.h"
#include "replica/store/log_entry.h"

namespace dovetail::replica {
namespace {

// What is known here of the dots of one row: more than E and X say where a sync
// by ranges has been (the cursor rule of range_sync.h).
struct Known {
  const FoldedContext& context;
  const std::string& key;
  FoldedContext::AtLeaf here;
  std::vector<crdt::Dot> repaired;  // by the cursor rule; sorted

  bool Contains(crdt::Dot dot) const {
    return here.Contains(dot) || std::ranges::binary_search(repaired, dot) ||
           (DOVETAIL_SIMULATED && IsSpoilt(dot));
  }

 private:
  // Planted bugs: what is superseded at one leaf counts at others.
  bool IsSpoilt(crdt::Dot dot) const {
    if (DOVETAIL_MUTANT("superseded: counts at every leaf")) {
      return context.superseded().dots().Contains(dot);
    }
    if (key.empty() ||
        !DOVETAIL_MUTANT("superseded: counts at every leaf of its object")) {
      return false;
    }
    const std::string object = MakeObjectKey(ParseRowKey(key)->object).prefix;
    return context.superseded()
        .Between(object, RangeEnd(object))
        .dots()
        .Contains(dot);
  }
};

crdt::JoinResult JoinLeaf(crdt::Leaf& mine, const Known& known,
                          const crdt::DeltaLeaf& leaf,
                          const crdt::DeltaLeafContext& theirs) {
  if (DOVETAIL_MUTANT("join: looks at the events alone")) {
    return crdt::Join(mine, known.context.compact().applied, leaf.store,
                      theirs);
  }
  if (DOVETAIL_MUTANT("ranges: no cursor rule for what comes late")) {
    return crdt::Join(mine, known.here, leaf.store, theirs);
  }
  return crdt::Join(mine, known, leaf.store, theirs);
}

// Others replace what is here, or extend the one entry of this process.
bool MayLeaveUnseen(const crdt::Operation& operation) {
  return operation.observed || operation.verb == crdt::Verb::kWriteBlind ||
         crdt::IsPatchOrEdit(operation.verb);
}

// Planted bugs in what a join has made of a leaf.
void SpoilJoin(const crdt::DeltaLeaf& theirs, crdt::Leaf& joined) {
  if (theirs.store.empty() &&
      DOVETAIL_MUTANT("apply: a removal takes what it had not seen")) {
    joined = crdt::Leaf();
  }
  const bool is_register =
      crdt::LeafTypeOf(theirs.object.type, theirs.path.bytes()) ==
      crdt::Type::kRegister;
  if (!is_register || theirs.store.empty() || joined.size() < 2) return;
  if (DOVETAIL_MUTANT("register: the last to arrive wins")) {
    joined = theirs.store;
  }
  if (DOVETAIL_MUTANT("register: losers are pruned")) {
    const crdt::Leaf all = joined;
    for (const auto& [dot, payload] : all.entries()) {
      if (&std::get<crdt::Stamped>(payload) != crdt::WinnerOf(all)) continue;
      joined = crdt::Leaf(dot, payload);
    }
  }
}

}  // namespace

Partition::Partition(PartitionId id, uint32_t partitions, crdt::ActorId actor,
                     const ShardOptions& options, RowStore& rows,
                     Storage& storage, SupersededBytes& superseded_bytes)
    : id_(id),
      partitions_(partitions),
      actor_(actor),
      storage_(storage),
      store_(rows),
      options_(options),
      known_(id, rows, superseded_bytes, state_),
      log_(id, known_, rows, storage, options.log_block_events),
      state_(id, progress_),
      rows_(id, partitions, options, rows, storage, state_, entries_),
      repair_({id, actor, next_counter_, store_, known_, log_, rows_, state_,
               progress_, entries_}) {}

absl::StatusOr<ApplyOutcome> Partition::Apply(const crdt::Delta& delta,
                                              absl::string_view encoded) {
  DOVETAIL_RETURN_IF_ERROR(state_.Allows(Use::kHold));
  has_kept_other_entries_ = false;
  DOVETAIL_ASSIGN_OR_RETURN(const bool overlaps,
                            applied().Intersects(delta.events));
  if (overlaps && applied().Covers(delta.events)) {
    DOVETAIL_RETURN_IF_ERROR(CheckDuplicate(delta.events, encoded));
    if (!DOVETAIL_MUTANT("apply: a duplicate is logged again")) {
      return ApplyOutcome::kDuplicate;
    }
  }
  const crdt::Dot first{delta.events.actor, delta.events.first};
  if (overlaps && !DOVETAIL_MUTANT("apply: a duplicate is logged again")) {
    return DotReuse(first, absl::StrCat("its ", delta.events.count,
                                        " events overlap another delta"));
  }
  if (delta.events.actor == actor_ && delta.events.last() >= next_counter_) {
    return absl::DataLossError(absl::StrCat(
        "events from ", crdt::ToString(first),
        " carry this process's actor id, but it did not create them"));
  }
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    if (!rows_.objects().IsInPartition(leaf.object)) {
      return absl::InvalidArgumentError(absl::StrCat(
          crdt::ToString(leaf.object), " is not in partition ", Index(id_)));
    }
  }

  SumChanges changes;
  store_.Mark();
  if (absl::Status status = ApplyLeaves(delta, changes); !status.ok()) {
    DOVETAIL_MARK("apply: damage here takes the delta back");
    store_.RollBack();
    rows_.RollBack();
    state_.Note(status);
    return status;
  }
  log_.Append(delta.events, changes, encoded);
  if (delta.events.actor != actor_ &&
      DOVETAIL_MUTANT("log: deltas of others are not kept")) {
    store_.DeleteOther(Family::kLog, LogKey(id_, first));
  }
  if (journal_ != nullptr) {
    journal_->Append(id_, delta, context().superseded(), !changes.empty());
  }
  AddToContext(delta);
  rows_.AddToSums(changes);
  if (crdt::KindOf(delta.events.actor) == crdt::ActorKind::kSession) {
    once_in_turn_[delta.events] = HashBytes(crdt::WithoutWriteTimes(encoded));
  }
  ++version_;
  return ApplyOutcome::kApplied;
}

absl::Status Partition::ApplyLeaves(const crdt::Delta& delta,
                                    SumChanges& changes) {
  const absl::Span<const crdt::DeltaLeaf> leaves = delta.leaves;
  for (size_t i = 0, next_object = 0; i < leaves.size(); ++i) {
    const crdt::DeltaLeaf& leaf = leaves[i];
    if (i >= next_object && leaf.written && !leaf.written->untimed) {
      next_object = i + CountLeavesOfObject(leaves.subspan(i));
      DOVETAIL_RETURN_IF_ERROR(ForgetReplacedWrites(
          rows_.objects(), delta.events, leaves.subspan(i, next_object - i)));
    }
    if (leaf.store.empty() && delta.events.actor != actor_ &&
        DOVETAIL_MUTANT("apply: another's removal changes nothing")) {
      continue;
    }
    DOVETAIL_RETURN_IF_ERROR(ApplyLeaf(delta.events, leaf, changes));
  }
  return DropPlanted(delta, changes);
}

absl::Status Partition::ApplyLeaf(const crdt::DotRun& events,
                                  const crdt::DeltaLeaf& leaf,
                                  SumChanges& changes) {
  const crdt::DeltaLeafContext their_context(events, leaf);
  std::string row_key;  // empty: nothing depends on it
  if (progress_.active || !context().superseded().empty()) {
    const ObjectKey key = rows_.KeyOf(leaf.object);
    row_key = key.LeafKey(leaf.path);
    if (progress_.active) {
      DOVETAIL_RETURN_IF_ERROR(
          repair_.Watch(leaf.object, leaf.path, crdt::ClientDotsOf(leaf)));
    }
  }
  bool wide = false;
  const auto scope = [&] {
    wide = true;
    return crdt::Scope::Of(events, leaf);
  };
  const auto join = [&](crdt::Leaf& mine) {
    if (crdt::IsDocument(leaf) && crdt::ReplacesAll(events, leaf, mine) &&
        !DOVETAIL_BUGGIFY("json: an overwrite is joined entry by entry"))
      mine = crdt::Leaf();
    crdt::JoinResult joined = crdt::JoinResult::kOk;
    if (row_key.empty() && folds().empty()) {  // nothing but E says anything
      joined = crdt::Join(mine, applied().compact(), leaf.store, their_context);
    } else {
      DOVETAIL_ASSIGN_OR_RETURN(
          FoldedContext::AtLeaf here,
          context().At(folds(), row_key, leaf.store, mine));
      Known known{context(), row_key, std::move(here), {}};
      if (progress_.active) {
        DOVETAIL_ASSIGN_OR_RETURN(
            known.repaired, progress_.Covered(folds(), row_key, leaf.store));
      }
      joined = JoinLeaf(mine, known, leaf, their_context);
    }
    if (DOVETAIL_SIMULATED) SpoilJoin(leaf, mine);
    if (joined != crdt::JoinResult::kOk) {
      return absl::DataLossError(absl::StrCat(
          "two replicas hold different values for the same dot at ",
          crdt::ToString(leaf.object)));
    }
    if (crdt::MayHaveTallies(leaf.object.type)) {
      rows_.NoteReset(leaf.object, leaf.path, crdt::ResetEntries(mine),
                      wide || rows_.objects().ShouldBeWide(mine));
    }
    if (crdt::IsDocument(leaf))
      DOVETAIL_RETURN_IF_ERROR(
          DocumentAt(row_key).Collect(mine, their_context));
    has_kept_other_entries_ |= mine.size() > leaf.store.size();
    return absl::OkStatus();
  };
  // It belongs to the values: these may have been removed here already.
  std::optional<crdt::WriteTime> written = leaf.written;
  if (written && !crdt::AddsValue(leaf)) written = WriteTimeBesideValues(leaf);
  return rows_.objects().Update(leaf.object, leaf.path, scope, join, changes,
                                written);
}

// A counter's entry may arrive before the event that began it: in a delta that
// extends or resets it. If that event turns out to have written elsewhere, the
// entry was made up by a token, and goes.
absl::Status Partition::DropPlanted(const crdt::Delta& delta,
                                    SumChanges& changes) {
  if (context().superseded().empty() ||
      DOVETAIL_MUTANT("superseded: what was planted stays")) {
    return absl::OkStatus();
  }
  std::set<crdt::ObjectId> awaiting;
  for (const auto& [dot, row_key] : context().superseded().Of(delta.events)) {
    DOVETAIL_ASSIGN_OR_RETURN(const ParsedRowKey row, ParseRowKey(row_key));
    if (row.object.type == crdt::Type::kJson && !row.path.IsExpiry()) {
      if (row.path == AwaitedParentsPath()) awaiting.insert(row.object);
      continue;
    }
    const auto written = std::find_if(
        delta.leaves.begin(), delta.leaves.end(), [&](const auto& leaf) {
          return leaf.object == row.object && leaf.path == row.path;
        });
    if (written != delta.leaves.end() && written->store.Contains(dot)) continue;
    if (progress_.active) {
      DOVETAIL_RETURN_IF_ERROR(repair_.Watch(row.object, row.path, {dot}));
    }
    DOVETAIL_RETURN_IF_ERROR(rows_.objects().UpdateExcerpt(
        row.object, row.path, {true, {{dot, dot}}},
        [&, planted = dot](crdt::Leaf& mine) {
          DOVETAIL_MARK_IF("token: an entry that it made up goes",
                           mine.Contains(planted));
          mine.Erase(planted);
          return absl::OkStatus();
        },
        changes));
  }
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    if (crdt::IsDocument(leaf)) awaiting.erase(leaf.object);
  }
  // Likewise the entries of a document whose parent was made up.
  for (const crdt::ObjectId& object : awaiting) {
    DOVETAIL_MARK("json: an awaited parent has written elsewhere");
    DOVETAIL_RETURN_IF_ERROR(
        ApplyLeaf(delta.events, {object, {}, {}, {}}, changes));
  }
  return absl::OkStatus();
}

void Partition::AddToContext(const crdt::Delta& delta) {
  known_.AddEvents(delta.events);
  if (DOVETAIL_MUTANT("events: one implies all before it")) {
    known_.AddEvents({delta.events.actor, 1, delta.events.last()});
  }
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    std::string row_key;  // made for what is not known yet, which is rare
    const auto know = [&](crdt::Dot dot) {
      if (applied().Covers(dot)) return;
      DOVETAIL_MARK("apply: a dot is known before its event");
      DOVETAIL_MARK_IF("token: it names an event that has not come here",
                       delta.events.actor == actor_);
      if (row_key.empty()) {
        row_key = rows_.KeyOf(leaf.object).LeafKey(leaf.path);
      }
      known_.Supersede(row_key, dot);
    };
    for (const crdt::Leaf::Entry& entry : leaf.store.entries()) {
      DOVETAIL_MARK_IF("counter: extended before its first event came",
                       !applied().Covers(entry.first));
      if (DOVETAIL_MUTANT("superseded: not what is extended")) break;
      if (!delta.events.Contains(entry.first)) know(entry.first);
    }
    for (const crdt::Dot dot : leaf.superseded) know(dot);
    if (crdt::IsDocument(leaf))
      repair_.AwaitParents(leaf.object, crdt::MissingParents(leaf.store));
  }
}

absl::Status Partition::CheckDuplicate(const crdt::DotRun& events,
                                       absl::string_view encoded) {
  DOVETAIL_MARK_IF("apply: a duplicate of what was truncated",
                   !log_.events().ContainsRun(events));
  if (!log_.events().ContainsRun(events)) return absl::OkStatus();
  encoded = crdt::WithoutWriteTimes(encoded);
  const crdt::Dot first{events.actor, events.first};
  if (const auto it = once_in_turn_.find(events); it != once_in_turn_.end()) {
    DOVETAIL_MARK("once: a retry within the turn");
    if (it->second == HashBytes(encoded)) return absl::OkStatus();
    return DotReuse(first, "it was received earlier with different content");
  }
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<std::string> value,
                            storage_.Get(Family::kLog, LogKey(id_, first)));
  DOVETAIL_MARK_IF("apply: a duplicate within one turn", !value);
  if (!value && crdt::KindOf(first.actor) == crdt::ActorKind::kSession) {
    return DotReuse(first, "it is part of another operation");
  }
  // Applied earlier in this very turn, and so not on disk yet.
  if (!value) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const LogEntry entry,
                            DecodeLogEntry(LogKey(id_, first), *value));
  if (crdt::WithoutWriteTimes(entry.delta) == encoded) return absl::OkStatus();
  return DotReuse(first, "its content differs from what was already applied");
}

absl::StatusOr<MutateOutcome> Partition::Mutate(
    absl::Span<const crdt::Operation> operations,
    const crdt::Path& resume_after,
    absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp,
    const ExpiryClock& clock, AuthorId author) {
  DOVETAIL_RETURN_IF_ERROR(state_.Allows(Use::kMint));
  if (DOVETAIL_BUGGIFY("mint: some dots are burnt")) next_counter_ += 3;
  MutateOutcome outcome;
  if (operations.size() > 1 && DOVETAIL_MUTANT("batch: split in two")) {
    DOVETAIL_ASSIGN_OR_RETURN(outcome,
                              Mutate(operations.first(1), resume_after, stamp));
    operations.remove_prefix(1);
  }
  const absl::StatusOr<Expired> found = ExpiredIn(
      resume_after.bytes().empty() ? operations : operations.first(0), clock);
  if (!found.ok()) return found.status();
  const Expired& expired = *found;
  if (expired.large) {
    return RemovePart(*expired.large, clock.expired_after, stamp);
  }
  if (clock.only_expired) operations = {};
  const auto is_over = [this](crdt::Dot entry) { return IsOver(entry); };
  crdt::DeltaBuilder builder(
      rows_.objects(), {actor_, next_counter_}, stamp,
      {DOVETAIL_MUTANT("counter: goes on with what it gave up")
           ? uint64_t{1}
           : entries_.own_from,
       is_over});
  builder.set_effort(crdt::Effort::kLimited);
  builder.set_batch(operations);
  builder.set_schemas(SchemasIn(clock.schemas.buckets));
  if (clock.times_ahead) builder.SetTimesAhead();
  for (const crdt::Operation& gone : expired.small) {
    DOVETAIL_RETURN_IF_ERROR(builder.Add(gone).status());
  }
  for (const crdt::Operation& operation : operations) {
    absl::StatusOr<crdt::MutationOutcome> added =
        builder.Add(operation, resume_after);
    if (!added.ok()) {
      state_.Note(added.status());
      return added.status();
    }
    outcome.not_observed.push_back(added->not_observed);
    if (added->more) {
      if (operations.size() > 1) {
        return absl::ResourceExhaustedError(
            absl::StrCat("a clear of more than ", crdt::kDotsPerClearDelta,
                         " elements cannot be part of an atomic batch "
                         "(kDotsPerClearDelta)"));
      }
      outcome.more = true;
      outcome.resume_after = added->resume_after;
    }
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      std::vector<crdt::Operation> times,
      TimesByBucket(operations, outcome.not_observed, expired, clock));
  if (std::ranges::any_of(operations, RemovesTimes)) {
    DOVETAIL_RETURN_IF_ERROR(IgnoreRemovalsOfNever(rows_.objects(), operations,
                                                   outcome.not_observed));
    for (crdt::Operation& never : NeversFor(operations, clock, author))
      times.push_back(std::move(never));
  }
  for (const crdt::Operation& time : times) {
    DOVETAIL_RETURN_IF_ERROR(builder.Add(time).status());
  }
  if (!builder.edits().empty()) outcome.first_edit = builder.edits().front();
  std::optional<crdt::Delta> delta = builder.Finish();
  if (delta && clock.buckets != nullptr)
    DOVETAIL_RETURN_IF_ERROR(CheckDocumentValues(*delta, *clock.buckets));
  return ApplyMinted(operations, std::move(delta), std::move(outcome), clock,
                     author);
}

absl::StatusOr<MutateOutcome> Partition::ApplyMinted(
    absl::Span<const crdt::Operation> operations,
    std::optional<crdt::Delta> delta, MutateOutcome outcome,
    const ExpiryClock& clock, AuthorId author) {
  DOVETAIL_RETURN_IF_ERROR(
      SchemaGuard(*this, clock.schemas, author).Check(operations, delta));
  if (!delta) return outcome;
  DOVETAIL_RETURN_IF_ERROR(StampWrites(operations, *delta, clock));
  std::string encoded = delta->Encode();
  if (encoded.size() > crdt::kDeltaBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the operation writes ", encoded.size(), " bytes; the limit is ",
        crdt::kDeltaBytesMax, " (kDeltaBytesMax)"));
  }
  if (std::ranges::any_of(operations, MayLeaveUnseen)) {
    DOVETAIL_RETURN_IF_ERROR(
        FindLostEntries(*delta, LostEdits::kRefuse).status());
    DOVETAIL_RETURN_IF_ERROR(CheckLeafRoom(*delta));
    DOVETAIL_RETURN_IF_ERROR(CheckTokenRoom(operations, *delta, author));
  }
  DOVETAIL_CHECK(delta->events.first == next_counter_);
  next_counter_ += delta->events.count;
  DOVETAIL_ASSIGN_OR_RETURN(const ApplyOutcome result, Apply(*delta, encoded));
  DOVETAIL_CHECK(result == ApplyOutcome::kApplied);
  outcome.minted = {delta->events, std::move(encoded)};
  return outcome;
}

void Partition::AdoptFold(const Fold& fold) {
  const size_t before = applied().compact().client_interval_count();
  known_.AdoptFold(fold);
  shares_.Scale(applied().compact().client_interval_count(), before);
  if (journal_ != nullptr) {
    journal_->Append(id_, {{fold.name.actor, fold.name.counter, 1}, {}}, {},
                     /*changed_rows=*/false);
  }
  ++version_;
}

Hash128 Partition::StateDigest() const {
  if (state_.quarantined() || state_.emptying() || !repair_.exact() ||
      !progress_.lost.empty()) {
    return {};
  }
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Fixed64(rows_.sums().total().sum.high);
  out.Fixed64(rows_.sums().total().sum.low);
  out.Fixed64(static_cast<uint64_t>(rows_.sums().total().count));
  known_.Early().AppendTo(out);
  return HashBytes(bytes);
}

}  // namespace dovetail::replica

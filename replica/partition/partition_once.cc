// Operations with a client's id: the delta is the client's, so to speak, and
// this replica only builds it, applies it, or finds that it has (crdt/session.h
// says why that is exactly once).
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/limits.h"
#include "crdt/siblings.h"
#include "replica/partition/partition.h"
#include "replica/partition/schema_guard.h"
#include "replica/partition/superseded_size.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

bool BeginsInterval(const Coverage& applied, const crdt::DotRun& events) {
  return !(events.first > 1 &&
           applied.Covers(crdt::Dot{events.actor, events.first - 1})) &&
         !applied.Covers(crdt::Dot{events.actor, events.first}) &&
         !applied.Covers(crdt::Dot{events.actor, events.last() + 1});
}

bool NamesDots(const crdt::Operation& operation) {
  return operation.observed || operation.verb == crdt::Verb::kEdit;
}

// Forged tokens can occupy the room for good. An honest token's events are
// usually on their way, and it needs no room once they have arrived.
absl::Status NoTokenRoom(absl::string_view message) {
  return WithRetryAfter(absl::UnavailableError(message),
                        absl::Milliseconds(100));
}

// An edge retries an unavailable write forever, but the events may be lost for
// good. A refused write is retried too, and the application can discard it.
absl::Status AsRefusal(const absl::Status& no_room) {
  if (!absl::IsUnavailable(no_room)) return no_room;
  return absl::ResourceExhaustedError(absl::StrCat(
      no_room.message(),
      ". If the cluster has lost those events, as after a restore, discard "
      "the write and make it again"));
}

// An increment of a text would be stored, but never shown.
absl::Status CheckIncrements(Partition& partition,
                             absl::Span<const crdt::Operation> operations,
                             const crdt::OperationId& id) {
  if (DOVETAIL_MUTANT("increment: one with an id is added to any text"))
    return absl::OkStatus();
  absl::Status status =
      crdt::CheckStringAdditions(partition.rows().objects(), operations, id);
  partition.Note(status);
  return status;
}

}  // namespace

absl::StatusOr<MutateOutcome> Partition::MutateOnce(
    absl::Span<const crdt::Operation> operations, const crdt::OperationId& id,
    absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp,
    const ExpiryClock& clock, AuthorId author, LostEdits lost) {
  DOVETAIL_RETURN_IF_ERROR(state_.Allows(Use::kHold));
  DOVETAIL_ASSIGN_OR_RETURN(
      crdt::SessionDelta built,
      DOVETAIL_MUTANT("once: context from the coordinator")
          ? crdt::BuildSessionDeltaOver(rows_.objects(), operations, id, stamp)
          : crdt::BuildSessionDelta(operations, id, stamp,
                                    crdt::Effort::kLimited));
  MutateOutcome outcome;
  outcome.not_observed = built.not_observed;
  if (!built.edits.empty()) outcome.first_edit = built.edits.front();
  DOVETAIL_MARK_IF("once: it changes nothing", !built.delta);
  if (!built.delta) return outcome;
  const crdt::DotRun& events = built.delta->events;
  std::string encoded = built.delta->Encode();
  if (encoded.size() > crdt::kDeltaBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the operation writes ", encoded.size(), " bytes; the limit is ",
        crdt::kDeltaBytesMax, " (kDeltaBytesMax)"));
  }
  // Caches the writer's folds, so that a transient error fails only this write.
  DOVETAIL_RETURN_IF_ERROR(folds().RunsAround(events).status());
  const bool begins = BeginsInterval(applied(), events);
  if (begins) DOVETAIL_RETURN_IF_ERROR(CheckContextRoom(author, events.actor));
  const bool is_retry = applied().Covers(events);
  if (is_retry) {
    DOVETAIL_MARK("once: a retry of what is applied here");
    if (DOVETAIL_MUTANT("once: a retry is applied anew")) {
      return Mutate(operations, crdt::Path(), stamp);
    }
    // The reply to the first attempt may have been lost.
    DOVETAIL_ASSIGN_OR_RETURN(
        outcome.lost_entries,
        FindLostEntries(*built.delta, LostEdits::kReport));
  } else {
    DOVETAIL_RETURN_IF_ERROR(CheckOnce(*built.delta));
    DOVETAIL_RETURN_IF_ERROR(
        SchemaGuard(*this, clock.schemas, author).Check(*built.delta));
    const absl::Status room = CheckTokenRoom(operations, *built.delta, author);
    DOVETAIL_RETURN_IF_ERROR(lost == LostEdits::kReport ? AsRefusal(room)
                                                        : room);
    // What is here is no business of the client's delta.
    DOVETAIL_ASSIGN_OR_RETURN(const Expired expired,
                              ExpiredIn(operations, clock));
    if (expired.large)
      return RemovePart(*expired.large, clock.expired_after, stamp);
    if (!expired.small.empty()) {
      DOVETAIL_MARK("once: what has expired goes first");
      return MutateFirst({&expired.small.front(), 1}, stamp);
    }
    DOVETAIL_RETURN_IF_ERROR(CheckIncrements(*this, operations, id));
    DOVETAIL_ASSIGN_OR_RETURN(outcome.lost_entries,
                              FindLostEntries(*built.delta, lost));
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::vector<crdt::Operation> times,
        TimesByBucket(operations, built.not_observed, expired, clock));
    if (!times.empty()) return MutateFirst(times, stamp);
  }
  DOVETAIL_RETURN_IF_ERROR(
      StampWrites(operations, *built.delta, clock, is_retry));
  encoded = built.delta->Encode();
  DOVETAIL_ASSIGN_OR_RETURN(const ApplyOutcome result,
                            Apply(*built.delta, encoded));
  if (begins) shares_.Count(author);
  outcome.duplicate = result == ApplyOutcome::kDuplicate;
  outcome.minted = {events, std::move(encoded)};
  return outcome;
}

absl::Status Partition::CheckOnce(const crdt::Delta& delta) {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    // What this node has not minted nobody can have read, and superseding it
    // beforehand would swallow the write that mints it.
    std::vector<crdt::Dot> named = leaf.superseded;
    if (crdt::IsDocument(leaf))
      std::ranges::copy(crdt::MissingParents(leaf.store), back_inserter(named));
    for (const crdt::Dot dot : named) {
      if (dot.actor != actor_ || dot.counter < next_counter_) continue;
      return absl::InvalidArgumentError(
          absl::StrCat("the token references ", crdt::ToString(dot),
                       ", an event that does not exist yet"));
    }
  }
  return CheckLeafRoom(delta);
}

absl::StatusOr<std::vector<uint32_t>> Partition::FindLostEntries(
    const crdt::Delta& delta, LostEdits policy) {
  std::vector<uint32_t> lost;
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    if (!crdt::IsDocument(leaf) || crdt::MissingParents(leaf.store).empty())
      continue;
    const absl::StatusOr<crdt::Leaf> held =
        rows_.objects().Get(leaf.object, leaf.path);
    state_.Note(held.status());
    DOVETAIL_RETURN_IF_ERROR(held.status());
    const std::string row_key = rows_.KeyOf(leaf.object).LeafKey(leaf.path);
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::vector<uint32_t> more,
        DocumentAt(row_key).FindLost(*held, delta.events, leaf));
    DOVETAIL_MARK_IF("json: an edit arrives after a removal", !more.empty());
    if (!more.empty() && policy == LostEdits::kRefuse)
      return crdt::LostEditError(leaf.object, *held);
    // If the target never arrives, the acknowledged edit would stay invisible.
    if (policy == LostEdits::kRefuse &&
        !crdt::HasTargets(*held, delta.events, leaf)) {
      return absl::UnavailableError(absl::StrCat(
          crdt::ToString(leaf.object),
          ": this node lacks the write that created the edited value; nothing "
          "was written. Try another node, or read the document again"));
    }
    lost.insert(lost.end(), more.begin(), more.end());
  }
  return lost;
}

// For a delta that may have been made without a look at what is here.
absl::Status Partition::CheckLeafRoom(const crdt::Delta& delta) {
  const bool of_session = delta.events.actor != actor_;
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    if (leaf.store.empty()) continue;
    const absl::StatusOr<crdt::Leaf> held =
        rows_.objects().Get(leaf.object, leaf.path);
    if (!held.ok()) {
      state_.Note(held.status());
      return held.status();
    }
    const crdt::Type type =
        crdt::LeafTypeOf(leaf.object.type, leaf.path.bytes());
    // As the mutators do, which see nothing of what is here for a session.
    if (of_session && crdt::AddsSibling(type, leaf)) {
      absl::Status room = crdt::CheckSiblings(type, *held, leaf.superseded);
      DOVETAIL_MARK_IF("once: too many concurrent values", !room.ok());
      DOVETAIL_RETURN_IF_ERROR(room);
    }
    // This very write splits a row that is full of counter entries.
    if (rows_.objects().ShouldBeWide(*held)) continue;
    DOVETAIL_RETURN_IF_ERROR(crdt::CheckLeafRoom(*held, leaf));
  }
  return absl::OkStatus();
}

// End users together get half of a limit, however many accounts they have.
static size_t RoomFor(AuthorId author, size_t limit, size_t used) {
  if (IsUser(author)) limit /= 2;
  return limit - std::min(limit, used);
}

// Each session, and each gap in its numbers, stays in E until it is folded, and
// owners that cannot tell each other their E are never repaired again.
absl::Status Partition::CheckContextRoom(AuthorId author,
                                         crdt::ActorId writer) const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto folded,
                            folds().RunsAround({writer, 1, UINT64_MAX}));
  if (folded.size() >= kWriterRunsMax && author != AuthorId::kTrusted) {
    return absl::ResourceExhaustedError(
        absl::StrCat("this session has left ", folded.size(),
                     " gaps in its sequence numbers; the limit is ",
                     kWriterRunsMax, " (kWriterRunsMax). Start a new session"));
  }
  constexpr absl::string_view kIntervals =
      " exactly-once sessions, edge starts and sequence gaps";
  const size_t held = applied().compact().client_interval_count();
  if (held >= options_.session_intervals_max) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "partition ", Index(id_), " tracks ", held, kIntervals,
        "; the limit is ", options_.session_intervals_max,
        " (session_intervals_max). Writes without an id still work. Room is "
        "freed once the owners are up"));
  }
  const size_t left = RoomFor(author, options_.session_intervals_max, held);
  const size_t taken = shares_.TakenBy(author);
  if (taken * kSessionShare < left ||
      DOVETAIL_MUTANT("authors: one may take all room")) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(
      absl::StrCat("this identity has added ", taken, kIntervals,
                   " to partition ", Index(id_), "; the limit is 1/",
                   kSessionShare, " of the remaining capacity of ", left,
                   " (kSessionShare). Reuse one session for many writes; "
                   "writes without an id still work"));
}

// What a client names in tokens is remembered until it has happened. Whoever
// names what never does would fill this replica, so there is an end to it; what
// is here already can be removed all the same.
absl::Status Partition::CheckTokenRoom(
    absl::Span<const crdt::Operation> operations, const crdt::Delta& delta,
    AuthorId author) {
  if (std::ranges::none_of(operations, NamesDots) ||
      DOVETAIL_MUTANT("token: may name any number of events to come")) {
    return absl::OkStatus();
  }
  const crdt::Superseded& superseded = context().superseded();
  bool names_fold = false;
  SupersededSize after{superseded.size(), superseded.leaf_bytes(),
                       known_.bytes_in_shard()};
  std::vector<TokenShares::Pair> added;
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    std::string row_key;
    const auto count = [&](crdt::Dot dot) {
      names_fold = names_fold || IsFold(dot);
      if (applied().Covers(dot) || delta.events.Contains(dot)) return;
      if (row_key.empty()) {
        row_key = rows_.KeyOf(leaf.object).LeafKey(leaf.path);
      }
      if (superseded.Contains(row_key, dot)) return;
      after.AddDot(row_key.size());
      if (after.key_bytes <= options_.superseded_bytes_max)
        added.push_back({dot, row_key});
    };
    for (const auto& [dot, payload] : leaf.store.entries()) count(dot);
    for (const crdt::Dot dot : leaf.superseded) count(dot);
    if (!crdt::IsDocument(leaf)) continue;
    row_key = rows_.KeyOf(leaf.object).LeafKey(AwaitedParentsPath());
    for (const crdt::Dot dot : crdt::MissingParents(leaf.store)) count(dot);
  }
  if (names_fold)
    return absl::InvalidArgumentError(
        "the token references an event that cannot exist");
  const size_t more = after.dots - superseded.size();
  if (more == 0) return absl::OkStatus();
  if (after.Fits(options_)) {
    const TokenShares::Room left{
        {RoomFor(author, options_.superseded_dots_max, superseded.size()),
         RoomFor(author, options_.superseded_bytes_max,
                 superseded.leaf_bytes())},
        RoomFor(author, options_.superseded_shard_bytes_max,
                known_.bytes_in_shard())};
    if (known_.token_shares().TryCharge(author, id_, added, left))
      return absl::OkStatus();
    return NoTokenRoom(
        absl::StrCat("the token references ", more,
                     " events that have not reached this node yet, which "
                     "exceeds this identity's share of superseded_dots_max. "
                     "Try another node, or try again later"));
  }
  DOVETAIL_MARK("token: no room for events that have not come here");
  return NoTokenRoom(absl::StrCat(
      "the token references ", more,
      " events that have not reached this node yet, and the node is already "
      "waiting for ",
      superseded.size(), " events of this partition; the limit is ",
      options_.superseded_dots_max,
      " (superseded_dots_max), or less if keys are long. Try another node, or "
      "try again later"));
}

absl::Status Partition::DotReuse(crdt::Dot dot, absl::string_view what) {
  if (crdt::KindOf(dot.actor) != crdt::ActorKind::kSession) {
    return absl::DataLossError(absl::StrCat("event ", crdt::ToString(dot), ": ",
                                            what, ": a dot was reused"));
  }
  DOVETAIL_MARK("once: an id used for two operations");
  ++ids_reused_;
  return absl::InvalidArgumentError(
      absl::StrCat("operation id ", crdt::ToString(dot),
                   " was used for another operation: ", what));
}

}  // namespace dovetail::replica

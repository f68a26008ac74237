#include "replica/conditions/batch_planner.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/condition.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/wide_leaf.h"
#include "replica/commands/intent.h"
#include "replica/conditions/member_guard.h"
#include "replica/partition/documents.h"
#include "replica/partition/schema_guard.h"
#include "replica/partition/write_times.h"
#include "replica/requests/offline_write.h"

namespace dovetail::replica {
namespace {

// The head of a wide counter hides the entries of sessions, so each addition
// would begin another. This shows `actor`'s in place of the total, where the
// batch only adds or sets a TTL.
class OwnEntryView final : public crdt::StateView {
 public:
  OwnEntryView(ObjectRows& rows, crdt::ActorId actor,
               absl::Span<const crdt::Operation> operations)
      : rows_(rows), actor_(actor), operations_(operations) {}

  absl::StatusOr<crdt::Leaf> Get(const crdt::ObjectId& object,
                                 const crdt::Path& path) override {
    const auto only_adds = [&](const crdt::Operation& one) {
      return one.object != object || one.verb == crdt::Verb::kAdd ||
             crdt::IsCondition(one.verb) || crdt::SetsExpiry(one.verb);
    };
    absl::StatusOr<crdt::Leaf> leaf = rows_.Get(object, path);
    if (!leaf.ok() || crdt::TotalOf(*leaf) == nullptr ||
        !std::ranges::all_of(operations_, only_adds))
      return leaf;
    return rows_.GetExcerpt(object, path, {true, {crdt::DotsOf(actor_)}});
  }
  absl::Status Scan(const crdt::ObjectId& object, const crdt::Path& prefix,
                    const crdt::Path& after, crdt::LeafVisitor visit) override {
    return rows_.Scan(object, prefix, after, visit);
  }
  absl::Status ScanEntries(const crdt::ObjectId& object, const crdt::Path& path,
                           const crdt::DotSpan& span,
                           EntryVisitor visit) override {
    return rows_.ScanEntries(object, path, span, visit);
  }
  absl::StatusOr<std::optional<uint64_t>> CountVisible(
      const crdt::ObjectId& object) override {
    return rows_.CountVisible(object);
  }

 private:
  ObjectRows& rows_;
  const crdt::ActorId actor_;
  const absl::Span<const crdt::Operation> operations_;
};

void NoteExtendedEntries(const crdt::Delta& delta,
                         std::set<crdt::Dot>& entries) {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    for (const auto& [dot, payload] : leaf.store.entries()) {
      if (dot.actor == delta.events.actor && !delta.events.Contains(dot))
        entries.insert(dot);
    }
  }
}

MutateOutcome OutcomeOf(const crdt::SessionDelta& built) {
  MutateOutcome outcome;
  outcome.not_observed = built.not_observed;
  if (!built.edits.empty()) outcome.first_edit = built.edits.front();
  if (built.delta)
    outcome.minted = {built.delta->events, built.delta->Encode()};
  return outcome;
}

}  // namespace

class BatchPlanner::PlannedCorrections final : public Corrections {
 public:
  PlannedCorrections(BatchPlanner& planner, const WriteRequest& write)
      : planner_(planner), write_(write) {}

 private:
  absl::Status ApplyAs(AuthorId author,
                       absl::Span<const crdt::Operation> operations) override {
    Partition& partition = planner_.partition_;
    if (author != AuthorId::kTrusted)
      DOVETAIL_RETURN_IF_ERROR(planner_.CheckTokens(write_, operations));
    DOVETAIL_ASSIGN_OR_RETURN(crdt::SessionDelta built,
                              planner_.Build(operations, /*times_ahead=*/true));
    const SchemaContext schemas{planner_.clock_.buckets, write_.subject,
                                write_.search, /*spares=*/true};
    DOVETAIL_RETURN_IF_ERROR(
        SchemaGuard(partition, schemas, author).Check(operations, built.delta));
    if (!built.delta) return absl::OkStatus();
    DOVETAIL_RETURN_IF_ERROR(
        partition.StampWrites(operations, *built.delta, {.times_ahead = true}));
    DOVETAIL_RETURN_IF_ERROR(
        partition.CheckTokenRoom(operations, *built.delta, author));
    return planner_.Add(*built.delta, built.delta->Encode());
  }

  // The planner has done that before it checked the guards.
  absl::StatusOr<std::optional<MutateOutcome>> RemoveExpired(
      absl::Span<const crdt::Operation> /*operations*/,
      ExpiryClock /*clock*/) override {
    return std::nullopt;
  }

  BatchPlanner& planner_;
  const WriteRequest& write_;
};

BatchPlanner::BatchPlanner(Partition& partition, crdt::Dot& next_event,
                           ExpiryClock clock, Stamp stamp)
    : partition_(partition),
      next_event_(next_event),
      clock_(std::move(clock)),
      stamp_(stamp) {
  partition_.store_.Mark();
}

BatchPlanner::~BatchPlanner() {
  partition_.store_.RollBack();
  partition_.rows_.RollBack();
}

absl::StatusOr<std::optional<MutateOutcome>> BatchPlanner::Plan(
    const WriteRequest& write) {
  if (is_closed_) return std::nullopt;
  clock_.Adopt(write.expiry);
  absl::StatusOr<std::optional<MutateOutcome>> outcome = TryPlan(write);
  partition_.Note(outcome.status());
  is_closed_ |= outcome.ok() && !*outcome;
  return outcome;
}

absl::StatusOr<std::optional<MutateOutcome>> BatchPlanner::TryPlan(
    const WriteRequest& write) {
  crdt::SessionDelta built;
  if (write.id) {
    const auto its_stamp = [&](crdt::Timestamp) { return write.id->stamp; };
    DOVETAIL_ASSIGN_OR_RETURN(
        built, crdt::BuildSessionDelta(write.operations, *write.id, its_stamp,
                                       crdt::Effort::kLimited));
  }
  if (built.delta) {
    const crdt::DotRun& events = built.delta->events;
    if (events_.IntersectsRun(events)) return std::nullopt;
    DOVETAIL_ASSIGN_OR_RETURN(const bool is_retry,
                              partition_.applied().Intersects(events));
    if (is_retry && !DOVETAIL_MUTANT("conditions: a retry is checked again")) {
      const absl::Status guarded =
          CheckGuards(partition_.rows().objects(), write, clock_.now_ms);
      if (guarded.ok())
        return write.offline ? PlanUpload(write, built) : Repeat(built);
      if (!absl::IsPermissionDenied(guarded) ||
          !partition_.applied().Covers(events))
        return guarded;
      // Its author has left since, and may have changed its content. So it is
      // confirmed, but not sent to the other replicas again.
      built.delta.reset();
      return OutcomeOf(built);
    }
  }
  DOVETAIL_ASSIGN_OR_RETURN(const bool removed,
                            RemoveExpired(write.operations));
  if (!removed) return std::nullopt;
  DOVETAIL_RETURN_IF_ERROR(
      CheckGuards(partition_.rows().objects(), write, clock_.now_ms));
  DOVETAIL_RETURN_IF_ERROR(CheckTokens(write, write.operations));
  if (write.offline) {
    if (built.delta && IsFullFor(built.delta->Encode())) return std::nullopt;
    return PlanUpload(write, built);
  }
  DOVETAIL_RETURN_IF_ERROR(crdt::CheckConditions(
      partition_.rows().objects(), write.operations, clock_.now_ms));
  if (!write.id) {
    std::vector<crdt::Operation> operations = write.operations;
    DOVETAIL_RETURN_IF_ERROR(
        CoverObservedWrites(partition_.rows().objects(), operations));
    for (crdt::Operation& never :
         partition_.NeversFor(write.operations, clock_, write.author))
      operations.push_back(std::move(never));
    DOVETAIL_ASSIGN_OR_RETURN(built, Build(operations));
    built.not_observed.resize(write.operations.size());
  }
  if (!built.delta) return OutcomeOf(built);
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<crdt::Operation> times,
      partition_.TimesByBucket(write.operations, built.not_observed, {},
                               clock_));
  clock_.timed.clear();
  for (const crdt::Operation& time : times) clock_.timed.push_back(time.object);
  DOVETAIL_RETURN_IF_ERROR(
      partition_.StampWrites(write.operations, *built.delta, clock_));
  MutateOutcome outcome = OutcomeOf(built);
  const std::string& encoded = outcome.minted->delta;
  if (IsFullFor(encoded)) return std::nullopt;
  DOVETAIL_RETURN_IF_ERROR(CheckRoom(write, *built.delta));
  const size_t before = deltas_.size();
  const absl::Status added = AddWithDefaultTtls(*built.delta, encoded, times);
  if (added.ok()) return outcome;
  deltas_.resize(before);
  is_closed_ = true;  // the rows may show a part of it
  return added;
}

absl::Status BatchPlanner::CheckTokens(
    const WriteRequest& write,
    absl::Span<const crdt::Operation> operations) const {
  return CheckGuardedTokens(write, operations, [this](crdt::Dot dot) {
    return events_.Contains(dot) || partition_.applied().Covers(dot);
  });
}

bool BatchPlanner::IsFullFor(const std::string& encoded) const {
  // Its default TTLs take at most as much again.
  return bytes_ > 0 && bytes_ + 2 * encoded.size() > kIntentDeltaBytesMax;
}

absl::StatusOr<MutateOutcome> BatchPlanner::PlanUpload(
    const WriteRequest& write, const crdt::SessionDelta& built) {
  OfflineInfo info = *write.offline;
  std::erase_if(info.predecessors,
                [this](crdt::Dot dot) { return events_.Contains(dot); });
  const Upload upload{write.operations, *write.id, info, false, write.author};
  PlannedCorrections corrections(*this, write);
  const size_t before = deltas_.size();
  absl::StatusOr<MutateOutcome> outcome =
      OfflineWrite(partition_, clock_, upload, corrections)
          .Run([&](const ExpiryClock& clock) {
            return AddUpload(write, built, clock);
          });
  if (!outcome.ok() && deltas_.size() > before) {
    deltas_.resize(before);
    is_closed_ = true;  // the rows show a part of it
  }
  return outcome;
}

absl::StatusOr<MutateOutcome> BatchPlanner::AddUpload(
    const WriteRequest& write, crdt::SessionDelta built,
    const ExpiryClock& clock) {
  if (!built.delta) return OutcomeOf(built);
  DOVETAIL_ASSIGN_OR_RETURN(
      std::vector<uint32_t> lost,
      partition_.FindLostEntries(*built.delta, LostEdits::kReport));
  DOVETAIL_ASSIGN_OR_RETURN(
      const bool is_retry,
      partition_.applied().Intersects(built.delta->events));
  MutateOutcome outcome;
  if (is_retry) {
    DOVETAIL_ASSIGN_OR_RETURN(outcome, Repeat(built));
  } else {
    DOVETAIL_RETURN_IF_ERROR(CheckRoom(write, *built.delta));
    DOVETAIL_RETURN_IF_ERROR(
        partition_.StampWrites(write.operations, *built.delta, clock));
    outcome = OutcomeOf(built);
    DOVETAIL_RETURN_IF_ERROR(Add(*built.delta, outcome.minted->delta));
  }
  outcome.lost_entries = std::move(lost);
  return outcome;
}

absl::StatusOr<MutateOutcome> BatchPlanner::Repeat(crdt::SessionDelta& built) {
  DOVETAIL_MARK("conditions: a retry of what is applied");
  DOVETAIL_RETURN_IF_ERROR(
      partition_.StampWrites({}, *built.delta, clock_, /*is_retry=*/true));
  MutateOutcome outcome = OutcomeOf(built);
  const crdt::DotRun& events = built.delta->events;
  if (!partition_.applied().Covers(events)) {
    return partition_.DotReuse({events.actor, events.first},
                               "its events overlap another delta");
  }
  DOVETAIL_RETURN_IF_ERROR(
      partition_.CheckDuplicate(events, outcome.minted->delta));
  outcome.duplicate = true;
  return outcome;
}

// Also for conditions, so that a successor with a slower clock agrees.
absl::StatusOr<bool> BatchPlanner::RemoveExpired(
    absl::Span<const crdt::Operation> operations) {
  while (true) {
    DOVETAIL_ASSIGN_OR_RETURN(Partition::Expired expired,
                              partition_.ExpiredIn(operations, clock_));
    if (expired.small.empty() && !expired.large) return true;
    if (expired.small.empty()) expired.small = {*std::move(expired.large)};
    crdt::DeltaBuilder builder(partition_.rows().objects(), next_event_,
                               stamp_);
    for (const crdt::Operation& gone : expired.small)
      DOVETAIL_RETURN_IF_ERROR(builder.Add(gone).status());
    const std::optional<crdt::Delta> delta = builder.Finish();
    if (!delta) return true;
    std::string encoded = delta->Encode();
    if (bytes_ > 0 && bytes_ + encoded.size() > kIntentDeltaBytesMax)
      return false;
    DOVETAIL_RETURN_IF_ERROR(Add(*delta, std::move(encoded)));
  }
}

absl::StatusOr<crdt::SessionDelta> BatchPlanner::Build(
    absl::Span<const crdt::Operation> operations, bool times_ahead) {
  OwnEntryView state(partition_.rows().objects(), next_event_.actor,
                     operations);
  crdt::DeltaBuilder builder(state, next_event_, stamp_);
  builder.set_effort(crdt::Effort::kLimited);
  builder.set_batch(operations);
  builder.set_schemas(SchemasIn(clock_.buckets));
  if (times_ahead) builder.SetTimesAhead();
  crdt::SessionDelta built;
  for (const crdt::Operation& operation : operations) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::MutationOutcome added,
                              builder.Add(operation));
    if (added.more) {
      return absl::ResourceExhaustedError(
          absl::StrCat("a clear of more than ", crdt::kDotsPerClearDelta,
                       " elements cannot be atomic (kDotsPerClearDelta)"));
    }
    built.not_observed.push_back(added.not_observed);
  }
  built.edits = builder.edits();
  built.delta = builder.Finish();
  return built;
}

absl::Status BatchPlanner::CheckRoom(const WriteRequest& write,
                                     const crdt::Delta& delta) {
  const crdt::DotRun& events = delta.events;
  const bool begins_interval =
      write.id && (events.first == 1 || !partition_.applied().Covers(crdt::Dot{
                                            events.actor, events.first - 1}));
  if (begins_interval)
    DOVETAIL_RETURN_IF_ERROR(
        partition_.CheckContextRoom(write.author, events.actor));
  DOVETAIL_RETURN_IF_ERROR(CheckDocumentValues(delta, *clock_.buckets));
  DOVETAIL_RETURN_IF_ERROR(partition_.CheckOnce(delta));
  const SchemaContext schemas{clock_.buckets, write.subject, write.search};
  DOVETAIL_RETURN_IF_ERROR(
      SchemaGuard(partition_, schemas, write.author).Check(delta));
  if (write.id) {
    DOVETAIL_RETURN_IF_ERROR(crdt::CheckStringAdditions(
        partition_.rows().objects(), write.operations, *write.id));
  }
  if (!write.offline) {
    DOVETAIL_RETURN_IF_ERROR(
        partition_.FindLostEntries(delta, LostEdits::kRefuse).status());
  }
  DOVETAIL_RETURN_IF_ERROR(
      partition_.CheckTokenRoom(write.operations, delta, write.author));
  if (begins_interval) partition_.shares_.Count(write.author);
  return absl::OkStatus();
}

absl::Status BatchPlanner::AddWithDefaultTtls(
    const crdt::Delta& delta, std::string encoded,
    absl::Span<const crdt::Operation> times) {
  DOVETAIL_RETURN_IF_ERROR(Add(delta, std::move(encoded)));
  DOVETAIL_ASSIGN_OR_RETURN(crdt::SessionDelta ttls, Build(times));
  if (!ttls.delta) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(partition_.StampWrites(times, *ttls.delta, clock_));
  return Add(*ttls.delta, ttls.delta->Encode());
}

absl::Status BatchPlanner::Add(const crdt::Delta& delta, std::string encoded) {
  constexpr size_t kLengthBytes = 3;
  if (bytes_ + kLengthBytes + encoded.size() > kIntentDeltaBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the conditional batch writes ", encoded.size(),
                     " bytes; the limit is ", kIntentDeltaBytesMax,
                     " (kIntentDeltaBytesMax)"));
  }
  SumChanges unused;
  if (!DOVETAIL_MUTANT(
          "conditions: batches of one intent do not see each other") ||
      std::ranges::all_of(delta.leaves,
                          [](const auto& it) { return it.store.empty(); })) {
    const absl::Status joined = partition_.ApplyLeaves(delta, unused);
    is_closed_ |= !joined.ok();
    DOVETAIL_RETURN_IF_ERROR(joined);
  }
  if (delta.events.actor == next_event_.actor) {
    next_event_.counter += delta.events.count;
    NoteExtendedEntries(delta, partition_.entries().proposed);
  }
  events_.InsertRun(delta.events);
  bytes_ += kLengthBytes + encoded.size();
  deltas_.push_back(std::move(encoded));
  return absl::OkStatus();
}

}  // namespace dovetail::replica

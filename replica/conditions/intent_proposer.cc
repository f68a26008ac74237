#include "replica/conditions/intent_proposer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "crdt/last_word.h"
#include "replica/causality/fold.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/shard/request_owner.h"

namespace dovetail::replica {
namespace {

constexpr size_t kBatchesPerIntentMax = 256;
constexpr absl::Duration kWayBackMax = absl::Milliseconds(500);

size_t EncodedBytesOf(const crdt::EventSet& events) {
  std::string bytes;
  crdt::Writer out(&bytes);
  events.AppendTo(out);
  return bytes.size();
}

// The low bits of a ballot's sequence count the intents since its `verify`.
constexpr uint64_t kSinceVerify = UINT32_MAX;

// The events of an intent that was given up must never be used again, so each
// `verify` has its own.
crdt::ActorId WriterOf(PartitionId partition, IntentBallot ballot) {
  ballot.sequence &= ~kSinceVerify;
  return crdt::MakeActorId(
      crdt::ActorKind::kSession,
      HashBytes(absl::StrCat(Index(partition), Intent{ballot}.Encode())).low);
}

}  // namespace

HeldBatch::HeldBatch(ClientRequest its_request, absl::Duration now)
    : request(std::move(its_request)), came(now) {
  const absl::Duration timeout = request.options.timeout;
  gives_up_at = now + timeout - std::min(timeout / 5, kWayBackMax);
}

ClientRequest HeldBatch::Release(absl::Duration now) {
  absl::Duration& timeout = request.options.timeout;
  timeout = std::max(timeout - (now - came), absl::Milliseconds(1));
  return std::move(request);
}

IntentProposer::IntentProposer(const Setup& setup, PartitionId partition)
    : setup_(setup),
      core_(setup.core),
      partition_(partition),
      record_(IntentObjectOf(partition, core_.placement.partitions())) {}

absl::StatusOr<bool> IntentProposer::IsUnfinished() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<StoredIntent> stored,
                            ReadIntents(partition().rows().objects(), record_));
  return stored.size() > 1 || IsProposerGone(stored) ||
         (!stored.empty() && !stored.back().intent.deltas.empty());
}

bool IntentProposer::IsProposerGone(
    const std::vector<StoredIntent>& stored) const {
  if (stored.empty() ||
      DOVETAIL_MUTANT("conditions: a lost proposer is not outbid"))
    return false;
  const Term& term = stored.back().intent.ballot.term;
  const auto peer = core_.peers.linked().find(term.node);
  return term.process != core_.identity.actor &&
         (peer == core_.peers.linked().end() || peer->second != term.process);
}

absl::StatusOr<std::set<crdt::ObjectId>> IntentProposer::FindPendingObjects() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<StoredIntent> stored,
                            ReadIntents(partition().rows().objects(), record_));
  if (IsProposerGone(stored))
    return absl::UnavailableError("the last leaseholder is not outbid yet");
  return PendingObjects(stored, partition().applied());
}

std::deque<HeldBatch> IntentProposer::Advance() {
  if (step_ != Step::kNone) {
    const Homes::Confirmed confirmed =
        setup_.homes.Judge(partition_, mark_, /*strict=*/true);
    if (confirmed == Homes::Confirmed::kYes ||
        (step_ == Step::kPropose &&
         DOVETAIL_MUTANT("conditions: an intent needs no majority"))) {
      if (const absl::Status next = OnConfirmed(); !next.ok())
        Abort(next, /*in_doubt=*/true);
    } else if (confirmed == Homes::Confirmed::kNever ||
               core_.steady >= deadline_) {
      Abort(Unconfirmed(), /*in_doubt=*/true);
    }
  }
  if (step_ != Step::kNone ||
      (queue_.empty() && !wants_tidy_ && !HasCommands()))
    return {};
  if (!setup_.homes.Serves(partition_, /*strict=*/true)) {
    wants_tidy_ = false;
    setup_.commands.ResumeWaiting(partition_);
    return std::exchange(queue_, {});
  }
  if (const absl::Status begun = Begin(); !begun.ok()) {
    setup_.commands.FailWaiting(partition_, begun);
    Abort(begun, /*in_doubt=*/false);
    for (const HeldBatch& batch : std::exchange(queue_, {}))
      core_.Reply(batch.request.id, begun);
  }
  return {};
}

absl::Status IntentProposer::Begin() {
  const auto stored = ReadIntents(partition().rows().objects(), record_);
  partition().Note(stored.status());
  DOVETAIL_RETURN_IF_ERROR(stored.status());
  crdt::EventSet events = partition().applied().compact().Minus(confirmed_);
  events.Subtract(FoldsIn(events));  // of events that two owners have
  const auto is_newer = [this](const StoredIntent& it) {
    return ballot_ < it.intent.ballot &&
           std::ranges::count(found_, it.dot) == 0;
  };
  if (ballot_.term != setup_.homes.TermOf(partition_) ||
      std::ranges::any_of(*stored, is_newer) ||
      EncodedBytesOf(events) > kIntentEventBytesMax)
    return Verify(*stored);
  // It outbids for good what a predecessor has left unconfirmed, and tells the
  // owners who may hold such an intent from now on.
  const bool needs_first_intent =
      HasCommands() && !setup_.commands.queues().IsRecovered(partition_);
  PlanQueued();
  if (std::exchange(wants_tidy_, false) || needs_first_intent ||
      (!deltas_.empty() && !planned_.empty()))
    return Propose(std::move(events));
  // The deltas of commands are as durable as their database asks for.
  if (!deltas_.empty()) return Propose(std::move(events), Durability::kWal);
  setup_.commands.ResumeWaiting(partition_);
  if (!planned_.empty()) Await(Step::kPropose, {});
  return absl::OkStatus();
}

absl::Status IntentProposer::Verify(const std::vector<StoredIntent>& stored) {
  ballot_ = {core_.placement.epoch(), setup_.homes.TermOf(partition_),
             (ballot_.sequence | kSinceVerify) + 1};
  next_event_ = {WriterOf(partition_, ballot_), 1};
  found_.clear();
  for (const auto& [dot, intent] : stored) {
    found_.push_back(dot);
    if (!DOVETAIL_MUTANT("conditions: every intent is completed"))
      deltas_.clear();
    const bool has_events = partition().applied().Covers(intent.events);
    DOVETAIL_MARK_IF("conditions: an intent lacks its events", !has_events);
    if (has_events ||
        DOVETAIL_MUTANT("conditions: the events of an intent are ignored"))
      deltas_.insert(deltas_.end(), intent.deltas.begin(), intent.deltas.end());
  }
  if (DOVETAIL_MUTANT("conditions: a successor ignores the intent"))
    deltas_.clear();
  DOVETAIL_MARK_IF("conditions: a successor completes an intent",
                   !deltas_.empty());
  DOVETAIL_RETURN_IF_ERROR(AddLastWords(stored));
  Await(Step::kVerify, {});
  return absl::OkStatus();
}

// Once the next intent is confirmed, no further delta of theirs can be.
absl::Status IntentProposer::AddLastWords(
    const std::vector<StoredIntent>& stored) {
  crdt::EventSet completed;
  for (const std::string& encoded : deltas_) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta,
                              crdt::Delta::Decode(encoded));
    completed.InsertRun(delta.events);
  }
  for (const StoredIntent& one : stored) {
    const crdt::ActorId writer = WriterOf(partition_, one.intent.ballot);
    DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet events,
                              partition().applied().AllOf(writer));
    events.UnionWith(completed.OfActor(writer));
    std::optional<crdt::DotRun> last;
    events.ForEachRun([&last](const crdt::DotRun& run) {
      last = run;
      return true;
    });
    if (!last || crdt::HasLastWord(*last) ||
        DOVETAIL_MUTANT("conditions: a writer never ends"))
      continue;
    const crdt::Delta word =
        crdt::LastWordAfter({writer, last->last()}, record_);
    completed.InsertRun(word.events);
    deltas_.push_back(word.Encode());
  }
  return absl::OkStatus();
}

crdt::Timestamp IntentProposer::Stamp(crdt::Timestamp observed) {
  const uint64_t wall_ms = core_.time.wall_ms;
  if (!core_.clock.Receive(observed, wall_ms)) ++core_.stats.clock_refusals;
  return core_.clock.Next(wall_ms);
}

void IntentProposer::PlanQueued() {
  const auto stamp = std::bind_front(&IntentProposer::Stamp, this);
  BatchPlanner planner(partition(), next_event_,
                       core_.ExpiryClockOf(partition_), stamp);
  // Either kind could fill every intent.
  commands_go_first_ = !commands_go_first_;
  if (!commands_go_first_) PlanBatches(planner);
  setup_.commands.PlanWaiting(partition_, planner);
  if (commands_go_first_) PlanBatches(planner);
  deltas_ = std::move(planner.deltas());
}

void IntentProposer::PlanBatches(BatchPlanner& planner) {
  for (; !queue_.empty() && planned_.size() < kBatchesPerIntentMax;
       queue_.pop_front()) {
    HeldBatch& batch = queue_.front();
    const absl::Status admitted =
        setup_.writes.Admit(batch.request.options, partition_, batch.write())
            .status();
    if (!admitted.ok()) {
      core_.Reply(batch.request.id, admitted);
      continue;
    }
    if (batch.write().session) Stamp(batch.write().session->stamp);
    auto outcome = planner.Plan(batch.write());
    if (outcome.ok() && !*outcome) break;
    if (outcome.ok()) {
      planned_.push_back({std::move(batch), **std::move(outcome)});
    } else {
      planned_.push_back({std::move(batch), outcome.status()});
    }
  }
  DOVETAIL_MARK_IF("conditions: batches share an intent", planned_.size() > 1);
}

absl::Status IntentProposer::Propose(crdt::EventSet events,
                                     Durability durability) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<StoredIntent> stored,
                            ReadIntents(partition().rows().objects(), record_));
  ++ballot_.sequence;
  // A greater one that has come since may be a successor's.
  std::vector<crdt::Dot> replaced;
  for (const auto& [dot, intent] : stored) {
    if (intent.ballot < ballot_ || std::ranges::count(found_, dot) > 0)
      replaced.push_back(dot);
  }
  std::ranges::sort(replaced);
  RequestOptions options;
  options.write = Level::Quorum();
  options.quorums = Quorums::kStrict;
  options.durability = durability;
  options.timeout = core_.options.request_timeout_default;
  intent_write_ =
      RequestOf(RequestOwner::kIntents,
                uint64_t{Index(partition_)} << 32 | ++intents_written_);
  const crdt::Dot before = partition().last_minted();
  setup_.writes.Start(*intent_write_, options, partition_,
                      {{WriteOfIntent(record_, {ballot_, events, deltas_},
                                      std::move(replaced))}},
                      core_.time);
  if (partition().last_minted() != before)
    events.Insert(partition().last_minted());
  Await(Step::kPropose, std::move(events));
  return absl::OkStatus();
}

absl::Status IntentProposer::OnConfirmed() {
  confirmed_ = std::move(at_mark_);
  if (step_ == Step::kVerify && !deltas_.empty()) {
    if (!DOVETAIL_MUTANT("conditions: an intent is completed as it is"))
      return Propose({});
    return Apply();
  }
  if (step_ == Step::kPropose) return Apply();
  EndCycle();
  return absl::OkStatus();
}

absl::StatusOr<crdt::EventSet> IntentProposer::ApplyDeltas() {
  const crdt::EventSet of_commands = setup_.commands.ProposedEvents(partition_);
  crdt::EventSet events;
  for (const std::string& encoded : std::exchange(deltas_, {})) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta,
                              crdt::Delta::Decode(encoded));
    const auto applied = setup_.apply(partition_, delta, encoded);
    const auto batch = std::ranges::find_if(planned_, [&](const Planned& it) {
      return it.outcome.ok() && it.outcome->minted &&
             it.outcome->minted->events == delta.events;
    });
    const bool is_command = of_commands.ContainsRun(delta.events);
    // Its client has used the operation ID for another write meanwhile.
    if (absl::IsInvalidArgument(applied.status()) && !is_command) {
      if (batch != planned_.end()) batch->outcome = applied.status();
      continue;
    }
    DOVETAIL_RETURN_IF_ERROR(applied.status());
    DOVETAIL_TELL("write: ran",
                  static_cast<uint64_t>(RequestOf(RequestOwner::kIntents, 0)),
                  Index(partition_), crdt::ActorBits(delta.events.actor),
                  delta.events.first, delta.events.count,
                  *applied == ApplyOutcome::kDuplicate ? 1u : 0u);
    events.InsertRun(delta.events);
    if (batch != planned_.end() || is_command) {  // it replicates as a write
      ++core_.stats.operations_minted;
      continue;
    }
    for (const NodeId owner : core_.OtherOwners(partition_))
      core_.Send(owner, partition_, Replicate{encoded, false});
  }
  return events;
}

absl::Status IntentProposer::Apply() {
  DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet events, ApplyDeltas());
  EntryNotes& entries = partition().entries();
  entries.decided = {next_event_.actor, 1, next_event_.counter - 1};
  entries.proposed.clear();
  if (std::exchange(intent_write_, std::nullopt))
    setup_.commands.OnIntentApplied(partition_, ballot_.term);
  for (auto& [batch, outcome] : std::exchange(planned_, {})) {
    const ClientRequest request = batch.Release(core_.steady);
    if (!outcome.ok()) {
      core_.Reply(request.id, outcome.status());
      continue;
    }
    setup_.writes.Finish(request.id, request.options, partition_,
                         std::get<WriteRequest>(request.body),
                         *std::move(outcome), core_.time);
  }
  if (events.empty() ||
      DOVETAIL_MUTANT("conditions: an intent is replaced at once")) {
    EndCycle();
  } else {
    Await(Step::kApply, std::move(events));
  }
  return absl::OkStatus();
}

void IntentProposer::Await(Step step, crdt::EventSet events) {
  step_ = step;
  mark_ = setup_.homes.MarkTurn(partition_, Homes::Writer::kIntents);
  setup_.homes.Insist(partition_, std::move(events));
  at_mark_ = partition().applied().compact();
  deadline_ = core_.steady + core_.options.request_timeout_default +
              core_.peers.AllowanceFor(partition_);
  began_in_turn_ = true;
}

void IntentProposer::EndCycle() {
  if (std::exchange(step_, Step::kNone) == Step::kNone) return;
  setup_.homes.Insist(partition_, {});
  setup_.homes.OnMarksEnded(partition_, Homes::Writer::kIntents);
}

absl::Status IntentProposer::Unconfirmed() const {
  return absl::UnavailableError(absl::StrCat(
      "a majority of the replicas of partition ", Index(partition_),
      " did not confirm ", core_.placement.NameOf(core_.identity.self),
      " as leaseholder"));
}

void IntentProposer::Fail(const Planned& planned, const absl::Status& why,
                          bool in_doubt) {
  const bool writes = planned.outcome.ok() && planned.outcome->minted;
  core_.Reply(
      planned.batch.request.id,
      IntentError(why, writes && (in_doubt || planned.outcome->duplicate)));
}

void IntentProposer::Abort(const absl::Status& why, bool in_doubt) {
  for (const Planned& planned : std::exchange(planned_, {}))
    Fail(planned, why, in_doubt);
  // If `apply` fails, the rows may lack what the intent has decided.
  setup_.commands.OnIntentAborted(partition_, why,
                                  in_doubt || step_ == Step::kApply);
  partition().entries().decided = {};
  partition().entries().proposed.clear();
  deltas_.clear();
  intent_write_.reset();
  wants_tidy_ = false;
  ballot_.term = {};
  EndCycle();
}

void IntentProposer::Expire() {
  std::erase_if(planned_, [this](const Planned& it) {
    if (core_.steady < it.batch.gives_up_at) return false;
    Fail(it, Unconfirmed(), /*in_doubt=*/true);
    return true;
  });
  std::erase_if(queue_, [this](const HeldBatch& it) {
    if (core_.steady < it.gives_up_at) return false;
    core_.Reply(it.request.id,
                absl::UnavailableError(absl::StrCat(
                    "timed out behind other conditional batches of partition ",
                    Index(partition_), "; nothing was written")));
    return true;
  });
}

// If it may have been written, the confirmation decides.
void IntentProposer::OnIntentWritten(RequestId id, const absl::Status& status) {
  if (id != intent_write_ || status.ok() || MayHaveTakenEffect(status)) return;
  const bool has_batches = !planned_.empty();
  if (!setup_.commands.queues().IsRecovered(partition_))
    setup_.commands.FailWaiting(partition_, status);
  Abort(status, /*in_doubt=*/false);
  if (has_batches) return;
  // These would wait for a predecessor's intent that cannot be completed here.
  for (const HeldBatch& batch : std::exchange(queue_, {}))
    core_.Reply(batch.request.id, status);
}

void IntentProposer::OnTurnFailed(const absl::Status& why) {
  if (began_in_turn_) Abort(why, /*in_doubt=*/false);
}

}  // namespace dovetail::replica

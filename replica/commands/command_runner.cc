#include "replica/commands/command_runner.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/commands/command_writes.h"
#include "replica/commands/intent.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"
#include "replica/shard/request_owner.h"

namespace dovetail::replica {
namespace {

// Some milliseconds, and what a turn of ordinary requests has at the most.
constexpr size_t kBatchWorkBytes = 1 << 20;
constexpr size_t kTurnWorkBytes = 4 << 20;
// Half of what may wait for a shard of a peer.
constexpr size_t kOpenBytesMax = 32 << 20;
// Who has asked may have gone, and a change may pass by a home that is
// replaced.
constexpr absl::Duration kParkedMax = absl::Seconds(1);
// If they come at all: owners that meet again sync at once.
constexpr absl::Duration kOwnWritesComeWithin = absl::Milliseconds(250);

void Fail(CommandAnswers& answers, size_t first, size_t end,
          const absl::Status& why) {
  if (answers.size() < end) answers.resize(end);
  for (size_t i = first; i < end; ++i) answers[i] = why;
}

}  // namespace

void CommandRunner::Start(uint64_t id, PartitionId partition,
                          CommandBatch batch, const CommandOptions& options) {
  Job& job = jobs_[id];
  job.partition = partition;
  job.batch = std::move(batch);
  job.options = options;
  const Coverage applied = core_.Get(partition).applied();
  job.own_writes.lacking = !std::ranges::all_of(
      job.batch.own_writes,
      [&](const crdt::DotRun& run) { return applied.Covers(run); });
  if (job.own_writes.lacking) {
    job.runs = false;
    Fail(job.answers, 0, job.batch.commands.size(),
         WithRetryAfter(
             absl::UnavailableError(absl::StrCat(
                 core_.placement.NameOf(core_.identity.self),
                 ", the new leaseholder of partition ", Index(partition),
                 ", is missing an earlier write from this connection; nothing "
                 "was done")),
             kOwnWritesComeWithin + core_.peers.AllowanceFor(partition)));
  }
  Run(id, job);
}

std::vector<CommandRunner::Key> CommandRunner::KeysOf(const Job& job,
                                                      Span span) const {
  std::vector<Key> keys;
  for (size_t i = span.first; i < span.end; ++i) {
    for (const absl::string_view key :
         core_.options.commands->KeysOf(job.batch.commands[i])) {
      keys.emplace_back(job.batch.bucket, key);
    }
  }
  return keys;
}

bool CommandRunner::WaitsForWrites(uint64_t id, const Job& job, Span span) {
  const auto is_held = [this](const Key& key) { return held_.contains(key); };
  if (open_bytes_ >= kOpenBytesMax ||
      (!held_.empty() && std::ranges::any_of(KeysOf(job, span), is_held))) {
    wait_for_writes_.insert(id);
    return true;
  }
  return false;
}

bool CommandRunner::WaitsForTurn(uint64_t id) {
  if (turn_work_ < kTurnWorkBytes && !builds_order_) return false;
  to_go_on_.insert(id);
  return true;
}

std::optional<CommandRunner::Span> CommandRunner::NextSpan(uint64_t id,
                                                           Job& job) {
  const size_t count = job.batch.commands.size();
  const Span span{job.answers.size(),
                  job.batch.transaction ? count : job.answers.size() + 1};
  job.runs = job.runs && span.first < count && job.work < kBatchWorkBytes;
  if (job.runs && !homes_.Serves(job.partition, IsStrict(job))) {
    job.runs = false;
    job.has_lost_lease = true;
  }
  if (!job.runs || WaitsForWrites(id, job, span)) return std::nullopt;
  return span;
}

void CommandRunner::Run(uint64_t id, Job& job) {
  to_look_at_.insert(id);
  if (job.options.is_linearizable) queues_.waiting(job.partition).erase(id);
  while (!job.step && !job.proposed_from) {
    if (!job.steps.empty()) {
      StartStep(id, job);
      continue;
    }
    LetGo(job);
    const std::optional<Span> span = NextSpan(id, job);
    if (!span) return;
    if (NeedsIntent(job, *span)) return AwaitIntent(id, job);
    if (WaitsForTurn(id)) return;
    if (job.obstacle == Obstacle::kLargeExpired) {
      DeleteExpired(job, *span);
    } else if (!RunNext(id, job, *span)) {
      return;
    }
  }
}

bool CommandRunner::RunNext(uint64_t id, Job& job, Span span) {
  Partition& partition = core_.Get(job.partition);
  ObjectRows& rows = partition.rows().objects();
  const Savepoint before = Save(job);
  absl::StatusOr<Planned> planned = Plan(id, job, span);
  if (planned.ok() && planned->again) return false;
  if (planned.ok() && planned->has_met_expired && !job.parked_at &&
      UsesIntents(job) && !queues_.IsSettled(job.partition) &&
      !DOVETAIL_MUTANT("commands: a key expires beside a pending intent")) {
    RollBack(job, before);
    AwaitIntent(id, job);
    return false;
  }
  const Obstacle obstacle = std::exchange(job.obstacle, Obstacle::kNone);
  if (obstacle == Obstacle::kLacksOrder ||
      (obstacle == Obstacle::kTooLarge && planned.ok() &&
       !IsTooLargeForIntent(planned->operations, rows).value_or(true))) {
    RollBack(job, before);  // nothing keeps it out of an intent any more
    return true;
  }
  if (planned.ok() && planned->operations.empty()) {
    read_in_turn_.emplace_back(id, Span{span.first, job.answers.size()});
    return true;
  }
  absl::StatusOr<std::list<WriteRequest>> steps =
      planned.ok() ? CutIntoWrites(std::move(planned->operations), rows,
                                   planned->one_delta)
                   : planned.status();
  if (!steps.ok()) {
    partition.Note(steps.status());
    Fail(job.answers, span.first, span.end, steps.status());
    return true;
  }
  job.steps = *std::move(steps);
  job.current = span;
  job.written.push_back(span);
  return true;
}

// Every write first deletes what has expired, and a persist then finds nothing.
// It does no harm if this merges in late.
void CommandRunner::DeleteExpired(Job& job, Span span) {
  job.obstacle = Obstacle::kNone;
  const auto here =
      core_.Get(job.partition).rows().objects().ExpiryOf(job.expired);
  if (!here.ok() || !here->HasExpired(core_.peers.clocks().Time(core_.time)))
    return;  // it had expired only by an intent that has failed
  crdt::Operation persist;
  persist.object = job.expired;
  persist.verb = crdt::Verb::kPersist;
  job.steps.push_back({{std::move(persist)}});
  job.current = span;
}

CommandRunner::Savepoint CommandRunner::Save(const Job& job) const {
  return {job.answers.size(), job.answer_bytes, job.work,
          core_.stats.commands_run};
}

void CommandRunner::RollBack(Job& job, const Savepoint& to) {
  job.answers.resize(to.answers);
  job.answer_bytes = to.answer_bytes;
  job.work = to.work;
  job.runs = true;
  core_.stats.commands_run = to.commands_run;
}

void CommandRunner::SetDeadline(uint64_t id, Job& job, absl::Duration after) {
  alarms_.Clear(id, job.patience);
  job.has_deadline = true;
  job.patience.deadline = core_.steady + after;
  alarms_.Set(id, job.patience, absl::InfiniteDuration());
}

absl::StatusOr<CommandRunner::Planned> CommandRunner::Plan(uint64_t id,
                                                           Job& job,
                                                           Span span) {
  const auto count_copies = [&] {
    return homes_.CountCopies(job.partition, job.batch.own_writes);
  };
  WorkingState state({core_.options, *core_.buckets, core_.identity.actor},
                     core_.Get(job.partition).rows().objects(),
                     core_.peers.clocks().Time(core_.time), watches_made_,
                     count_copies);
  const Savepoint before = Save(job);
  absl::StatusOr<Planned> planned = PlanOver(state, id, job, span);
  if (!state.lacks_order()) {
    job.work += state.work();
    turn_work_ += state.work();
    if (planned.ok()) planned->has_met_expired = state.has_met_expired();
    return planned;
  }
  RollBack(job, before);
  builds_order_ = true;
  to_go_on_.insert(id);
  read_in_turn_.emplace_back(id,
                             span);  // it ends if the step cannot be written
  return Planned{{}, false, true};
}

absl::StatusOr<CommandRunner::Planned> CommandRunner::PlanOver(
    WorkingState& state, uint64_t id, Job& job, Span span) {
  const CommandBatch& batch = job.batch;
  Planned planned{{}, batch.transaction};
  for (size_t i = span.first; i < span.end; ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(
        crdt::CommandPlan plan,
        core_.options.commands->Plan(
            {batch.bucket, batch.commands[i], batch.dialect, state.now_ms(),
             batch.chance + i, batch.transaction},
            state));
    if (plan.vetoes) {
      job.answers.resize(span.first);
      job.answers.resize(span.end, plan.answer);
      return Planned();
    }
    job.answer_bytes += kWordBytes + plan.answer.size();
    const bool must_run = batch.first_whole && span.first == 0;
    if (job.answer_bytes > batch.answer_bytes_max && !must_run) {
      job.runs = false;
      job.answers.resize(span.first);
      return Planned();
    }
    if (job.answer_bytes > kCommandBatchBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "too much data read from one partition at once; the limit is ",
          kCommandBatchBytesMax, " bytes"));
    }
    const bool is_seen = i + 1 < span.end && !plan.supposed;
    for (crdt::Operation& operation : plan.operations) {
      DOVETAIL_RETURN_IF_ERROR(state.AddWork(BytesOf(operation)));
      DOVETAIL_RETURN_IF_ERROR(is_seen ? state.Suppose(operation)
                                       : state.Check(operation));
      planned.operations.push_back(std::move(operation));
    }
    planned.one_delta = planned.one_delta || plan.supposed;
    if (plan.waits && batch.commands.size() == 1) {
      DOVETAIL_RETURN_IF_ERROR(Park(id, job));
    }
    job.answers.emplace_back(std::move(plan.answer));
    job.runs = !plan.partial;
    ++core_.stats.commands_run;
  }
  return planned;
}

absl::Status CommandRunner::Park(uint64_t id, Job& job) {
  if (parked_count_ >= core_.options.requests_in_flight_max / 4) {
    return WithRetryAfter(
        absl::ResourceExhaustedError("overloaded: too many blocked commands"),
        kParkedMax);
  }
  const Key key = KeysOf(job, {0, 1}).front();
  job.parked_at = KeyWatches::PrintOf(key.first, key.second);
  core_.Get(job.partition).rows().objects().watches().Await(*job.parked_at);
  parked_[job.partition].emplace(*job.parked_at, id);
  ++parked_count_;
  SetDeadline(id, job, kParkedMax);
  return absl::OkStatus();
}

void CommandRunner::Unpark(uint64_t id, Job& job) {
  to_look_at_.insert(id);
  if (!job.parked_at) return;
  const uint64_t print = *std::exchange(job.parked_at, std::nullopt);
  core_.Get(job.partition).rows().objects().watches().EndAwait(print);
  const auto here = parked_.find(job.partition);
  here->second.erase({print, id});
  if (here->second.empty()) parked_.erase(here);
  --parked_count_;
}

void CommandRunner::WakeParked() {
  std::set<uint64_t> woken;
  for (const auto& [partition, parked] : parked_) {
    // Planning an intent has noted its changes, which the rows do not show yet.
    if (queues_.IsPending(partition)) continue;
    for (const uint64_t print :
         core_.Get(partition).rows().objects().watches().TakeChanged()) {
      for (auto it = parked.lower_bound({print, 0});
           it != parked.end() && it->first == print; ++it) {
        woken.insert(it->second);
      }
    }
  }
  for (const uint64_t id : woken) Unpark(id, jobs_.at(id));
}

RequestId CommandRunner::OpenWrite(uint64_t id, Job& job, Span span,
                                   size_t bytes) {
  const RequestId write = RequestOf(RequestOwner::kCommands, next_write_++);
  open_[write] = {id, span, bytes, job.holds};
  open_bytes_ += bytes;
  ++job.writes_open;
  return write;
}

void CommandRunner::StartStep(uint64_t id, Job& job) {
  WriteRequest step = std::move(job.steps.front());
  job.steps.pop_front();
  step.author = AuthorId::kCommands;
  // Replies depend on absence, so nothing is revived. A cache stays available
  // in a minority.
  const auto is_string = [](const crdt::Operation& one) {
    return one.object.type == crdt::Type::kString;
  };
  step.expiry.confirmed =
      homes_.IsSure(job.partition) ||
      (!IsStrict(job) && std::ranges::all_of(step.operations, is_string));
  const RequestId write =
      OpenWrite(id, job, job.current, BytesOf(step.operations));
  writes_.Start(write, job.options, job.partition, std::move(step), core_.time);
  MarkWritten(id, job, core_.Get(job.partition).last_minted());
  if (job.steps.empty() && !writes_.GoesOn(write)) return;
  job.step = write;
  if (std::exchange(job.holds, true)) return;
  for (Key& key : KeysOf(job, job.current)) held_.insert(std::move(key));
}

void CommandRunner::MarkWritten(uint64_t id, Job& job, crdt::Dot last_event) {
  const Homes::Mark mark =
      homes_.MarkTurn(job.partition, Homes::Writer::kCommands);
  // What it wrote in an earlier term is confirmed by no later one.
  if (!job.mark || job.mark->term == mark.term) job.mark = mark;
  job.last_event = last_event;
  unconfirmed_.emplace(job.partition, id);
  SetDeadline(id, job, job.options.timeout);
}

void CommandRunner::EndMark(uint64_t id, const Job& job) {
  unconfirmed_.erase({job.partition, id});
  const auto other = unconfirmed_.lower_bound({job.partition, 0});
  if (other == unconfirmed_.end() || other->first != job.partition) {
    homes_.OnMarksEnded(job.partition, Homes::Writer::kCommands);
  }
}

void CommandRunner::LetGo(Job& job) {
  if (!std::exchange(job.holds, false)) return;
  for (const Key& key : KeysOf(job, job.current)) held_.erase(key);
  to_go_on_.merge(std::exchange(wait_for_writes_, {}));
}

void CommandRunner::GoOn() {
  // Or one dear command in each turn would keep these waiting for ever, and
  // these the intents, which are planned next.
  const auto make_room = [this] {
    turn_work_ = std::min(turn_work_, kTurnWorkBytes - kBatchWorkBytes);
  };
  make_room();
  for (const uint64_t id : std::exchange(to_go_on_, {})) {
    Job& job = jobs_.at(id);
    // Its last delta is of a later turn than its start.
    if (job.holds) MarkWritten(id, job, core_.Get(job.partition).last_minted());
    Run(id, job);
  }
  make_room();
  builds_order_ = false;
}

void CommandRunner::OnHomeChanged(PartitionId partition) {
  for (auto it = unconfirmed_.lower_bound({partition, 0});
       it != unconfirmed_.end() && it->first == partition; ++it) {
    to_look_at_.insert(it->second);
  }
  if (!homes_.Serves(partition, /*strict=*/true)) ResumeWaiting(partition);
}

bool CommandRunner::Writes(const Job& job, Span span) const {
  return std::ranges::any_of(absl::MakeSpan(job.batch.commands)
                                 .subspan(span.first, span.end - span.first),
                             [this](const crdt::Words& words) {
                               return core_.options.commands->Writes(words);
                             });
}

bool CommandRunner::UsesIntents(const Job& job) const {
  // A single owner has no successor.
  return job.options.is_linearizable &&
         (core_.placement.Owners(job.partition).size() > 1 ||
          !core_.OwnersAndBefore(job.partition).empty()) &&
         !DOVETAIL_MUTANT("commands: no write needs an intent");
}

bool CommandRunner::NeedsIntent(const Job& job, Span span) {
  if (!UsesIntents(job)) return false;
  if (!Writes(job, span)) return !queues_.IsReadable(job.partition);
  return job.obstacle == Obstacle::kNone || !queues_.IsSettled(job.partition);
}

void CommandRunner::AwaitIntent(uint64_t id, Job& job) {
  queues_.Add(job.partition, id);
  if (!job.has_deadline) {
    SetDeadline(id, job,
                job.options.timeout + homes_.times().ExtraWait(job.partition));
  }
}

void CommandRunner::PlanWaiting(PartitionId partition, IntentBuilder& intent) {
  if (!queues_.IsRecovered(partition)) return;
  std::erase_if(queues_.waiting(partition), [&](uint64_t id) {
    Job& job = jobs_.at(id);
    while (intent.is_open() && ProposeNext(id, job, intent)) {
    }
    if (job.proposed_from) queues_.proposed(partition).insert(id);
    if (!job.runs) to_look_at_.insert(id);
    return job.proposed_from || !job.runs;
  });
  queues_.OnPlanned(partition, intent);
}

bool CommandRunner::ProposeNext(uint64_t id, Job& job, IntentBuilder& intent) {
  const std::optional<Span> span = NextSpan(id, job);
  // A read runs here only to keep its place among the writes of its batch.
  if (!span || job.obstacle != Obstacle::kNone ||
      (!job.proposed_from && !Writes(job, *span)) || WaitsForTurn(id))
    return false;
  const Savepoint before = Save(job);
  absl::StatusOr<Planned> planned = Plan(id, job, *span);
  if (planned.ok() && planned->again) {
    job.obstacle = Obstacle::kLacksOrder;
    return false;
  }
  absl::StatusOr<std::optional<MutateOutcome>> outcome =
      planned.ok() ? AddToIntent(job, *std::move(planned), intent)
                   : planned.status();
  if (!outcome.ok()) {
    core_.Get(job.partition).Note(outcome.status());
    Fail(job.answers, span->first, span->end, outcome.status());
  } else if (!*outcome) {
    RollBack(job, before);
    return false;
  } else if ((*outcome)->minted) {
    job.proposed.push_back({*span, **std::move(outcome)});
  }
  const bool is_final =
      intent.is_empty() ||
      (job.proposed.empty() &&
       DOVETAIL_MUTANT("commands: an answer does not wait for what it saw"));
  if (is_final) {
    read_in_turn_.emplace_back(id, Span{span->first, job.answers.size()});
  } else if (!job.proposed_from) {
    job.proposed_from = span->first;
  }
  return true;
}

absl::StatusOr<std::optional<MutateOutcome>> CommandRunner::AddToIntent(
    Job& job, Planned planned, IntentBuilder& intent) {
  if (planned.operations.empty()) return MutateOutcome();
  ObjectRows& rows = core_.Get(job.partition).rows().objects();
  WriteRequest write{.operations = std::move(planned.operations),
                     .author = AuthorId::kCommands};
  write.expiry.confirmed = true;  // the home has all that a majority had
  for (size_t i = 0; planned.has_met_expired && i < write.operations.size();
       ++i) {
    const crdt::ObjectId& object = write.operations[i].object;
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                              rows.ExpiryOf(object));
    if (here.leaves <= crdt::kDotsPerClearDelta ||
        !here.HasExpired(core_.peers.clocks().Time(core_.time)))
      continue;
    job.obstacle = Obstacle::kLargeExpired;
    job.expired = object;
    return std::nullopt;
  }
  DOVETAIL_ASSIGN_OR_RETURN(const bool is_too_large,
                            IsTooLargeForIntent(write.operations, rows));
  if (is_too_large) {
    job.obstacle = Obstacle::kTooLarge;
    return std::nullopt;
  }
  DOVETAIL_RETURN_IF_ERROR(
      writes_.Admit(job.options, job.partition, write).status());
  DOVETAIL_RETURN_IF_ERROR(CheckRoomAtMajority(core_, job.partition, write));
  absl::StatusOr<std::optional<MutateOutcome>> outcome = intent.Plan(write);
  if (!absl::IsResourceExhausted(outcome.status())) return outcome;
  job.obstacle = Obstacle::kOverLimit;
  return std::nullopt;
}

crdt::EventSet CommandRunner::ProposedEvents(PartitionId partition) {
  crdt::EventSet events;
  for (const uint64_t id : queues_.proposed(partition)) {
    for (const ProposedWrite& write : jobs_.at(id).proposed)
      events.InsertRun(write.outcome.minted->events);
  }
  return events;
}

void CommandRunner::OnIntentApplied(PartitionId partition, const Term& term) {
  queues_.OnApplied(partition, term);
  for (const uint64_t id : std::exchange(queues_.proposed(partition), {})) {
    Job& job = jobs_.at(id);
    job.proposed_from.reset();
    std::optional<crdt::Dot> last_event;
    for (auto& [span, outcome] : std::exchange(job.proposed, {})) {
      const auto& [events, delta] = *outcome.minted;
      last_event = {events.actor, events.last()};
      job.written.push_back(span);
      const RequestId write = OpenWrite(id, job, span, delta.size());
      writes_.Finish(write, job.options, partition, {}, std::move(outcome),
                     core_.time);
    }
    if (last_event) MarkWritten(id, job, *last_event);
    (job.runs ? to_go_on_ : to_look_at_).insert(id);
  }
  ResumeWaiting(partition);
}

void CommandRunner::OnIntentAborted(PartitionId partition,
                                    const absl::Status& why, bool in_doubt) {
  queues_.OnAborted(partition, in_doubt);
  for (const uint64_t id : std::exchange(queues_.proposed(partition), {}))
    FailProposed(id, jobs_.at(id), why, in_doubt);
  ResumeWaiting(partition);
}

void CommandRunner::FailProposed(uint64_t id, Job& job, const absl::Status& why,
                                 bool in_doubt) {
  Fail(job.answers, *std::exchange(job.proposed_from, std::nullopt),
       job.answers.size(), IntentError(why, /*may_take_effect=*/false));
  for (const ProposedWrite& write : std::exchange(job.proposed, {})) {
    Fail(job.answers, write.span.first, write.span.end,
         IntentError(why, in_doubt));
  }
  job.runs = false;
  to_look_at_.insert(id);
}

void CommandRunner::FailRest(uint64_t id, Job& job, const absl::Status& why) {
  Fail(job.answers, job.answers.size(), job.batch.commands.size(),
       IntentError(why, /*may_take_effect=*/false));
  job.runs = false;
  to_look_at_.insert(id);
}

void CommandRunner::ResumeWaiting(PartitionId partition) {
  to_go_on_.merge(std::exchange(queues_.waiting(partition), {}));
}

void CommandRunner::FailWaiting(PartitionId partition,
                                const absl::Status& why) {
  for (const uint64_t id : std::exchange(queues_.waiting(partition), {}))
    FailRest(id, jobs_.at(id), why);
}

void CommandRunner::OnWritten(RequestId id, absl::Status status) {
  const Write write = open_.extract(id).mapped();
  Job& job = jobs_.at(write.job);
  --job.writes_open;
  if (std::exchange(open_bytes_, open_bytes_ - write.bytes) >= kOpenBytesMax) {
    to_go_on_.merge(std::exchange(wait_for_writes_, {}));
  }
  to_look_at_.insert(write.job);
  const bool waited_for = job.step == id;
  if (waited_for) {
    job.step.reset();
    to_go_on_.insert(write.job);
  }
  if (status.ok()) return;
  if (write.follows) status = MarkMaybe(std::move(status));
  Fail(job.answers, write.span.first, write.span.end, status);
  if (waited_for) job.steps.clear();
}

bool CommandRunner::Conclude(Job& job) {
  if (job.runs || job.holds || job.writes_open > 0 || job.parked_at ||
      job.proposed_from)
    return false;
  const auto stands = [&](Span span) { return job.answers[span.first].ok(); };
  if (std::ranges::none_of(job.written, stands)) return true;
  const Homes::Confirmed confirmed =
      homes_.Judge(job.partition, *job.mark, IsStrict(job));
  if (confirmed == Homes::Confirmed::kYes) {
    const crdt::Dot last = job.last_event;
    if (auto run = core_.Get(job.partition).applied().compact().RunOf(last)) {
      job.own_writes.made = {last.actor, run->first,
                             last.counter - run->first + 1};
    }
    return true;
  }
  if (confirmed == Homes::Confirmed::kNotYet &&
      core_.steady < job.patience.deadline) {
    return false;
  }
  const absl::Status maybe = MarkMaybe(absl::UnavailableError(absl::StrCat(
      "a majority of the replicas of partition ", Index(job.partition),
      " did not confirm ", core_.placement.NameOf(core_.identity.self),
      " as leaseholder; the write may still take effect")));
  for (const Span span : job.written) {
    if (stands(span)) Fail(job.answers, span.first, span.end, maybe);
  }
  return true;
}

std::vector<CommandRunner::Done> CommandRunner::Finish(
    const std::vector<ClientReply>& written) {
  std::vector<Done> done;
  turn_work_ = 0;
  builds_order_ = false;
  if (jobs_.empty()) return done;
  read_in_turn_.clear();
  WakeParked();
  for (const ClientReply& reply : written)
    OnWritten(reply.id, reply.body.status());
  done.reserve(to_look_at_.size());
  for (const uint64_t id : std::exchange(to_look_at_, {})) {
    Job& job = jobs_.at(id);
    if (!Conclude(job)) continue;
    alarms_.Clear(id, job.patience);
    if (job.mark) EndMark(id, job);
    std::optional<CommandBatch> unrun;
    if (job.has_lost_lease && job.answers.empty()) unrun = std::move(job.batch);
    done.push_back(
        {id, std::move(job.answers), job.own_writes, std::move(unrun)});
    to_go_on_.erase(id);
    wait_for_writes_.erase(id);
    jobs_.erase(id);
  }
  return done;
}

void CommandRunner::OnTimers(Now now) {
  while (const std::optional<uint64_t> id = alarms_.Take(now)) {
    Job& job = jobs_.at(*id);
    Unpark(*id, job);
    job.has_deadline = false;
    if (!job.options.is_linearizable) continue;
    const absl::Status late = absl::UnavailableError(absl::StrCat(
        "timed out waiting for a majority of the replicas of partition ",
        Index(job.partition)));
    if (queues_.proposed(job.partition).erase(*id) > 0)
      FailProposed(*id, job, late, /*in_doubt=*/true);
    if (queues_.waiting(job.partition).erase(*id) > 0) FailRest(*id, job, late);
  }
}

void CommandRunner::OnTurnFailed(const FailedTurn& why) {
  for (const auto& [id, span] : read_in_turn_) {
    Fail(jobs_.at(id).answers, span.first, span.end, why.of_reads);
  }
  queues_.OnTurnFailed();
}

}  // namespace dovetail::replica

#include "replica/commands/command_runner.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/commands/command_writes.h"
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
                          CommandBatch batch, const RequestOptions& options) {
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

bool CommandRunner::Waits(uint64_t id, const Job& job, Span span) {
  const auto is_held = [this](const Key& key) { return held_.contains(key); };
  if (open_bytes_ >= kOpenBytesMax ||
      (!held_.empty() && std::ranges::any_of(KeysOf(job, span), is_held))) {
    wait_for_writes_.insert(id);
    return true;
  }
  if (turn_work_ < kTurnWorkBytes && !builds_order_) return false;
  to_go_on_.insert(id);
  return true;
}

void CommandRunner::Run(uint64_t id, Job& job) {
  const size_t count = job.batch.commands.size();
  to_look_at_.insert(id);
  while (!job.step) {
    if (!job.steps.empty()) {
      StartStep(id, job);
      continue;
    }
    LetGo(job);
    const Span span{job.answers.size(),
                    job.batch.transaction ? count : job.answers.size() + 1};
    job.runs = job.runs && span.first < count && job.work < kBatchWorkBytes &&
               homes_.Serves(job.partition, IsStrict(job));
    if (!job.runs || Waits(id, job, span)) return;
    Partition& partition = core_.Get(job.partition);
    absl::StatusOr<Planned> planned = Plan(id, job, span);
    if (planned.ok() && planned->again) return;
    if (planned.ok() && planned->operations.empty()) {
      read_in_turn_.emplace_back(id, Span{span.first, job.answers.size()});
      continue;
    }
    absl::StatusOr<std::list<WriteRequest>> steps =
        planned.ok()
            ? CutIntoWrites(std::move(planned->operations),
                            partition.rows().objects(), planned->one_delta)
            : planned.status();
    if (!steps.ok()) {
      partition.Note(steps.status());
      Fail(job.answers, span.first, span.end, steps.status());
      continue;
    }
    job.steps = *std::move(steps);
    job.current = span;
    job.written.push_back(span);
  }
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
  const size_t answer_bytes = job.answer_bytes;
  absl::StatusOr<Planned> planned = PlanOver(state, id, job, span);
  if (!state.lacks_order()) {
    job.work += state.work();
    turn_work_ += state.work();
    return planned;
  }
  job.answers.resize(span.first);
  job.answer_bytes = answer_bytes;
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
  job.patience.deadline = core_.steady + kParkedMax;
  alarms_.Set(id, job.patience, absl::InfiniteDuration());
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

void CommandRunner::StartStep(uint64_t id, Job& job) {
  const RequestId write = RequestOf(RequestOwner::kCommands, next_write_++);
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
  size_t bytes = 0;
  for (const crdt::Operation& one : step.operations) bytes += BytesOf(one);
  open_[write] = {id, job.current, bytes, job.holds};
  open_bytes_ += bytes;
  ++job.writes_open;
  writes_.Start(write, job.options, job.partition, std::move(step), core_.time);
  MarkWritten(id, job);
  if (job.steps.empty() && !writes_.GoesOn(write)) return;
  job.step = write;
  if (std::exchange(job.holds, true)) return;
  for (Key& key : KeysOf(job, job.current)) held_.insert(std::move(key));
}

void CommandRunner::MarkWritten(uint64_t id, Job& job) {
  const Homes::Mark mark =
      homes_.MarkTurn(job.partition, Homes::Writer::kCommands);
  // What it wrote in an earlier term is confirmed by no later one.
  if (!job.mark || job.mark->term == mark.term) job.mark = mark;
  job.last_event = core_.Get(job.partition).last_minted();
  unconfirmed_.emplace(job.partition, id);
  alarms_.Clear(id, job.patience);
  job.patience.deadline = core_.steady + job.options.timeout;
  alarms_.Set(id, job.patience, absl::InfiniteDuration());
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
  // Or one dear command in each turn would keep these waiting for ever.
  turn_work_ = std::min(turn_work_, kTurnWorkBytes - kBatchWorkBytes);
  for (const uint64_t id : std::exchange(to_go_on_, {})) {
    Job& job = jobs_.at(id);
    // Its last delta is of a later turn than its start.
    if (job.holds) MarkWritten(id, job);
    Run(id, job);
  }
}

void CommandRunner::OnHomeChanged(PartitionId partition) {
  for (auto it = unconfirmed_.lower_bound({partition, 0});
       it != unconfirmed_.end() && it->first == partition; ++it) {
    to_look_at_.insert(it->second);
  }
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
  if (job.runs || job.holds || job.writes_open > 0 || job.parked_at)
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
    done.push_back({id, std::move(job.answers), job.own_writes});
    jobs_.erase(id);
  }
  return done;
}

void CommandRunner::OnTimers(Now now) {
  while (const std::optional<uint64_t> id = alarms_.Take(now)) {
    Unpark(*id, jobs_.at(*id));
  }
}

void CommandRunner::OnTurnFailed(const FailedTurn& why) {
  for (const auto& [id, span] : read_in_turn_) {
    Fail(jobs_.at(id).answers, span.first, span.end, why.of_reads);
  }
}

}  // namespace dovetail::replica

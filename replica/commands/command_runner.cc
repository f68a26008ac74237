#include "replica/commands/command_runner.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/commands/command_writes.h"
#include "replica/commands/working_state.h"
#include "replica/maybe.h"
#include "replica/requests/bucket_defaults.h"

namespace dovetail::replica {
namespace {

// Some milliseconds, and what a turn of ordinary requests has at the most.
constexpr size_t kBatchWorkBytes = 1 << 20;
constexpr size_t kTurnWorkBytes = 4 << 20;
// Half of what may wait for a shard of a peer.
constexpr size_t kOpenBytesMax = 32 << 20;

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
  if (turn_work_ < kTurnWorkBytes) return false;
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
    absl::StatusOr<std::vector<crdt::Operation>> operations = Plan(job, span);
    if (operations.ok() && operations->empty()) {
      read_in_turn_.emplace_back(id, Span{span.first, job.answers.size()});
      continue;
    }
    absl::StatusOr<std::deque<WriteRequest>> steps =
        operations.ok()
            ? CutIntoWrites(*std::move(operations), partition.rows().objects(),
                            job.batch.transaction)
            : operations.status();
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

absl::Status CommandRunner::CheckWritable(
    const crdt::Operation& operation) const {
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(operation));
  return CheckValueSize(core_, operation);
}

absl::StatusOr<std::vector<crdt::Operation>> CommandRunner::Plan(Job& job,
                                                                 Span span) {
  const CommandBatch& batch = job.batch;
  const uint64_t now_ms = core_.peer_clocks.Time(core_.time);
  WorkingState state(core_.Get(job.partition).rows().objects(), now_ms);
  std::vector<crdt::Operation> operations;
  const absl::Cleanup count_work = [&] {
    job.work += state.work();
    turn_work_ += state.work();
  };
  for (size_t i = span.first; i < span.end; ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(
        crdt::CommandPlan plan,
        core_.options.commands->Plan(
            {batch.bucket, batch.commands[i], batch.dialect, now_ms,
             batch.chance + i, batch.transaction},
            state));
    job.answer_bytes += kWordBytes + plan.answer.size();
    const bool must_run = batch.first_whole && span.first == 0;
    if (job.answer_bytes > batch.answer_bytes_max && !must_run) {
      job.runs = false;
      job.answers.resize(span.first);
      return std::vector<crdt::Operation>();
    }
    if (job.answer_bytes > kCommandBatchBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "too much is read of one partition at once; the limit is ",
          kCommandBatchBytesMax, " bytes"));
    }
    for (crdt::Operation& operation : plan.operations) {
      DOVETAIL_RETURN_IF_ERROR(CheckWritable(operation));
      DOVETAIL_RETURN_IF_ERROR(state.AddWork(BytesOf(operation)));
      if (i + 1 < span.end) DOVETAIL_RETURN_IF_ERROR(state.Suppose(operation));
      operations.push_back(std::move(operation));
    }
    job.answers.emplace_back(std::move(plan.answer));
    job.runs = !plan.partial;
    ++core_.stats.commands_run;
  }
  return operations;
}

void CommandRunner::StartStep(uint64_t id, Job& job) {
  const RequestId write{ShardCore::kWritesOfCommands | next_write_++};
  WriteRequest step = std::move(job.steps.front());
  job.steps.pop_front();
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
  const Homes::Mark mark = homes_.MarkTurn(job.partition);
  // What it wrote in an earlier term is confirmed by no later one.
  if (!job.mark || job.mark->term == mark.term) job.mark = mark;
  unconfirmed_.emplace(job.partition, id);
  alarms_.Clear(id, job.patience);
  job.patience.deadline = core_.steady + job.options.timeout;
  alarms_.Set(id, job.patience, absl::InfiniteDuration());
}

void CommandRunner::LetGo(Job& job) {
  if (!std::exchange(job.holds, false)) return;
  for (const Key& key : KeysOf(job, job.current)) held_.erase(key);
  to_go_on_.merge(std::exchange(wait_for_writes_, {}));
}

void CommandRunner::GoOn() {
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
  if (job.runs || job.holds || job.writes_open > 0) return false;
  const auto stands = [&](Span span) { return job.answers[span.first].ok(); };
  if (std::ranges::none_of(job.written, stands)) return true;
  const Homes::Confirmed confirmed =
      homes_.Judge(job.partition, *job.mark, IsStrict(job));
  if (confirmed == Homes::Confirmed::kYes) return true;
  if (confirmed == Homes::Confirmed::kNotYet &&
      core_.steady < job.patience.deadline) {
    return false;
  }
  const absl::Status maybe = MarkMaybe(absl::UnavailableError(absl::StrCat(
      "most owners of partition ", Index(job.partition), " have not confirmed ",
      core_.placement.NameOf(core_.identity.self),
      " as its home; the write may still take effect")));
  for (const Span span : job.written) {
    if (stands(span)) Fail(job.answers, span.first, span.end, maybe);
  }
  return true;
}

std::vector<std::pair<uint64_t, CommandAnswers>> CommandRunner::Finish(
    Output& output) {
  std::vector<std::pair<uint64_t, CommandAnswers>> done;
  turn_work_ = 0;
  if (jobs_.empty()) return done;
  read_in_turn_.clear();
  std::erase_if(output.replies, [this](const ClientReply& reply) {
    if (!ShardCore::IsWriteOfCommand(reply.id)) return false;
    OnWritten(reply.id, reply.body.status());
    return true;
  });
  for (const uint64_t id : std::exchange(to_look_at_, {})) {
    Job& job = jobs_.at(id);
    if (!Conclude(job)) continue;
    alarms_.Clear(id, job.patience);
    unconfirmed_.erase({job.partition, id});
    done.emplace_back(id, std::move(job.answers));
    jobs_.erase(id);
  }
  return done;
}

void CommandRunner::OnTimers(Now now) {
  while (const std::optional<uint64_t> id = alarms_.Take(now)) {
    to_look_at_.insert(*id);
  }
}

void CommandRunner::OnTurnFailed(const FailedTurn& why) {
  for (const auto& [id, span] : read_in_turn_) {
    Fail(jobs_.at(id).answers, span.first, span.end, why.of_reads);
  }
}

}  // namespace dovetail::replica

#include "replica/commands/command_router.h"

#include <algorithm>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/requests/bucket_defaults.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

// Without a pause.
constexpr uint8_t kHopsMax = 3;
constexpr absl::Duration kPassAgainAfter = absl::Milliseconds(250);
// Who has passed commands on waits a little longer than their receiver, whose
// error says more.
constexpr absl::Duration kWayBack = absl::Milliseconds(500);

absl::Status Overloaded(const ShardCore& core, absl::string_view how) {
  return WithRetryAfter(absl::ResourceExhaustedError(absl::StrCat(
                            "overloaded: ", how, "; nothing was done")),
                        core.options.retry_after_in_flight);
}

// A write passed here just before the process exits would be in doubt.
void SendLeaveNotices(ShardCore& core) {
  const crdt::ActorId process = core.identity.actor;
  const HomeCall notice{{1, core.identity.self, process},
                        core.placement.ring(),
                        process,
                        1,
                        core.steady};
  for (const auto& partition : core.partitions) {
    if (!core.IsOwner(partition->id())) continue;
    for (const auto& [peer, its_process] : core.peers.linked()) {
      core.Send(peer, partition->id(),
                Encode(HomeAnswer{notice, HomeAnswer::Kind::kLeaving}));
    }
  }
}

}  // namespace

CommandRouter::Job CommandRouter::NewJob(PartitionId partition,
                                         CommandBatch batch) const {
  Job job;
  job.partition = partition;
  job.options = CommandDefaultsOf(core_, batch.bucket, partition);
  job.batch = std::move(batch);
  job.batch.answer_bytes_max =
      std::min(job.batch.answer_bytes_max, CommandBatch().answer_bytes_max);
  return job;
}

absl::Status CommandRouter::Check(const Job& job) const {
  const crdt::CommandSet* const set = core_.options.commands;
  const CommandBatch& batch = job.batch;
  if (set == nullptr || !IsRedisBucket(batch.bucket) ||
      (!job.from && !core_.flags.redis)) {
    return absl::InvalidArgumentError(
        "this node does not serve Redis commands for this bucket");
  }
  if (BytesOf(batch) > kCommandBatchBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the commands for one partition take ", BytesOf(batch),
                     " bytes; the limit is ", kCommandBatchBytesMax));
  }
  for (const crdt::Words& words : batch.commands) {
    const std::vector<absl::string_view> keys = set->KeysOf(words);
    const auto is_here = [&](absl::string_view key) {
      return PartitionOf(batch.bucket, key, core_.placement.partitions(),
                         /*by_slot=*/true) == job.partition;
    };
    if (keys.empty() || !std::ranges::all_of(keys, is_here)) {
      return absl::InvalidArgumentError(absl::StrCat(
          core_.placement.NameOf(core_.identity.self),
          " does not support this command or its keys for partition ",
          Index(job.partition)));
    }
  }
  if (jobs_.size() > core_.options.requests_in_flight_max) {
    return Overloaded(core_, "too many commands are in flight");
  }
  return absl::OkStatus();
}

void CommandRouter::Start(CommandRequest request, absl::Duration waited) {
  DOVETAIL_CHECK(core_.Owns(request.partition));
  Job job = NewJob(request.partition, std::move(request.batch));
  job.id = request.id;
  job.options.client = request.client;
  const absl::Duration time_left =
      job.options.timeout + homes_.times().ExtraWait(job.partition) - waited;
  Begin(std::move(job), time_left);
}

void CommandRouter::Begin(Job begun, absl::Duration time_left) {
  const uint64_t sequence = next_sequence_++;
  Job& job = jobs_.emplace(sequence, std::move(begun)).first->second;
  absl::Status fit = Check(job);
  if (fit.ok() && time_left <= absl::ZeroDuration()) {
    fit = Overloaded(core_, "the command timed out in the queue");
  }
  if (!fit.ok()) return Fail(sequence, job, fit);
  job.patience.deadline = core_.steady + time_left;
  Route(sequence, job);
}

void CommandRouter::Route(uint64_t sequence, Job& job) {
  // Its last hop may have ended beside a home that was just changing.
  const bool may_pass =
      job.hops < kHopsMax || core_.steady >= job.came + kPassAgainAfter;
  const absl::StatusOr<std::optional<NodeId>> home = homes_.Find(
      job.partition,
      {job.options.quorums == Quorums::kStrict, job.from, may_pass});
  // Just after its start a node reaches nobody, though all is well.
  const bool young = !homes_.times().HadTimeToConnect();
  if (!home.ok() && !young) return Fail(sequence, job, home.status());
  if (!home.ok() || !*home) {
    job.state = Job::State::kWaits;
    waiting_.emplace(job.partition, sequence);
    return alarms_.Set(sequence, job.patience, core_.steady + kPassAgainAfter);
  }
  waiting_.erase({job.partition, sequence});
  alarms_.Clear(sequence, job.patience);
  if (**home == core_.identity.self) {
    job.state = Job::State::kRuns;
    return runner_.Start(sequence, job.partition, std::move(job.batch),
                         job.options);
  }
  job.state = Job::State::kPassed;
  job.to = **home;
  job.receiver = core_.peers.linked().at(job.to);
  job.number = ++numbers_[{job.partition, job.receiver}];
  job.patience.deadline += kWayBack + core_.peers.AllowanceFor(job.to);
  ++core_.stats.commands_passed;
  Pass(sequence, job);
}

void CommandRouter::Pass(uint64_t sequence, Job& job) {
  const absl::Duration allowance = core_.peers.AllowanceFor(job.to);
  CommandWord word = PassedCommands{
      {core_.identity.actor, sequence},
      job.number,
      job.receiver,
      static_cast<uint8_t>(job.hops + 1),
      job.patience.deadline - kWayBack - allowance - core_.steady,
      std::move(job.batch)};
  core_.Send(job.to, job.partition, Encode(word), job.options.client);
  job.batch = std::move(std::get<PassedCommands>(word).batch);
  alarms_.Set(sequence, job.patience,
              core_.steady + kPassAgainAfter + allowance +
                  core_.peers.AllowanceFor(job.partition));
}

void CommandRouter::OnMessage(NodeId from, PartitionId partition,
                              const CommandMessage& message, ClientTag client,
                              absl::Duration waited) {
  absl::StatusOr<CommandWord> word = Decode(message);
  if (!word.ok()) {
    ++core_.stats.corruptions;
  } else if (auto* call = std::get_if<HomeCall>(&*word)) {
    homes_.OnCall(from, partition, std::move(*call));
  } else if (auto* answer = std::get_if<HomeAnswer>(&*word)) {
    homes_.OnAnswer(from, partition, std::move(*answer));
  } else if (const auto* attestation = std::get_if<Attestation>(&*word)) {
    homes_.doubts().OnAttestation(from, partition, *attestation);
  } else if (auto* passed = std::get_if<PassedCommands>(&*word)) {
    passed->timeout -= waited;
    OnPassed(from, partition, std::move(*passed), client);
  } else {
    OnDone(from, std::get<CommandsDone>(*std::move(word)));
  }
}

void CommandRouter::OnPassed(NodeId from, PartitionId partition,
                             PassedCommands passed, ClientTag client) {
  if (passed.receiver != core_.identity.actor) return;
  const crdt::Dot number{passed.ticket.incarnation, passed.number};
  crdt::EventSet& taken = taken_[partition];
  if (taken.Contains(number) &&
      !DOVETAIL_MUTANT("commands: what comes twice runs twice")) {
    if (under_way_.contains({partition, passed.ticket})) {
      core_.Send(from, partition, Encode(CommandsDone{passed.ticket, true}));
    }
    return;
  }
  taken.Insert(number);
  under_way_.emplace(partition, passed.ticket);
  Job job = NewJob(partition, std::move(passed.batch));
  job.from = from;
  job.options.client = client;
  job.ticket = passed.ticket;
  job.came = core_.steady;
  job.hops = std::min(passed.hops, kHopsMax);
  Begin(std::move(job),
        std::min(passed.timeout, core_.options.request_timeout_max));
}

void CommandRouter::OnDone(NodeId from, CommandsDone done) {
  const auto found = jobs_.find(done.ticket.sequence);
  if (done.ticket.incarnation != core_.identity.actor || found == jobs_.end()) {
    return;
  }
  auto& [sequence, job] = *found;
  const size_t count = job.batch.commands.size();
  const size_t answers = done.answers.size();
  if (job.state != Job::State::kPassed || job.to != from || answers > count ||
      (job.batch.transaction && answers > 0 && answers < count)) {
    return;
  }
  if (done.goes_on) {
    alarms_.Clear(sequence, job.patience);
    job.patience.deadline = core_.steady + job.options.timeout + kWayBack +
                            homes_.times().ExtraWait(job.partition);
    return alarms_.Set(sequence, job.patience, job.patience.next);
  }
  homes_.HeardOf(job.partition, done.home);
  job.own_writes = done.own_writes;
  End(sequence, job, std::move(done.answers), done.home);
}

bool CommandRouter::Writes(const Job& job) const {
  return std::ranges::any_of(job.batch.commands, [&](const crdt::Words& words) {
    return core_.options.commands->Writes(words);
  });
}

void CommandRouter::Fail(uint64_t sequence, Job& job, const absl::Status& why) {
  End(sequence, job, CommandAnswers(job.batch.commands.size(), why),
      core_.identity.self);
}

void CommandRouter::FailPassed(uint64_t sequence, Job& job,
                               absl::string_view why) {
  const std::string what =
      absl::StrCat(core_.placement.NameOf(job.to),
                   ", to which the command was forwarded, ", why);
  const absl::Status maybe = MarkMaybe(absl::UnavailableError(
      absl::StrCat(what, "; the write may still take effect")));
  CommandAnswers answers;
  for (const crdt::Words& words : job.batch.commands) {
    answers.emplace_back(core_.options.commands->Writes(words)
                             ? maybe
                             : absl::UnavailableError(what));
  }
  End(sequence, job, std::move(answers), core_.identity.self);
}

void CommandRouter::End(uint64_t sequence, Job& job, CommandAnswers answers,
                        NodeId home) {
  waiting_.erase({job.partition, sequence});
  alarms_.Clear(sequence, job.patience);
  job.state = Job::State::kDone;
  job.answers = std::move(answers);
  job.home = home;
  done_.push_back(sequence);
}

bool CommandRouter::Leave() {
  if (homes_.unused() && !core_.flags.redis) return true;
  if (homes_.Leave()) SendLeaveNotices(core_);
  return std::exchange(sequence_at_leave_, next_sequence_) == next_sequence_ &&
         jobs_.empty();
}

void CommandRouter::BeforeCommit(OnHomesChanged others) {
  homes_.HandBack(runner_.HasLongWrite());
  homes_.LookAtApplied();
  const std::set<PartitionId> changed = homes_.TakeChanged();
  for (const PartitionId partition : changed) {
    runner_.OnHomeChanged(partition);
    std::vector<uint64_t> waiting;
    for (auto it = waiting_.lower_bound({partition, 0});
         it != waiting_.end() && it->first == partition; ++it) {
      waiting.push_back(it->second);
    }
    for (const uint64_t sequence : waiting) Route(sequence, jobs_.at(sequence));
  }
  runner_.GoOn();
  others(changed);
  homes_.SendCalls();
}

void CommandRouter::AfterCommit(const std::vector<ClientReply>& written,
                                Output& output) {
  homes_.OnTurnCommitted();
  for (CommandRunner::Done& done : runner_.Finish(written)) {
    Job& job = jobs_.at(done.id);
    if (done.unrun) {
      job.batch = *std::move(done.unrun);
      job.state = Job::State::kWaits;
      alarms_.Set(done.id, job.patience, core_.steady);
      continue;
    }
    job.own_writes = done.own_writes;
    End(done.id, job, std::move(done.answers), core_.identity.self);
  }
  for (const uint64_t sequence : std::exchange(done_, {})) {
    Job job = std::move(jobs_.extract(sequence).mapped());
    if (!job.from) {
      output.commands.push_back(
          {job.id, std::move(job.answers), job.own_writes});
      continue;
    }
    under_way_.erase({job.partition, job.ticket});
    output.messages.push_back(
        {*job.from,
         {job.partition,
          Encode(CommandsDone{job.ticket, false, job.home,
                              std::move(job.answers), job.own_writes})}});
  }
}

void CommandRouter::OnPeerDown(NodeId peer, Now /*now*/) {
  for (auto& [sequence, job] : jobs_) {
    if (job.state != Job::State::kPassed || job.to != peer) continue;
    if (Writes(job)) {
      FailPassed(sequence, job, "is no longer reachable");
    } else {
      Route(sequence, job);
    }
  }
}

void CommandRouter::OnTimers(Now now) {
  while (const std::optional<uint64_t> sequence = alarms_.Take(now)) {
    Job& job = jobs_.at(*sequence);
    const bool late = job.patience.deadline <= now.steady;
    if (job.state == Job::State::kPassed) {
      late ? FailPassed(*sequence, job, "did not respond in time")
           : Pass(*sequence, job);
    } else if (late) {
      Fail(*sequence, job,
           absl::UnavailableError(
               absl::StrCat("partition ", Index(job.partition),
                            " has no leaseholder: timed out waiting for a "
                            "majority of replicas; nothing was done")));
    } else {
      Route(*sequence, job);
    }
  }
}

}  // namespace dovetail::replica

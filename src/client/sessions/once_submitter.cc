#include "src/client/sessions/once_submitter.h"

#include <algorithm>
#include <future>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/json/mutators.h"
#include "crdt/limits.h"
#include "crdt/path.h"
#include "crdt/types/hll.h"
#include "net/new_position.h"
#include "replica/hash.h"
#include "replica/retry_after.h"
#include "src/client/connection/steady_clock.h"
#include "src/client/dispatch/packing.h"

namespace dovetail::internal {
namespace {

constexpr absl::Duration kRetryPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kPauseMax = absl::Milliseconds(500);
// An attempt gets a part of the time, so that some is left for other nodes.
constexpr int kAttempts = 4;
constexpr absl::Duration kAttemptMin = absl::Milliseconds(200);
// Waiting in one partition; one more fails.
constexpr size_t kWaitingMax = 10'000;

// Last words only save space, so an end does not wait long for them.
constexpr absl::Duration kLastWordsTimeout = absl::Milliseconds(500);

// Only these say for certain that the operation had no effect, here or later.
bool HadNoEffect(const absl::Status& status) {
  return !MayHaveTakenEffect(status) &&
         (absl::IsInvalidArgument(status) ||
          absl::IsResourceExhausted(status) ||
          absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status));
}

bool IsFinal(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status);
}

bool IsPatch(const Mutation& operation) {
  return operation.verb == crdt::Verb::kPatch;
}

bool HasEdits(const std::vector<Mutation>& operations) {
  return std::ranges::count(operations, crdt::Verb::kEdit, &Mutation::verb) > 0;
}

bool IsTtl(const Mutation& operation) {
  return operation.verb == crdt::Verb::kExpireIn;
}

ClusterTime::Local LocalClocks() { return {absl::Now(), SteadyNow()}; }

// Whether all that it observes is when the object expires, which every page
// has.
bool IsOfExpiry(const Mutation& operation) {
  return operation.verb == crdt::Verb::kExpireIn ||
         operation.verb == crdt::Verb::kExpireAt ||
         operation.verb == crdt::Verb::kPersist;
}

// Whether operation `index` is to carry what its hll has (crdt::CarrySketch):
// not what the batch has deleted before it.
bool NeedsSketch(const std::vector<Mutation>& batch, size_t index) {
  return crdt::AddsToHll(batch[index]) && crdt::Validate(batch[index]).ok() &&
         std::none_of(batch.begin(),
                      batch.begin() + static_cast<ptrdiff_t>(index),
                      [&](const Mutation& earlier) {
                        return earlier.verb == crdt::Verb::kDelete &&
                               earlier.object == batch[index].object;
                      });
}

// Then only a whole token can tell whether anything is left of its object.
bool FollowsRemoval(absl::Span<const Mutation> batch, size_t index) {
  return std::ranges::any_of(batch.first(index), [&](const Mutation& earlier) {
    return earlier.object == batch[index].object &&
           earlier.verb != crdt::Verb::kAdd &&
           earlier.verb != crdt::Verb::kWrite;
  });
}

absl::Status CarryRead(const crdt::ReadResult& read, Mutation& operation) {
  const std::vector<std::string>& values = read.view.values;
  const auto seen = crdt::Sketch::Decode(values.empty() ? "" : values.front());
  if (!seen)
    return absl::InvalidArgumentError(
        "the node returned an invalid HyperLogLog sketch");
  crdt::CarrySketch(*seen, *read.token, operation);
  return absl::OkStatus();
}

// The reads that show what `operation` is to remove or to replace.
std::vector<replica::ReadRequest> ReadsFor(const Mutation& operation) {
  replica::ReadRequest read;
  read.spec.object = operation.object;
  read.spec.fields = operation.fields;
  read.spec.want_token = true;
  if (operation.verb == crdt::Verb::kRemoveField) {
    read.spec.fields.push_back(operation.child);
  }
  if (IsOfExpiry(operation)) read.spec.limit = 1;
  if (operation.elements.empty() || crdt::AddsToHll(operation) ||
      operation.object.type == Type::kJson)
    return {read};
  std::vector<replica::ReadRequest> reads;
  for (const std::string& element : operation.elements) {
    read.spec.element = element;
    reads.push_back(read);
  }
  return reads;
}

}  // namespace

OnceSubmitter::OnceSubmitter(std::unique_ptr<Caller> caller,
                             crdt::ActorId session, uint32_t partitions)
    : caller_(std::move(caller)), session_(session), partitions_(partitions) {}

OnceSubmitter::~OnceSubmitter() {
  closing_ = true;
  SayLastWords();
  caller_->Stop();
  // The client's thread has ended: what it leaves is failed here.
  const absl::Status closed = absl::UnavailableError(
      "the session was closed before the response arrived; the operation may "
      "have taken effect");
  for (auto& [id, lane] : lanes_) {
    for (auto& job : lane.jobs) {
      if (job->done == nullptr) continue;
      job->done(job->prepared
                    ? net::MarkMaybe(closed)
                    : absl::UnavailableError("the session was closed"));
    }
  }
}

void OnceSubmitter::SayLastWords() {
  // The wait ends when the last holder of the promise lets go of it.
  auto unanswered = std::make_shared<std::promise<void>>();
  const std::future<void> answered = unanswered->get_future();
  caller_->Post([this, unanswered = std::move(unanswered)] {
    ended_ = true;
    CallOptions options;
    options.write = Level::One();
    options.timeout = kLastWordsTimeout;
    for (const auto& [id, lane] : lanes_) {
      const std::optional<Prepared> word = lane.writer.PrepareLastWord();
      if (!word || !lane.jobs.empty()) continue;
      caller_->Submit(replica::WriteRequest{word->operations, word->id},
                      options, [unanswered](const Result&) {});
    }
  });
  answered.wait_for(absl::ToChronoNanoseconds(kLastWordsTimeout));
}

void OnceSubmitter::Submit(Operation operation, const CallOptions& options,
                           absl::AnyInvocable<void(Result)> done) {
  if (!IsMutation(operation)) {
    return caller_->Submit(std::move(operation), options, std::move(done));
  }
  // Shared, since a std::function must be copyable; there is one owner.
  auto job = std::make_shared<std::unique_ptr<Job>>(std::make_unique<Job>());
  (*job)->request = std::get<replica::WriteRequest>(std::move(operation));
  (*job)->options = options;
  (*job)->deadline = caller_->Deadline(options.timeout);
  (*job)->done = std::move(done);
  if (!caller_->Post([this, job] { Enqueue(std::move(*job)); })) {
    (*job)->done(absl::UnavailableError("the session was closed"));
  }
}

absl::StatusOr<OnceSubmitter::LaneId> OnceSubmitter::LaneOf(
    const replica::WriteRequest& request) const {
  std::optional<LaneId> lane;
  for (const Mutation& operation : request.operations) {
    const LaneId its = replica::PartitionOf(operation.object.bucket,
                                            operation.object.key, partitions_);
    if (lane && *lane != its) {
      return absl::InvalidArgumentError(
          "all keys of an atomic batch must be in one partition; keys that "
          "share a {tag} share a partition");
    }
    lane = its;
  }
  if (!lane) return absl::InvalidArgumentError("the write has no operations");
  return *lane;
}

void OnceSubmitter::Enqueue(std::unique_ptr<Job> job) {
  const absl::StatusOr<LaneId> lane = LaneOf(job->request);
  if (!lane.ok()) return job->done(lane.status());
  if (ended_)
    return job->done(absl::UnavailableError("the session was closed"));
  if (in_doubt_.size() >= OnceSession::kInDoubtMax) {
    return job->done(absl::ResourceExhaustedError(
        absl::StrCat(in_doubt_.size(),
                     " operations of the session are in doubt (kInDoubtMax): "
                     "Resolve() them first")));
  }
  const auto waiting = lanes_.find(*lane);
  if (waiting != lanes_.end() && waiting->second.jobs.size() >= kWaitingMax) {
    return job->done(absl::ResourceExhaustedError(
        absl::StrCat(kWaitingMax,
                     " operations of the session are already queued for this "
                     "partition, which is the limit")));
  }
  Add(*lane, std::move(job));
}

void OnceSubmitter::Add(LaneId id, std::unique_ptr<Job> job) {
  Lane& lane = lanes_.try_emplace(id, session_).first->second;
  job->pause = kRetryPauseMin;
  lane.jobs.push_back(std::move(job));
  if (lane.jobs.size() == 1) Begin(id);
}

void OnceSubmitter::Begin(LaneId id) {
  Job& job = *lanes_.at(id).jobs.front();
  if (job.prepared) return Send(id);
  job.read_status = absl::OkStatus();
  ReadTokens(id, job);
}

void OnceSubmitter::ReadTokens(LaneId id, Job& job) {
  CallOptions options;
  options.timeout = AttemptTimeout(job);
  job.connection = caller_->connection();
  std::vector<std::pair<size_t, replica::ReadRequest>> reads;
  std::vector<Mutation>& operations = job.request.operations;
  if (std::ranges::any_of(operations, IsPatch)) options.read = job.options.read;
  for (size_t i = 0; i < operations.size(); ++i) {
    if (!crdt::NeedsToken(operations[i]) && !NeedsSketch(operations, i)) {
      continue;
    }
    if (crdt::NeedsToken(operations[i])) job.without_token.push_back(i);
    for (replica::ReadRequest& read : ReadsFor(operations[i])) {
      read.spec.token_for_expiry =
          operations[i].object.type == Type::kJson
              ? operations[i].verb != crdt::Verb::kPatch
              : IsOfExpiry(operations[i]) && !FollowsRemoval(operations, i);
      reads.emplace_back(i, std::move(read));
    }
  }
  const bool needs_time = std::ranges::any_of(operations, IsTtl) &&
                          cluster_time_.NeedsReading(LocalClocks());
  job.reads_left = reads.size() + (needs_time ? 1 : 0);
  if (job.reads_left == 0) return Prepare(id, job);
  if (needs_time) ReadTime(id, options.timeout);
  for (auto& [operation, read] : reads) {
    caller_->Submit(std::move(read), options,
                    [this, id, index = operation](Result result) {
                      OnToken(id, index, std::move(result));
                    });
  }
}

void OnceSubmitter::OnToken(LaneId id, size_t operation, Result result) {
  Job& job = *lanes_.at(id).jobs.front();
  job.read_status.Update(result.status());
  if (result.ok()) {
    auto* read = std::get_if<replica::ReadReply>(&*result);
    if (read == nullptr || !read->result.token) {
      job.read_status.Update(
          absl::InvalidArgumentError("the node's response has no token"));
    } else if (IsPatch(job.request.operations[operation])) {
      const auto entries = crdt::EntriesOf(*read->result.token);
      job.read_status.Update(entries.status());
      if (entries.ok())
        job.documents[job.request.operations[operation].object] = **entries;
    } else if (crdt::AddsToHll(job.request.operations[operation])) {
      job.read_status.Update(
          CarryRead(read->result, job.request.operations[operation]));
    } else if (read->result.more &&
               !IsOfExpiry(job.request.operations[operation])) {
      job.read_status.Update(
          absl::InvalidArgumentError("too large to remove in one exactly-once "
                                     "operation; remove it in parts"));
    } else {
      Mutation& mutation = job.request.operations[operation];
      Token token{mutation.object, crdt::Path::OfFields(mutation.fields), {}};
      if (mutation.observed) token = *std::move(mutation.observed);
      token.leaves.merge(read->result.token->leaves);
      mutation.observed = std::move(token);
    }
  }
  FinishRead(id, job);
}

void OnceSubmitter::ReadTime(LaneId id, absl::Duration timeout) {
  caller_->AskTime(timeout, [this, id, asked_at = SteadyNow()](
                                const absl::StatusOr<net::Hello>& hello) {
    if (hello.ok()) {
      const bool confirmed = hello->time_ms != 0;
      const uint64_t time_ms = confirmed ? hello->time_ms : hello->own_time_ms;
      if (time_ms != 0 && time_ms < crdt::kExpiresMsMax) {
        cluster_time_.Learn(absl::FromUnixMillis(static_cast<int64_t>(time_ms)),
                            asked_at, LocalClocks(), confirmed);
      }
    }
    Job& job = *lanes_.at(id).jobs.front();
    job.read_status.Update(hello.status());
    FinishRead(id, job);
  });
}

void OnceSubmitter::FinishRead(LaneId id, Job& job) {
  if (--job.reads_left > 0) return;
  if (job.read_status.ok()) return Prepare(id, job);
  job.ForgetTokens();
  const bool over_limit = replica::IsOverLimit(job.read_status);
  if (IsFinal(job.read_status) || over_limit)
    return Finish(id, job.read_status);
  TryAgain(id, job.read_status, &OnceSubmitter::Begin);
}

// Tokens of one reading only: the next attempt reads all of them again.
void OnceSubmitter::Job::ForgetTokens() {
  for (const size_t index : std::exchange(without_token, {}))
    request.operations[index].observed.reset();
}

void OnceSubmitter::Prepare(LaneId id, Job& job) {
  const crdt::Timestamp stamp =
      clock_.Next(static_cast<uint64_t>(absl::ToUnixMillis(absl::Now())));
  for (Mutation& one : job.request.operations)
    net::SeedPositions(one, source());
  if (crdt::HasConditions(job.request.operations))
    job.writer_before = lanes_.at(id).writer;
  // Patches are kept, in case they have to be resolved again.
  std::vector<Mutation> operations =
      job.documents.empty() ? std::exchange(job.request.operations, {})
                            : job.request.operations;
  const auto cluster_ms = static_cast<uint64_t>(
      absl::ToUnixMillis(cluster_time_.At(LocalClocks())));
  for (Mutation& one : operations) {
    if (IsTtl(one)) crdt::MakeAbsolute(one, cluster_ms);
  }
  job.appended = crdt::NeverAfterPersists(operations).size();
  auto prepared = lanes_.at(id).writer.Prepare(
      std::move(operations), stamp, std::exchange(job.documents, {}));
  if (absl::IsFailedPrecondition(prepared.status()))
    return FinishAfterConditions(id, job, prepared.status());
  if (!prepared.ok()) return Finish(id, prepared.status());
  job.prepared = *std::move(prepared);
  Send(id);
}

void OnceSubmitter::FinishAfterConditions(LaneId id, Job& job,
                                          const absl::Status& why) {
  replica::WriteRequest check;
  for (const Mutation& one : job.request.operations) {
    if (crdt::IsCondition(one.verb)) check.operations.push_back(one);
  }
  if (check.operations.empty()) return Finish(id, why);
  CallOptions options = job.options;
  options.timeout = AttemptTimeout(job);
  caller_->Submit(std::move(check), options, [this, id, why](Result result) {
    Finish(id, IsConditionFailed(result.status()) ? result.status() : why);
  });
}

absl::Duration OnceSubmitter::AttemptTimeout(const Job& job) const {
  const absl::Duration left = job.deadline - SteadyNow();
  const absl::Duration whole =
      caller_->Deadline(job.options.timeout) - SteadyNow();
  return std::max(std::min(left, (1 + job.timeouts) *
                                     std::max(whole / kAttempts, kAttemptMin)),
                  absl::Milliseconds(1));
}

void OnceSubmitter::Send(LaneId id) {
  Job& job = *lanes_.at(id).jobs.front();
  CallOptions options = job.options;
  options.timeout = AttemptTimeout(job);
  job.connection = caller_->connection();
  replica::WriteRequest request{job.prepared->operations, job.prepared->id};
  // Another node may have applied it, so this one must not refuse a lost edit.
  if (job.in_doubt && HasEdits(request.operations) &&
      !crdt::HasConditions(request.operations))
    request.offline.emplace();
  caller_->Submit(std::move(request), options, [this, id](Result result) {
    OnResult(id, std::move(result));
  });
}

void OnceSubmitter::OnResult(LaneId id, Result result) {
  Job& job = *lanes_.at(id).jobs.front();
  if (result.ok()) {
    auto* const reply = std::get_if<replica::WriteReply>(&*result);
    if (reply != nullptr && reply->not_observed.size() > job.appended)
      reply->not_observed.resize(reply->not_observed.size() - job.appended);
    if (reply == nullptr || reply->lost_entries.empty())
      return Finish(id, std::move(result));
    job.prepared.reset();  // nothing is in doubt
    return Finish(id, net::MarkMaybe(absl::FailedPreconditionError(
                          "the write was applied, but a value that it edits "
                          "has been removed or replaced meanwhile")));
  }
  if (IsConditionFailed(result.status()))
    return OnConditionFailed(id, result.status());
  const bool is_conditional = crdt::HasConditions(job.prepared->operations);
  if (absl::IsFailedPrecondition(result.status()) && !job.in_doubt &&
      !MayHaveTakenEffect(result.status()) &&
      HasEdits(job.prepared->operations)) {
    if (job.request.operations.empty()) return Finish(id, std::move(result));
    // The document has changed since it was read for a patch.
    lanes_.at(id).writer.Forget(*std::exchange(job.prepared, std::nullopt));
    job.ForgetTokens();
    return TryAgain(id, result.status(), &OnceSubmitter::Begin);
  }
  // Every release that takes edits marks the errors whose outcome is unknown.
  job.in_doubt |= is_conditional || HasEdits(job.prepared->operations)
                      ? MayHaveTakenEffect(result.status())
                      : !HadNoEffect(result.status());
  if (absl::IsDeadlineExceeded(result.status())) ++job.timeouts;
  if (IsFinal(result.status()) ||
      (is_conditional && absl::IsFailedPrecondition(result.status())))
    return Finish(id, std::move(result));
  TryAgain(id, result.status(), &OnceSubmitter::Send);
}

void OnceSubmitter::OnConditionFailed(LaneId id, const absl::Status& why) {
  Lane& lane = lanes_.at(id);
  Job& job = *lane.jobs.front();
  if (!job.in_doubt) {
    job.prepared.reset();
    lane.writer = *std::move(job.writer_before);
    return Finish(id, why);
  }
  Finish(id, absl::FailedPreconditionError(absl::StrCat(
                 why.message(),
                 " by this attempt, but an earlier one was never answered")));
}

void OnceSubmitter::TryAgain(LaneId id, const absl::Status& why,
                             void (OnceSubmitter::*next)(LaneId)) {
  Job& job = *lanes_.at(id).jobs.front();
  if (closing_) return;  // the destructor answers
  job.pause = std::max(job.pause,
                       net::RetryAfterOf(why).value_or(absl::ZeroDuration()));
  if (SteadyNow() + job.pause >= job.deadline) return Finish(id, why);
  // Overload is no reason to change nodes. Nor is a limit, unless another node
  // may have applied the operation: that one would accept it again.
  const bool stays = absl::IsResourceExhausted(why) &&
                     (!job.in_doubt || net::RetryAfterOf(why).has_value());
  // Of all that failed over one connection, only the first gives it up.
  if (!stays && job.connection == caller_->connection()) caller_->NextNode();
  caller_->After(job.pause, [this, id, next] { (this->*next)(id); });
  job.pause = std::min(2 * job.pause, kPauseMax);
}

void OnceSubmitter::Finish(LaneId id, Result result) {
  if (closing_) return;
  Lane& lane = lanes_.at(id);
  const std::unique_ptr<Job> job = std::move(lane.jobs.front());
  lane.jobs.pop_front();
  if (!result.ok() && job->prepared) {
    lane.writer.Forget(*job->prepared);
    if (job->in_doubt) {
      result = net::MarkMaybe(absl::Status(
          result.status().code(),
          absl::StrCat(
              absl::StripSuffix(result.status().message(),
                                "; nothing was written"),
              "; the operation is in doubt; call Resolve() to retry it")));
      in_doubt_.push_back({id, job->options, *std::move(job->prepared)});
      in_doubt_count_ = in_doubt_.size();
    }
  }
  job->done(std::move(result));
  if (!lane.jobs.empty()) {
    // Not from here: a long queue of failures would nest as deep.
    caller_->After(absl::ZeroDuration(), [this, id] { Begin(id); });
  }
}

void OnceSubmitter::Resolve(absl::Duration timeout,
                            std::function<void(absl::Status)> done) {
  const bool posted = caller_->Post([this, timeout, done] {
    std::vector<Doubtful> all = std::exchange(in_doubt_, {});
    in_doubt_count_ = 0;
    if (all.empty()) return done(absl::OkStatus());
    struct Outcome {
      size_t left;
      absl::Status status;
    };
    auto outcome = std::make_shared<Outcome>(Outcome{all.size(), {}});
    for (Doubtful& each : all) {
      auto job = std::make_unique<Job>();
      job->options = each.options;
      job->options.timeout = timeout;
      job->deadline = caller_->Deadline(timeout);
      job->prepared = std::move(each.prepared);
      job->in_doubt = true;
      job->done = [outcome, done](Result result) {
        outcome->status.Update(result.status());
        if (--outcome->left == 0) done(outcome->status);
      };
      Add(each.partition, std::move(job));
    }
  });
  if (!posted) done(absl::UnavailableError("the session was closed"));
}

}  // namespace dovetail::internal

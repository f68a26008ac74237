#include "src/client/live_runner.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/client/answers.h"
#include "src/client/awaited.h"
#include "src/client/make_lookup.h"
#include "src/client/queries.h"

namespace dovetail {
namespace internal {
namespace {

// With more changed keys than this, the query is run instead.
constexpr size_t kChangedKeysMax = 100'000;
constexpr size_t kLiveReadsPerStep = 128;
constexpr absl::Duration kLiveRetryPause = absl::Milliseconds(500);
// The clocks of the nodes may be behind.
constexpr absl::Duration kExpiryRecheckPause = absl::Milliseconds(250);
constexpr absl::Duration kLaggingRerunPause = absl::Seconds(5);

bool IsFinalForLiveQuery(const absl::Status& error) {
  return absl::IsInvalidArgument(error) || absl::IsPermissionDenied(error) ||
         absl::IsFailedPrecondition(error);
}

}  // namespace

absl::StatusOr<std::unique_ptr<LiveRunner>> LiveRunner::Create(
    absl::string_view bucket, const DocumentQuery& query,
    const ReadOptions& options, OnLiveResult deliver) {
  if (!deliver)
    return absl::InvalidArgumentError("the live query has no callback");
  DOVETAIL_ASSIGN_OR_RETURN(
      auto matcher, replica::Matcher::Compile(std::string(bucket), query));
  return std::unique_ptr<LiveRunner>(new LiveRunner(
      std::move(matcher), AsCallOptions(options), std::move(deliver)));
}

LiveRunner::LiveRunner(replica::Matcher matcher, const CallOptions& options,
                       OnLiveResult deliver)
    : bucket_(matcher.bucket()),
      options_(options),
      deliver_(std::move(deliver)),
      result_(std::move(matcher)) {}

LiveRunner::~LiveRunner() {
  if (feed_ == nullptr) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  told_.notify_one();
  feed_->Stop();
  thread_.join();
}

void LiveRunner::Start(std::unique_ptr<LiveFeed> feed) {
  feed_ = std::move(feed);
  thread_ = std::thread(&LiveRunner::Run, this);
}

void LiveRunner::Work::Add(Work more) {
  keys.merge(more.keys);
  for (auto& [partition, token] : more.seen) seen[partition] = std::move(token);
  if (more.held) held = more.held;
  rerun |= more.rerun || keys.size() > kChangedKeysMax;
  if (rerun) keys.clear();
}

void LiveRunner::Tell(const News& news) {
  Work more{{}, {}, news.rerun, news.held};
  for (const ObjectId& object : news.changed) {
    if (object.type == Type::kJson) more.keys.insert(object.key);
  }
  for (const replica::SessionToken& token : news.seen)
    more.seen[token.partition] = token;
  const std::lock_guard lock(mutex_);
  work_.Add(std::move(more));
  end_.Update(Unshared(news.end));
  has_news_ = true;
  told_.notify_one();
}

absl::Status LiveRunner::trouble() const {
  absl::Status of_feed = feed_->trouble();
  const std::lock_guard lock(mutex_);
  return trouble_.ok() ? of_feed : Unshared(trouble_);
}

bool LiveRunner::TakeWork(absl::Time not_before) {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    const absl::Time due =
        std::max(not_before, has_news_ ? absl::InfinitePast()
                                       : std::min(wake_at_, rerun_at_));
    const absl::Duration left = due - absl::Now();
    if (left <= absl::ZeroDuration()) break;
    told_.wait_for(
        lock, absl::ToChronoMicroseconds(std::min(left, absl::Minutes(1))));
  }
  has_news_ = false;
  taken_.Add(std::exchange(work_, {}));
  return !stopping_;
}

void LiveRunner::Run() {
  for (absl::Time not_before = absl::InfinitePast(); TakeWork(not_before);) {
    const absl::Status refreshed = Refresh();
    if (stopping_) return;
    {
      const std::lock_guard lock(mutex_);
      trouble_ = Unshared(refreshed);
    }
    if (IsFinalForLiveQuery(refreshed)) return deliver_(refreshed);
    if (!refreshed.ok()) wake_at_ = not_before = absl::Now() + kLiveRetryPause;
    if (!refreshed.ok() || !has_run_) continue;
    absl::StatusOr<FoundDocuments> found =
        result_.Current(taken_.held.value_or(Held::kWhole));
    if (!found.ok()) return deliver_(found);
    if (*found == delivered_) continue;
    deliver_(found);
    delivered_ = *std::move(found);
  }
}

absl::Status LiveRunner::Refresh() {
  if (const std::lock_guard lock(mutex_); !end_.ok()) return Unshared(end_);
  const absl::Time now = absl::Now();
  for (std::string& key :
       result_.ExpiredKeys(static_cast<uint64_t>(absl::ToUnixMillis(now))))
    taken_.keys.insert(std::move(key));
  const bool lagged = rerun_at_ <= now;
  if (has_run_ && !taken_.rerun) DOVETAIL_RETURN_IF_ERROR(ReadChanged());
  taken_.rerun |= lagged || result_.NeedsRun();
  if (taken_.rerun) DOVETAIL_RETURN_IF_ERROR(Rerun());
  if (lagged) rerun_at_ = absl::InfiniteFuture();
  const uint64_t expiry_ms = result_.NextExpiryMs();
  wake_at_ =
      expiry_ms == UINT64_MAX
          ? absl::InfiniteFuture()
          : std::max(absl::FromUnixMillis(static_cast<int64_t>(expiry_ms)),
                     now + kExpiryRecheckPause);
  return absl::OkStatus();
}

absl::Status LiveRunner::Rerun() {
  size_t token_bytes = 0;
  for (const auto& [partition, token] : taken_.seen)
    token_bytes += token.Encode().size();
  lists_with_tokens_ = token_bytes <= replica::kListSessionBytesMax;
  if (!lists_with_tokens_)
    rerun_at_ = std::min(rerun_at_, absl::Now() + kLaggingRerunPause);
  DOVETAIL_RETURN_IF_ERROR(
      result_.Reset(FinishRun(*this, result_.NewRun(), options_)));
  has_run_ = true;
  taken_.rerun = false;
  taken_.keys.clear();
  return absl::OkStatus();
}

absl::Status LiveRunner::ReadChanged() {
  while (!taken_.keys.empty()) {
    std::map<std::string, Awaited<Result>> reads;
    for (const std::string& key : taken_.keys) {
      if (reads.size() == kLiveReadsPerStep) break;
      replica::ReadRequest read;
      read.spec.object = {bucket_, key, Type::kJson};
      Submit(std::move(read), options_,
             [&answer = reads[key]](Result it) { answer.Set(std::move(it)); });
    }
    absl::Status error;
    for (auto& [key, answer] : reads) {
      auto read = ToReadReply(answer.Take());
      const absl::Status updated =
          read.ok() ? result_.Update(key, std::move(read->result))
                    : read.status();
      if (updated.ok()) taken_.keys.erase(key);
      error.Update(updated);
    }
    DOVETAIL_RETURN_IF_ERROR(error);
  }
  return absl::OkStatus();
}

void LiveRunner::Submit(Operation operation, const CallOptions& options,
                        absl::AnyInvocable<void(Result)> done) {
  if (stopping_) return done(absl::CancelledError("the live query was closed"));
  auto& read = std::get<replica::ReadRequest>(operation);
  if (!taken_.seen.empty()) {
    const auto token = taken_.seen.find(replica::PartitionOf(
        bucket_, read.spec.object.key, taken_.seen.begin()->second.partitions));
    if (token != taken_.seen.end()) read.session = token->second;
  }
  feed_->submitter().Submit(std::move(operation), options, std::move(done));
}

void LiveRunner::SubmitList(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<replica::ListReply>)> done) {
  if (stopping_) return done(absl::CancelledError("the live query was closed"));
  for (const auto& [partition, token] : taken_.seen) {
    if (lists_with_tokens_) request.session.push_back(token);
  }
  feed_->submitter().lister().SubmitList(std::move(request), options,
                                         std::move(done));
}

void LiveRunner::SubmitIndexes(
    replica::IndexRequest request,
    absl::AnyInvocable<
        void(absl::StatusOr<std::vector<replica::IndexDefinition>>)>
        done) {
  feed_->submitter().lister().SubmitIndexes(std::move(request),
                                            std::move(done));
}

}  // namespace internal

LiveQuery::LiveQuery(std::unique_ptr<internal::LiveRunner> runner)
    : runner_(std::move(runner)) {}
LiveQuery::~LiveQuery() = default;
absl::Status LiveQuery::trouble() const { return runner_->trouble(); }

}  // namespace dovetail

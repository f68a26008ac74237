#include "src/client/changes/live_runner.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "src/client/connection/awaited.h"
#include "src/client/dispatch/make_lookup.h"
#include "src/client/operations/answers.h"

namespace dovetail {
namespace internal {

absl::StatusOr<std::unique_ptr<LiveRunner>> LiveRunner::Create(
    absl::string_view bucket, const DocumentQuery& query,
    const ReadOptions& options, OnLiveResult deliver) {
  if (!deliver)
    return absl::InvalidArgumentError("the live query has no callback");
  DOVETAIL_ASSIGN_OR_RETURN(
      auto matcher, QueryRefresher::Compile(std::string(bucket), query));
  return std::unique_ptr<LiveRunner>(new LiveRunner(
      std::move(matcher), AsCallOptions(options), std::move(deliver)));
}

LiveRunner::~LiveRunner() {
  if (feed_ == nullptr) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  refresher_.Cancel();
  told_.notify_one();
  feed_->Stop();
  thread_.join();
}

void LiveRunner::Start(std::unique_ptr<LiveFeed> feed) {
  feed_ = std::move(feed);
  thread_ = std::thread(&LiveRunner::Run, this);
}

void LiveRunner::Tell(LiveWork work) {
  const std::lock_guard lock(mutex_);
  if (!news_) news_.emplace();
  news_->Add(std::move(work));
  told_.notify_one();
}

absl::Status LiveRunner::trouble() const {
  absl::Status of_feed = feed_->trouble();
  const std::lock_guard lock(mutex_);
  return trouble_.ok() ? of_feed : Unshared(trouble_);
}

bool LiveRunner::AwaitWork() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (news_) refresher_.Add(*std::exchange(news_, std::nullopt));
    const absl::Duration left = refresher_.due() - absl::Now();
    if (left <= absl::ZeroDuration()) return true;
    told_.wait_for(
        lock, absl::ToChronoMicroseconds(std::min(left, absl::Minutes(1))));
  }
  return false;
}

void LiveRunner::Run() {
  while (AwaitWork()) {
    Awaited<absl::Status> done;
    refresher_.Refresh(feed_->submitter(), [&done](const absl::Status& it) {
      done.Set(Unshared(it));
    });
    const absl::Status refreshed = done.Take();
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) return;
      trouble_ = refreshed.ok() ? refresher_.Shortfall() : Unshared(refreshed);
    }
    if (!refresher_.Conclude(refreshed)) return;
  }
}

}  // namespace internal

LiveQuery::LiveQuery(std::unique_ptr<internal::LiveRunner> runner)
    : runner_(std::move(runner)) {}
LiveQuery::~LiveQuery() = default;
absl::Status LiveQuery::trouble() const { return runner_->trouble(); }

}  // namespace dovetail

#include "src/client/watch.h"

#include <utility>

#include "crdt/check.h"
#include "src/client/changes/live_runner.h"
#include "src/client/changes/watch_runner.h"

namespace dovetail {
namespace internal {
namespace {

class WatchFeed final : public LiveFeed {
 public:
  explicit WatchFeed(std::unique_ptr<WatchRunner> watch)
      : watch_(std::move(watch)) {}

  Submitter& submitter() override { return watch_->caller(); }
  void Stop() override { watch_->caller().Stop(); }
  absl::Status trouble() const override { return watch_->trouble(); }

 private:
  const std::unique_ptr<WatchRunner> watch_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<LiveQuery>> StartLiveQuery(
    std::unique_ptr<LiveRunner> runner,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<WatchRunner>>(
        std::function<void(const Changes&)>)>
        watch) {
  const auto tell =
      FeedFromWatch(std::bind_front(&LiveRunner::Tell, runner.get()));
  DOVETAIL_ASSIGN_OR_RETURN(std::unique_ptr<WatchRunner> started, watch(tell));
  runner->Start(std::make_unique<WatchFeed>(std::move(started)));
  return std::make_unique<LiveQuery>(std::move(runner));
}

}  // namespace internal

Watcher::Watcher(std::unique_ptr<internal::WatchRunner> runner)
    : runner_(std::move(runner)) {}
Watcher::~Watcher() = default;
absl::Status Watcher::trouble() const { return runner_->trouble(); }

}  // namespace dovetail

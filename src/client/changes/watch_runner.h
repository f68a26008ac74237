// Drives a replica::NameWatch over a connection of its own, on the thread of
// that connection.
#ifndef DOVETAIL_SRC_CLIENT_CHANGES_WATCH_RUNNER_H_
#define DOVETAIL_SRC_CLIENT_CHANGES_WATCH_RUNNER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/follow/name_watch.h"
#include "src/client/live_query.h"
#include "src/client/once_session.h"
#include "src/client/sessions/sealed_view.h"
#include "src/client/watch.h"

namespace dovetail::internal {

class WatchRunner {
 public:
  // Sends an encoded question by the caller, which goes from node to node until
  // one answers or the time is over; calls back on the caller's thread.
  using Ask = std::function<void(
      std::string ask, absl::Duration timeout,
      absl::AnyInvocable<void(absl::StatusOr<std::string>)> done)>;

  WatchRunner(std::unique_ptr<Caller> caller, Ask ask,
              const replica::Subscription& keys, uint32_t partitions,
              std::function<void(const Changes&)> changed,
              replica::NameWatch::Existing existing);
  ~WatchRunner() { caller_->Stop(); }

  // Blocks to check the permission. Errors: as of Client::Watch.
  absl::Status Start(absl::string_view cursor);
  // Instead of that: a refusal comes as a change. Errors: of the cursor.
  absl::Status Begin(absl::string_view cursor = "");
  // On the caller's thread. In between, it asks for nothing and tells nothing.
  void Pause() { is_paused_ = true; }
  void Resume();
  absl::Status trouble() const;
  Caller& caller() { return *caller_; }

 private:
  void Turn();
  // As far as no news wait for seals.
  void TakeAnswers();
  // Tells `news_` once its tokens from this one on are short.
  void SealAndTell(size_t token);
  void OnSealRead(size_t token, const Result& result);
  // A request fails only at its deadline, long after the last node has gone.
  void MonitorConnection();
  void UpdateTrouble();
  void SetTrouble(const absl::Status& now);

  const std::unique_ptr<Caller> caller_;
  const Ask ask_;
  const replica::Subscription keys_;
  const std::function<void(const Changes&)> changed_;
  replica::NameWatch watch_;
  std::deque<std::pair<uint64_t, absl::StatusOr<std::string>>> answers_;
  // Not told yet. The watch stands still meanwhile, so its cursor is theirs.
  std::optional<replica::NameWatch::News> news_;
  std::map<replica::PartitionId, SealedView> sealed_;
  bool ended_ = false;
  bool is_paused_ = false;
  absl::Duration turn_at_ = absl::InfiniteDuration();

  mutable std::mutex mutex_;
  absl::Status trouble_;
};

// Starts a live query with the runner that `watch` makes for a callback.
absl::StatusOr<std::unique_ptr<LiveQuery>> StartLiveQuery(
    std::unique_ptr<LiveRunner> runner,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<WatchRunner>>(
        std::function<void(const Changes&)>)>
        watch);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CHANGES_WATCH_RUNNER_H_

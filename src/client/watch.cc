#include "src/client/watch.h"

#include <algorithm>
#include <future>
#include <utility>

#include "crdt/check.h"
#include "src/client/steady_clock.h"
#include "src/client/watch_runner.h"

namespace dovetail {
namespace internal {
namespace {

// A node that has vanished is noticed after both.
constexpr absl::Duration kWatchHold = absl::Seconds(10);
constexpr absl::Duration kWatchPatience = absl::Seconds(7);

}  // namespace

WatchRunner::WatchRunner(std::unique_ptr<Caller> caller, Ask ask,
                         const replica::Subscription& keys, uint32_t partitions,
                         std::function<void(const Changes&)> changed)
    : caller_(std::move(caller)),
      ask_(std::move(ask)),
      keys_(keys),
      changed_(std::move(changed)),
      watch_(keys, partitions,
             {.wait = kWatchHold, .pause_max = absl::Seconds(4)}) {}

absl::Status WatchRunner::Start(absl::string_view cursor) {
  if (!cursor.empty()) DOVETAIL_RETURN_IF_ERROR(watch_.Resume(cursor));
  replica::FollowAsk allowed;
  allowed.subscriptions = {keys_};
  std::promise<absl::StatusOr<std::string>> promise;
  auto future = promise.get_future();
  ask_(allowed.Encode(), kWatchPatience,
       [promise = std::move(promise)](absl::StatusOr<std::string> it) mutable {
         promise.set_value(std::move(it));
       });
  DOVETAIL_ASSIGN_OR_RETURN(const std::string bytes, future.get());
  DOVETAIL_ASSIGN_OR_RETURN(const replica::FollowAnswer answer,
                            replica::DecodeAnswerTo(allowed, bytes));
  if (!answer.refusals.empty()) {
    return absl::PermissionDeniedError(answer.refusals.front().why);
  }
  DOVETAIL_CHECK(caller_->Post([this] { Turn(); }));
  return absl::OkStatus();
}

void WatchRunner::Turn() {
  if (ended_) return;
  const absl::Duration now = SteadyNow();
  replica::Follower& follower = watch_.follower();
  if (follower.WantsOtherGateway()) {
    follower.OnLinkChanged();
    caller_->NextNode();
  }
  for (const replica::NumberedAsk& call : watch_.Next(now)) {
    ask_(call.ask.Encode(), call.ask.wait + kWatchPatience,
         [this, id = call.id](absl::StatusOr<std::string> answer) {
           // Not inside the dispatcher, and not once it is being stopped.
           caller_->Post([this, id, answer = std::move(answer)] {
             OnAnswer(id, answer);
           });
         });
  }
  const absl::Duration next = std::max(follower.NextTurn(), now);
  if (next >= turn_at_) return;
  turn_at_ = next;
  caller_->After(next - now, [this, next] {
    if (next != turn_at_) return;
    turn_at_ = absl::InfiniteDuration();
    Turn();
  });
}

void WatchRunner::OnAnswer(uint64_t call,
                           const absl::StatusOr<std::string>& answer) {
  if (ended_) return;
  std::optional<replica::NameWatch::News> news =
      watch_.OnAnswer(call, answer, SteadyNow());
  ended_ = news && !news->refusal.ok();
  {
    const absl::Status now =
        ended_ ? news->refusal : watch_.follower().trouble();
    const std::lock_guard lock(mutex_);
    trouble_ = absl::Status(now.code(), now.message());
  }
  if (news) {
    changed_({std::move(news->objects), replica::EncodeSession(news->seen),
              watch_.Cursor(), news->missed, news->level, news->refusal});
  }
  Turn();
}

absl::Status WatchRunner::trouble() const {
  const std::lock_guard lock(mutex_);
  return absl::Status(trouble_.code(), trouble_.message());
}

}  // namespace internal

Watcher::Watcher(std::unique_ptr<internal::WatchRunner> runner)
    : runner_(std::move(runner)) {}
Watcher::~Watcher() = default;
absl::Status Watcher::trouble() const { return runner_->trouble(); }

}  // namespace dovetail

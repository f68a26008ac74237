#include "src/client/changes/watch_runner.h"

#include <algorithm>

#include "crdt/check.h"
#include "replica/hash.h"
#include "src/client/connection/awaited.h"
#include "src/client/connection/steady_clock.h"

namespace dovetail::internal {
namespace {

// A node that has vanished is noticed after both.
constexpr absl::Duration kWatchHold = absl::Seconds(10);
constexpr absl::Duration kWatchPatience = absl::Seconds(7);
constexpr absl::Duration kWatchMonitorPeriod = absl::Milliseconds(250);

replica::FollowerOptions FollowerOptionsOf(
    replica::NameWatch::Existing existing) {
  replica::FollowerOptions options{.wait = kWatchHold,
                                   .pause_max = absl::Seconds(4)};
  // A live query has only to show what a new query would.
  if (existing == replica::NameWatch::Existing::kSkipped)
    options.majority_suffices_after = absl::Seconds(2);
  return options;
}

// The cheapest read in the token's partition that the watch has a right to: a
// flag under one of the keys that it was told, if there is any.
std::optional<replica::ReadRequest> ReadIn(const replica::SessionToken& token,
                                           const std::vector<ObjectId>& told) {
  const auto object = std::ranges::find_if(told, [&](const ObjectId& one) {
    return replica::PartitionOf(one.bucket, one.key, token.partitions) ==
           token.partition;
  });
  if (object == told.end()) return std::nullopt;
  replica::ReadRequest read;
  read.spec.object = {object->bucket, object->key, Type::kEnableFlag};
  read.session = token;
  return read;
}

}  // namespace

WatchRunner::WatchRunner(std::unique_ptr<Caller> caller, Ask ask,
                         const replica::Subscription& keys, uint32_t partitions,
                         std::function<void(const Changes&)> changed,
                         replica::NameWatch::Existing existing)
    : caller_(std::move(caller)),
      ask_(std::move(ask)),
      keys_(keys),
      changed_(std::move(changed)),
      watch_(keys, partitions, FollowerOptionsOf(existing), existing) {}

absl::Status WatchRunner::Start(absl::string_view cursor) {
  if (!cursor.empty()) DOVETAIL_RETURN_IF_ERROR(watch_.Resume(cursor));
  replica::FollowAsk allowed;
  allowed.subscriptions = {keys_};
  Awaited<absl::StatusOr<std::string>> reply;
  ask_(allowed.Encode(), kWatchPatience,
       [&reply](absl::StatusOr<std::string> it) { reply.Set(std::move(it)); });
  DOVETAIL_ASSIGN_OR_RETURN(const std::string bytes, reply.Take());
  DOVETAIL_ASSIGN_OR_RETURN(const replica::FollowAnswer answer,
                            replica::DecodeAnswerTo(allowed, bytes));
  if (!answer.refusals.empty()) {
    return absl::PermissionDeniedError(answer.refusals.front().why);
  }
  return Begin();
}

void WatchRunner::Resume() {
  is_paused_ = false;
  caller_->Post([this] { TakeAnswers(); });
}

absl::Status WatchRunner::Begin(absl::string_view cursor) {
  if (!cursor.empty()) DOVETAIL_RETURN_IF_ERROR(watch_.Resume(cursor));
  DOVETAIL_CHECK(caller_->Post([this] {
    Turn();
    MonitorConnection();
  }));
  return absl::OkStatus();
}

void WatchRunner::Turn() {
  if (ended_ || news_ || is_paused_) return;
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
             answers_.emplace_back(id, answer);
             TakeAnswers();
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

void WatchRunner::TakeAnswers() {
  while (!ended_ && !news_ && !is_paused_ && !answers_.empty()) {
    const auto [call, answer] = std::move(answers_.front());
    answers_.pop_front();
    news_ = watch_.OnAnswer(call, answer, SteadyNow());
    ended_ = news_ && !news_->refusal.ok();
    if (ended_) SetTrouble(news_->refusal);
    UpdateTrouble();
    if (news_) SealAndTell(0);
  }
  Turn();
}

void WatchRunner::SealAndTell(size_t token) {
  const std::vector<replica::SessionToken>& seen = news_->seen;
  while (token < seen.size() && (!SealedView::IsNeededFor(seen[token].events) ||
                                 !ReadIn(seen[token], news_->objects))) {
    ++token;
  }
  if (token == seen.size()) {
    changed_({std::move(news_->objects), replica::EncodeSession(seen),
              watch_.Cursor(), news_->missed, news_->level, news_->refusal});
    return news_.reset();
  }
  replica::ReadRequest read = *ReadIn(seen[token], news_->objects);
  read.session->events = sealed_[seen[token].partition].Ask(seen[token].events);
  CallOptions options;
  options.read = replica::Level::Count(1);
  caller_->Submit(std::move(read), options, [this, token](Result result) {
    caller_->Post([this, token, result = std::move(result)] {
      OnSealRead(token, result);
    });
  });
}

void WatchRunner::OnSealRead(size_t token, const Result& result) {
  replica::SessionToken& seen = news_->seen[token];
  const auto* const reply =
      result.ok() ? std::get_if<replica::ReadReply>(&*result) : nullptr;
  const bool done = sealed_[seen.partition].OnAnswer(
      reply != nullptr && reply->session ? reply->session->events
                                         : crdt::EventSet(),
      seen.events);
  SealAndTell(done ? token + 1 : token);
  TakeAnswers();
}

void WatchRunner::MonitorConnection() {
  UpdateTrouble();
  if (!ended_)
    caller_->After(kWatchMonitorPeriod, [this] { MonitorConnection(); });
}

void WatchRunner::UpdateTrouble() {
  if (ended_) return;
  absl::Status now = caller_->CheckReachable();
  now.Update(watch_.follower().trouble());
  SetTrouble(now);
}

void WatchRunner::SetTrouble(const absl::Status& now) {
  const std::lock_guard lock(mutex_);
  trouble_ = absl::Status(now.code(), now.message());
}

absl::Status WatchRunner::trouble() const {
  const std::lock_guard lock(mutex_);
  return absl::Status(trouble_.code(), trouble_.message());
}

}  // namespace dovetail::internal

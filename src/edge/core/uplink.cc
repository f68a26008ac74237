#include "src/edge/core/uplink.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "net/wire/frame.h"
#include "replica/edge/undeleted_increments.h"
#include "replica/retry_after.h"

namespace dovetail::internal {
namespace {

std::string ClientName(const EdgeState& state) {
  return absl::StrCat(net::kEdgeClientName, " ", state.settings.who.name);
}

// Requires: the lock is held.
bool MaySync(const EdgeState& state) {
  return state.options.sync_by_itself || state.syncs_waiting > 0;
}

constexpr absl::Duration kDialTimeout = absl::Seconds(5);
constexpr absl::Duration kDialPauseMin = absl::Milliseconds(100);
constexpr absl::Duration kDialPauseMax = absl::Seconds(30);
constexpr absl::Duration kDialPauseMaxInSync = absl::Seconds(1);
// For an answer, beside the time that its call takes on the slowest link.
constexpr absl::Duration kSilenceMax = absl::Seconds(10);
constexpr size_t kSlowestBytesPerSecond = 4 << 10;
// Between two questions for the time: clocks drift by seconds a day.
constexpr absl::Duration kTimeKeeps = absl::Hours(1);
// The same after a node has not known it, as in its first seconds.
constexpr absl::Duration kTimeUnknownPause = absl::Seconds(10);
// Between searches for a node that is not isolated.
constexpr absl::Duration kSearchPause = absl::Seconds(10);
// A single address may be a load balancer.
constexpr size_t kSearchDialsOfOneAddress = 4;
constexpr uint64_t kLastSyncPrecisionMs = 60'000;

static_assert(replica::kPendingWriteBytesMax < net::kClientFrameBytesMax);
static_assert(replica::kFollowBytesMax < net::kClientFrameBytesMax);

absl::Duration PatienceFor(size_t call_bytes) {
  return kSilenceMax + absl::Seconds(call_bytes / kSlowestBytesPerSecond);
}

// It stays the same until the clock is set.
absl::Duration WallAtSteadyZero(replica::Now now) {
  return absl::Milliseconds(now.wall_ms) - now.steady;
}

}  // namespace

Uplink::Uplink(EdgeState& state)
    : state_(state),
      nodes_(state.settings.nodes),
      pause_(kDialPauseMin),
      jitter_(state.host.DrawSeed()) {}

template <class F>
auto Uplink::OfThisLink(F handle) {
  return [this, link = link_, handle](auto... given) {
    if (link != link_) return;
    heard_at_ = state_.SteadyNow();
    const absl::Status status = handle(std::move(given)...);
    if (!status.ok()) Fail(status);
    TurnAt(heard_at_);
  };
}

void Uplink::Hurry() {
  dial_at_ = absl::ZeroDuration();
  pause_ = kDialPauseMin;
  Turn();
}

void Uplink::TurnAt(absl::Duration at) {
  const absl::Duration wait = at - state_.SteadyNow();
  if (at >= turn_at_ || wait > absl::Seconds(1)) return;
  turn_at_ = at;
  state_.host.After(std::max(wait, absl::ZeroDuration()), [this, at] {
    if (at != turn_at_) return;
    turn_at_ = absl::InfiniteDuration();
    Turn();
  });
}

absl::Duration Uplink::Deadline() const {
  if (phase_ == Phase::kGreeting) return heard_at_ + kDialTimeout;
  // Other calls may wait behind an upload.
  if (!call_bytes_.empty()) {
    return heard_at_ + PatienceFor(call_bytes_.begin()->second);
  }
  absl::Duration deadline = absl::InfiniteDuration();
  for (const auto& [id, call] : following_) {
    deadline =
        std::min(deadline, std::max(heard_at_, call.sent) + call.patience);
  }
  return deadline;
}

void Uplink::Turn() {
  ended_.clear();
  const absl::Duration now = state_.SteadyNow();
  const size_t unfinished = session_ ? session_->unfinished_bytes() : 0;
  const bool receiving =
      std::exchange(unfinished_bytes_, unfinished) != unfinished;
  if (receiving) heard_at_ = now;
  const bool silent = now > Deadline();
  TakeIn(now);
  if (nodes_.empty()) return;
  if (silent)
    return Fail(absl::UnavailableError("timed out waiting for a response"));
  auto lock = state_.Lock();
  if (receiving) ++state_.partial_transfers;
  const bool allowed = MaySync(state_);
  const bool needed = state_.uploader->HasWork(now) ||
                      state_.mirror->partitions() == 0 ||
                      !state_.mirror->subscriptions().all().empty();
  state_.wake_on_write = allowed && !needed;
  lock.unlock();
  if (!allowed) return HangUp();
  if (phase_ == Phase::kConnected) return Exchange(now);
  if (phase_ != Phase::kApart || !needed) return;
  if (now < dial_at_) return TurnAt(dial_at_);
  if (const absl::Status dialled = Dial(); !dialled.ok()) Fail(dialled);
}

void Uplink::TakeIn(absl::Duration now) {
  auto lock = state_.Lock();
  const replica::Subscriptions& book = state_.mirror->subscriptions();
  if (state_.downloader->NextWork() > now && book.saves() == told_saves_)
    return;
  const uint64_t fills = book.fills();
  const auto changed = state_.downloader->Work({now, state_.TimeMs()});
  // The invitation that has admitted a subscription may admit writes too.
  if (book.fills() != fills && state_.settings.who.role == net::Role::kUser &&
      state_.mirror->pending().counts().writes() > 0)
    state_.uploader->TryAll();
  const bool downloaded =
      std::exchange(told_saves_, book.saves()) != book.saves();
  const absl::Duration next = state_.downloader->NextWork();
  state_.unsynced = true;
  // A sync ends after the watchers of what it has brought were told.
  state_.tells_watchers = downloaded || !changed.empty();
  lock.unlock();
  for (const ObjectId& object : changed) state_.host.OnChanged(object);
  if (downloaded) state_.host.OnDownloaded();
  // The time that watchers take is no silence of the node.
  heard_at_ += state_.SteadyNow() - now;
  lock = state_.Lock();
  state_.tells_watchers = false;
  state_.host.OnProgress();
  TurnAt(std::max(next, now));
}

void Uplink::Exchange(absl::Duration now) {
  if ((now >= time_due_at_ && !awaits_hello_) ||
      absl::AbsDuration(WallAtSteadyZero(state_.host.Now()) -
                        wall_at_steady_zero_) >
          replica::LearntClock::kCloseEnough) {
    Hello([](const net::Hello&) { return absl::OkStatus(); });
  }
  auto lock = state_.Lock();
  replica::Uploader& uploader = *state_.uploader;
  replica::Downloader& downloader = *state_.downloader;
  if (state_.wants_new_login || SeeksOtherNode(now) ||
      uploader.WantsOtherGateway(now) ||
      (downloader.WantsOtherGateway() && call_bytes_.empty() &&
       uploader.NextTurn(now) > now)) {
    lock.unlock();
    HangUp();
    node_ = (node_ + 1) % nodes_.size();
    return TurnAt(now);
  }
  state_.node_isolated = isolated_;
  NoteIfSynced();
  auto calls = uploader.Next(now);
  const auto follows = downloader.Next({now, state_.TimeMs()});
  const absl::Duration next =
      std::min(uploader.NextTurn(now), downloader.NextTurn());
  // While calls are on their way, new writes gather for the next one.
  state_.wake_on_write = calls.ok() && calls->empty() && call_bytes_.empty();
  state_.link_trouble = calls.ok() ? follows.status() : calls.status();
  state_.host.OnProgress();
  lock.unlock();
  if (follows.ok()) {
    for (const replica::NumberedAsk& call : *follows) Send(call);
  }
  if (!calls.ok()) return;
  for (replica::UploadCall& call : *calls) Send(std::move(call));
  if (follows.ok()) TurnAt(std::max(next, now));
}

void Uplink::NoteIfSynced() {
  uint64_t& last_sync_ms = state_.mirror->cluster().last_sync_ms;
  const uint64_t now_ms = state_.TimeMs();
  if (isolated_ || now_ms < last_sync_ms + kLastSyncPrecisionMs ||
      state_.SteadyNow() - heard_at_ > kSilenceMax ||
      state_.mirror->pending().counts().writes() > 0 ||
      state_.downloader->Counts().behind > 0 ||
      !state_.downloader->trouble().ok()) {
    return;
  }
  last_sync_ms = now_ms;
  state_.SaveCluster();
}

// --- Connecting ---

bool Uplink::SeeksOtherNode(absl::Duration now) {
  if (!isolated_) search_at_ = now;
  if (!isolated_ || !call_bytes_.empty() || unfinished_bytes_ > 0) return false;
  if (now >= search_at_) {
    dials_left_ = nodes_.size() == 1 ? kSearchDialsOfOneAddress : nodes_.size();
    search_at_ = absl::InfiniteDuration();
  }
  if (dials_left_ == 0) search_at_ = std::min(search_at_, now + kSearchPause);
  return dials_left_ > 0;
}

absl::Status Uplink::Dial() {
  if (dials_left_ > 0) --dials_left_;
  DOVETAIL_ASSIGN_OR_RETURN(const net::Endpoint node,
                            net::ParseNodeAddress(nodes_[node_]));
  phase_ = Phase::kDialling;
  state_.host.Dial(node, kDialTimeout, OfThisLink([this](auto connection) {
                     if (!connection.ok()) return connection.status();
                     Greet(*std::move(connection));
                     return absl::OkStatus();
                   }));
  return absl::OkStatus();
}

void Uplink::Greet(std::unique_ptr<Connection> connection) {
  phase_ = Phase::kGreeting;
  session_ = std::make_unique<Session>(
      std::move(connection), OfThisLink([](absl::Status why) { return why; }));
  // The node is receiving a large call, or would answer a hello differently.
  session_->OnHeartbeat([this] {
    time_due_at_ = heard_at_ = state_.SteadyNow();
    TurnAt(heard_at_);
    const auto lock = state_.Lock();
    if (!call_bytes_.empty() || !following_.empty()) ++state_.partial_transfers;
  });
  session_->OnNewLogin([this] {
    TurnAt(state_.SteadyNow());
    const auto lock = state_.Lock();
    RetryWhatWasRefused();
  });
  secret_.clear();
  Hello([this](const net::Hello& hello) { return OnHello(hello); });
}

void Uplink::Hello(std::function<absl::Status(const net::Hello&)> then) {
  const absl::Duration sent = state_.SteadyNow();
  time_due_at_ = sent + kTimeUnknownPause;
  wall_at_steady_zero_ = WallAtSteadyZero(state_.host.Now());
  awaits_hello_ = true;
  session_->Hello(ClientName(state_), secret_,
                  OfThisLink([this, sent, then](const auto& hello) {
                    if (!hello.ok()) return hello.status();
                    awaits_hello_ = false;
                    // Of a node that is refused the time counts for nothing.
                    DOVETAIL_RETURN_IF_ERROR(LearnCluster(*hello));
                    DOVETAIL_RETURN_IF_ERROR(then(*hello));
                    OnTime(hello->time_ms, sent);
                    return absl::OkStatus();
                  }),
                  /*edge=*/true);
}

absl::Status Uplink::LearnCluster(const net::Hello& hello) {
  DOVETAIL_RETURN_IF_ERROR(CheckVersions(hello));
  const auto lock = state_.Lock();
  replica::KnownCluster known = state_.mirror->cluster();
  const std::optional<net::EdgeInfo>& info = hello.edge;
  // First, because not even --new-cluster overrides it.
  if (state_.mirror->partitions() != 0) {
    DOVETAIL_RETURN_IF_ERROR(state_.mirror->LearnPartitions(hello.partitions));
  }
  absl::Status accepted;
  if (info)
    accepted = known.Accept(info->cluster, info->origin, info->provisional);
  if (accepted.ok() && info && info->origin)
    accepted = replica::CheckIncrementsNotUndeleted(
        state_.mirror->cluster(), *info->origin, state_.mirror->pending());
  if (accepted.ok())
    accepted = state_.mirror->LearnPartitions(hello.partitions);
  DOVETAIL_RETURN_IF_ERROR(accepted);
  isolated_ = info && info->isolated;
  state_.uploader->set_has_regions(info && info->has_regions);
  if (info) state_.NoteWritten(state_.mirror->schemas().Learn(info->schemas));
  // Counted from a wrong clock, a default TTL could expire data at once.
  if (!info || hello.time_ms != 0)
    known.default_ttls = info ? info->default_ttls : replica::DefaultTtls();
  if (std::exchange(state_.mirror->cluster(), known) != known)
    state_.SaveCluster();
  return absl::OkStatus();
}

void Uplink::OnTime(uint64_t time_ms, absl::Duration asked_at) {
  if (time_ms == 0) return;
  const auto lock = state_.Lock();
  // Unless a heartbeat has asked for another hello meanwhile, or a full disk
  // has kept this one's number of partitions from being stored.
  if (time_due_at_ == asked_at + kTimeUnknownPause &&
      state_.mirror->partitions() != 0)
    time_due_at_ = asked_at + kTimeKeeps;
  state_.NoteWritten(state_.clock->Learn(time_ms, state_.SteadyNow() - asked_at,
                                         state_.WallMs()));
}

absl::Status Uplink::OnHello(const net::Hello& hello) {
  rejections_ = 0;
  session_->AwaitFarewell(
      OfThisLink([] { return absl::UnavailableError("node is stopping"); }));
  const auto lock = state_.Lock();
  state_.uploader->OnConnected(hello.partitions, heard_at_);
  state_.connected_to = nodes_[node_];
  state_.needs_login = false;
  if (state_.settings.who.role == net::Role::kUser) RetryWhatWasRefused();
  phase_ = Phase::kConnected;
  return absl::OkStatus();
}

void Uplink::RetryWhatWasRefused() {
  state_.uploader->TryAll();
  if (state_.downloader->HasRefused()) state_.downloader->TryAll();
}

void Uplink::HangUp() {
  ++link_;
  phase_ = Phase::kApart;
  call_bytes_.clear();
  following_.clear();
  if (session_ != nullptr) ended_.push_back(std::move(session_));
  const auto lock = state_.Lock();
  state_.connected_to.clear();
  state_.wants_new_login = false;
  state_.downloader->OnLinkChanged();
}

void Uplink::Fail(const absl::Status& why) {
  const bool was_idle = phase_ == Phase::kConnected && call_bytes_.empty();
  const bool is_foreign =
      phase_ == Phase::kGreeting && absl::IsFailedPrecondition(why);
  // A token that expires later is replaced by the next login.
  const bool is_refused =
      phase_ == Phase::kDialling &&
      state_.settings.who.role == net::Role::kUser &&
      (absl::IsUnauthenticated(why) || absl::IsPermissionDenied(why));
  rejections_ = is_foreign || is_refused ? rejections_ + 1 : 0;
  HangUp();
  const auto lock = state_.Lock();
  const std::string& node = nodes_[node_];
  if (!was_idle) {
    state_.link_trouble =
        absl::Status(is_refused ? why.code() : absl::StatusCode::kUnavailable,
                     absl::StrContains(why.message(), node)
                         ? std::string(why.message())
                         : absl::StrCat(node, ": ", why.message()));
  }
  state_.needs_login |= is_refused && absl::IsUnauthenticated(why);
  if (rejections_ >= nodes_.size()) {
    state_.rejection = absl::Status(why.code(), state_.link_trouble.message());
    state_.host.OnProgress();
  }
  node_ = (node_ + 1) % nodes_.size();
  dial_at_ = state_.SteadyNow();
  if (++failures_ % nodes_.size() == 0) {
    // Devices that have lost the cluster together do not come back together.
    dial_at_ += pause_ * (500 + jitter_() % 500) / 1000;
    pause_ = std::min(2 * pause_, state_.syncs_waiting > 0 ? kDialPauseMaxInSync
                                                           : kDialPauseMax);
  }
  TurnAt(dial_at_);
}

// --- Calls ---

void Uplink::Send(replica::UploadCall call) {
  // A node takes calls in order, and checks each by the hello before it.
  if (std::exchange(secret_, call.secret) != call.secret) {
    session_->Hello(
        ClientName(state_), secret_,
        OfThisLink([](const auto& hello) { return hello.status(); }));
  }
  std::vector<ExpiringObjects> writes;
  for (const replica::WriteRequest& write : call.writes) {
    ExpiringObjects& objects = writes.emplace_back();
    if (!write.offline) continue;
    for (const replica::Lifetime& one : write.offline->lifetimes) {
      objects[one.operation] = write.operations[one.operation].object;
    }
  }
  const std::vector<Operation> operations(
      std::make_move_iterator(call.writes.begin()),
      std::make_move_iterator(call.writes.end()));
  std::vector<const Operation*> pointers;
  pointers.reserve(operations.size());
  for (const Operation& operation : operations) pointers.push_back(&operation);
  if (call_bytes_.empty()) heard_at_ = state_.SteadyNow();
  call_bytes_[call.id] = call.bytes;
  session_->Execute(pointers, call.options, call.bytes,
                    OfThisLink([this, id = call.id, writes = std::move(writes)](
                                   const auto& answer) {
                      return OnAnswer(id, writes, answer);
                    }));
}

absl::Status Uplink::OnAnswer(
    uint64_t call, const std::vector<ExpiringObjects>& writes,
    const absl::StatusOr<std::vector<Result>>& answer) {
  // Overload apart, what fails as a whole says nothing about a write.
  if (!answer.ok() && !replica::RetryAfterOf(answer.status()))
    return answer.status();
  if (answer.ok() && answer->size() != writes.size()) {
    return absl::UnavailableError(absl::StrCat("the node returned ",
                                               answer->size(), " results for ",
                                               writes.size(), " writes"));
  }
  const auto lock = state_.Lock();
  replica::KnownCluster& cluster = state_.mirror->cluster();
  const uint64_t too_late_before = cluster.too_late_count;
  std::vector<absl::Status> results(writes.size(), answer.status());
  for (size_t i = 0; answer.ok() && i < writes.size(); ++i) {
    const Result& result = (*answer)[i];
    results[i] = result.status();
    const auto* const reply =
        result.ok() ? std::get_if<replica::WriteReply>(&*result) : nullptr;
    if (reply == nullptr) continue;
    if (const auto* const sent = state_.uploader->FindSent(call, i)) {
      const absl::Status kept =
          state_.mirror->lost_edits().Add(*sent, reply->lost_entries);
      // It is sent again, and the node repeats its report.
      if (!kept.ok()) results[i] = absl::UnavailableError(kept.message());
    }
    for (const uint32_t operation : reply->too_late) {
      if (writes[i].contains(operation))
        cluster.AddTooLate(writes[i].at(operation));
    }
  }
  if (cluster.too_late_count != too_late_before) state_.SaveCluster();
  call_bytes_.erase(call);
  failures_ = 0;
  pause_ = kDialPauseMin;
  state_.uploader->OnAnswer(call, results, heard_at_);
  state_.host.OnProgress();
  return absl::OkStatus();
}

void Uplink::Send(const replica::NumberedAsk& call) {
  const std::string ask = call.ask.Encode();
  following_[call.id] = {state_.SteadyNow(),
                         call.ask.wait + PatienceFor(ask.size())};
  session_->Follow(ask, OfThisLink([this, id = call.id](const auto& answer) {
                     return OnFollowed(id, answer);
                   }));
}

absl::Status Uplink::OnFollowed(uint64_t call,
                                const absl::StatusOr<std::string>& answer) {
  following_.erase(call);
  if (answer.ok()) {
    failures_ = 0;
    pause_ = kDialPauseMin;
  }
  if (const auto lock = state_.Lock(); MaySync(state_)) {
    state_.downloader->OnAnswer(call, answer, heard_at_);
    return absl::OkStatus();
  }
  HangUp();  // a long poll has outlived its sync
  return absl::OkStatus();
}

}  // namespace dovetail::internal

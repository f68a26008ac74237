#include "src/client/dispatch/dispatcher.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "src/client/dispatch/make_lookup.h"

namespace dovetail::internal {
namespace {

// How late an answer may be before its connection is taken for dead: a node
// answers at the deadline at the latest, so this is for the way there and back.
constexpr absl::Duration kAnswerGrace = absl::Seconds(1);
constexpr absl::Duration kPauseMin = absl::Milliseconds(20);
// Times a read is sent before it fails: one that brings nodes down, or is cut
// off every time, must not go on for ever.
constexpr uint32_t kSendsMax = 3;
// So many operations are a call that is worth sending.
constexpr size_t kGatheredMax = 64;
// How precisely deadlines are kept.
constexpr absl::Duration kTick = absl::Milliseconds(20);

bool IsUnavailableWithoutEffect(const absl::Status& status) {
  return absl::IsUnavailable(status) && !net::MayHaveTakenEffect(status);
}

// What a node says to calls while it stops: they had no effect, and there is no
// other sign of it (docs/formats.md, "Compatibility").
bool IsStopping(const absl::Status& status) {
  return IsUnavailableWithoutEffect(status) &&
         absl::StartsWith(status.message(), "the node is stopping");
}

// The most that a node may take over a request with this deadline, so that its
// answer is not overdue.
absl::Duration TimeoutMax(absl::Duration deadline, absl::Duration now) {
  return std::max(deadline - now, absl::ZeroDuration()) + kAnswerGrace / 2;
}

}  // namespace

Lookup ViewLookup(
    absl::Duration timeout,
    const std::function<void(const absl::StatusOr<net::ClusterView>&)>& done) {
  return MakeLookup<net::ClusterView>(&Session::Cluster, done,
                                      SteadyNow() + timeout);
}

Dispatcher::Dispatcher(Platform& platform, ClientWrites& writes,
                       std::vector<net::Endpoint> nodes,
                       const ClientOptions& options, ConnectionEvents events,
                       absl::Duration pause_max, std::string session_secret)
    : platform_(platform),
      writes_(writes),
      nodes_(std::move(nodes)),
      nodes_given_(nodes_.size()),
      options_(options),
      events_(std::move(events)),
      pause_max_(pause_max),
      session_secret_(std::move(session_secret)),
      failures_(nodes_.size()),
      pause_(kPauseMin),
      delayed_(options.overload_retries) {
  Dial();
}

// --- Which node ------------------------------------------------------------

void Dispatcher::Dial() {
  const uint64_t epoch = ++epoch_;
  platform_.Dial(
      nodes_[node_], options_.connect_timeout,
      [this, epoch, alive = std::weak_ptr<char>(alive_)](auto dialed) {
        if (!alive.expired() && epoch == epoch_) OnDialed(std::move(dialed));
      });
}

void Dispatcher::OnDialed(
    absl::StatusOr<std::unique_ptr<Connection>> connection) {
  if (absl::IsFailedPrecondition(connection.status())) {
    return OnNodeFailed(absl::UnavailableError(
        absl::StrCat(connection.status().message(),
                     "; without an identity file (DOVETAIL_IDENTITY) the "
                     "client connects in plaintext")));
  }
  if (!connection.ok()) return OnNodeFailed(connection.status());
  link_ = std::make_unique<Link>();
  link_->node = net::ToString(nodes_[node_]);
  // It owns the session, which calls nobody back once it is gone.
  Link* const link = link_.get();
  link->session = std::make_unique<Session>(
      *std::move(connection),
      [this, link](absl::Status why) { OnLost(*link, std::move(why)); });
  link->session->OnNewerRing([this, link](const replica::RingStamp& ring) {
    if (link != link_.get()) return;
    node_ring_ = ring;
    if (events_.newer_ring) events_.newer_ring(ring);
  });
  link->session->NameRing(events_.ring);
  greet_deadline_ = SteadyNow() + options_.connect_timeout;
  link->session->Hello(
      options_.name, session_secret_,
      [this](absl::StatusOr<net::Hello> hello) { OnHello(std::move(hello)); });
  ArmTimer();
}

void Dispatcher::OnHello(absl::StatusOr<net::Hello> hello) {
  absl::Status status = hello.status();
  if (status.ok()) status = CheckVersions(*hello);
  if (status.ok()) status = CheckOrigin(hello->origin);
  if (!status.ok()) return OnLost(*link_, std::move(status));
  greeted_ = true;
  failing_ = all_failed_ = false;
  std::ranges::fill(failures_, absl::OkStatus());
  hello_ = *std::move(hello);
  link_->id = hello_.node;
  node_ring_ = {hello_.epoch, {}};
  failed_in_row_ = 0;
  pause_ = kPauseMin;
  link_->session->AwaitFarewell([this, link = link_.get()] {
    Leave(*link, absl::UnavailableError("node is stopping"));
  });
  if (events_.connected) events_.connected(nodes_[node_]);
  if (events_.first) std::exchange(events_.first, nullptr)(absl::OkStatus());
  Pump();
}

// A node that was wiped may have founded a cluster of its own, in which every
// key is absent. Only if all nodes say so has the cluster been replaced.
absl::Status Dispatcher::CheckOrigin(const replica::OriginIds& origin) {
  if (origin.empty()) return absl::OkStatus();
  failures_[node_] = absl::UnavailableError(
      "it belongs to another cluster than before; has it lost its disk?");
  if (!writes_.origin.empty() && !replica::Overlap(writes_.origin, origin) &&
      (events_.is_secondary ||
       std::ranges::count(failures_, failures_[node_]) < std::ssize(failures_)))
    return failures_[node_];
  writes_.origin = origin;
  return absl::OkStatus();
}

// Goes on to the next node, after a pause if none of them answered.
void Dispatcher::OnNodeFailed(absl::Status why) {
  failing_ = true;
  failures_[node_] = std::move(why);
  node_ = (node_ + 1) % nodes_.size();
  if (++failed_in_row_ < nodes_.size()) return Dial();
  failed_in_row_ = 0;
  all_failed_ = true;
  if (events_.first) std::exchange(events_.first, nullptr)(EveryNodeFailed());
  const uint64_t epoch = ++epoch_;
  After(pause_, [this, epoch] {
    if (epoch == epoch_) Dial();
  });
  pause_ = std::min(2 * pause_, pause_max_);
}

void Dispatcher::SetFallbacks(const std::vector<net::Endpoint>& nodes) {
  const net::Endpoint now = nodes_[node_];
  const auto place = [this](const net::Endpoint& node) {
    return std::find(nodes_.begin(), nodes_.end(), node);
  };
  nodes_.resize(nodes_given_);
  failures_.resize(nodes_given_);
  for (const net::Endpoint& node : nodes) {
    if (place(node) == nodes_.end()) nodes_.push_back(node);
  }
  if (place(now) == nodes_.end()) nodes_.push_back(now);
  failures_.resize(nodes_.size());
  node_ = static_cast<size_t>(place(now) - nodes_.begin());
}

Waiting Dispatcher::TakeWaiting() {
  Requeue(delayed_.TakeAll());
  return {std::exchange(queue_, {}), std::exchange(lookups_, {})};
}

absl::Status Dispatcher::EveryNodeFailed() const {
  std::string message = "no node can be reached:";
  for (size_t i = 0; i < nodes_.size(); ++i) {
    const std::string node = net::ToString(nodes_[i]);
    const absl::string_view why =
        failures_[i].ok() ? "not tried" : failures_[i].message();
    absl::StrAppend(&message, i == 0 ? " " : "; ");
    if (!absl::StrContains(why, node)) absl::StrAppend(&message, node, ": ");
    absl::StrAppend(&message, why);
  }
  if (nodes_.front().is_url() &&
      std::ranges::all_of(failures_, absl::IsPermissionDenied))
    return absl::PermissionDeniedError(message);
  return std::ranges::any_of(failures_, absl::IsUnauthenticated)
             ? absl::UnauthenticatedError(message)
             : platform_.Unreachable(message);
}

void Dispatcher::NextNode() {
  if (nodes_.size() < 2 || !greeted_) return;
  link_->session->Drop(
      absl::UnavailableError("the client switched to the next node"));
}

void Dispatcher::MoveTo(const net::Endpoint& node) {
  if (!greeted_) return;  // it is changing nodes already
  node_ = std::ranges::find(nodes_, node) - nodes_.begin();
  if (node_ == nodes_.size()) nodes_.push_back(node);
  failures_.resize(nodes_.size());
  greeted_ = false;
  Link& old = *leaving_.emplace_back(std::move(link_));
  Dial();
  EndIfIdle(old);
}

void Dispatcher::NextFrom(absl::Status why) {
  // It was a good node until now: the round begins after it.
  failures_[node_] = std::move(why);
  node_ = (node_ + 1) % nodes_.size();
  Dial();
}

void Dispatcher::Leave(Link& link, const absl::Status& why) {
  if (&link == link_.get()) {
    leaving_.push_back(std::move(link_));
    greeted_ = false;
    NextFrom(why);
  }
  if (events_.lost) events_.lost(TakeWaiting());
  EndIfIdle(link);
  Pump();
}

void Dispatcher::EndIfIdle(Link& link) {
  if (&link == link_.get() || !link.idle()) return;
  link.session->Drop(absl::UnavailableError(
      "the client disconnected because the node is stopping"));
}

std::shared_ptr<Dispatcher::Link> Dispatcher::Retire(Link& link) {
  std::shared_ptr<Link> retired;
  if (&link == link_.get()) {
    retired = std::move(link_);
  } else {
    const auto it = std::find_if(
        leaving_.begin(), leaving_.end(),
        [&link](const auto& leaving) { return leaving.get() == &link; });
    DOVETAIL_CHECK(it != leaving_.end());
    retired = std::move(*it);
    leaving_.erase(it);
  }
  platform_.After(absl::ZeroDuration(), [retired] {});
  return retired;
}

void Dispatcher::OnLost(Link& link, absl::Status why) {
  const bool current = &link == link_.get();
  const std::shared_ptr<Link> lost = Retire(link);
  const bool again = !lost->idle();
  const std::string what =
      absl::StrCat("lost the connection to ", lost->node,
                   " before it responded (", why.message(), ")");
  std::vector<Pending> failed = TakeBack(*lost);
  if (!current) {
    if (again && events_.lost) events_.lost(TakeWaiting());
    Pump();
  } else if (std::exchange(greeted_, false)) {
    NextFrom(std::move(why));
    if (events_.lost) events_.lost(TakeWaiting());
  } else {
    OnNodeFailed(std::move(why));
  }
  // Last: they may submit more.
  for (Pending& pending : failed) {
    pending.done(IsMutation(pending.operation)
                     ? net::MarkMaybe(platform_.Unreachable(absl::StrCat(
                           what, "; the operation may have taken effect")))
                     : platform_.Unreachable(what));
  }
}

std::vector<Pending> Dispatcher::TakeBack(Link& lost) {
  std::vector<Pending> failed;
  std::vector<Pending> reads;
  // A silent node has used up their time, but the next one gets a chance.
  const auto extend = [this](uint32_t attempts, absl::Duration& deadline) {
    if (attempts == 1 && nodes_.size() > 1 && deadline < SteadyNow())
      deadline = SteadyNow() + kAnswerGrace;
  };
  for (auto& [id, call] : lost.calls) {
    for (Pending& each : call.operations) {
      if (IsMutation(each.operation) || ++each.sent >= kSendsMax) {
        failed.push_back(std::move(each));
      } else {
        extend(each.sent, each.deadline);
        reads.push_back(std::move(each));
      }
    }
  }
  Requeue(std::move(reads));
  lost.calls.clear();
  for (auto& [id, lookup] : lost.asked) {
    if (!lookup.ends_with_node) {
      extend(++lookup.lost, lookup.deadline);
      lookups_.push_back(std::move(lookup));
      continue;
    }
    lookup.fail(net::MarkMaybe(absl::UnavailableError(
        "the connection was lost before the node responded; check the node's "
        "log for the outcome")));
  }
  lost.asked.clear();
  return failed;
}

// --- Which call ------------------------------------------------------------

void Dispatcher::Pump() {
  if (greeted_) {
    while (!lookups_.empty()) SendLookup();
    for (HoldBlocked(); !queue_.empty() && HasRoomForCall() && !Gathering();
         HoldBlocked())
      SendCall();
  }
  ArmTimer();
}

// Conditional calls do not count: others would wait behind them.
bool Dispatcher::HasRoomForCall() const {
  const auto counts = [](const auto& call) {
    return !IsConditional(call.second.operations.front().operation);
  };
  const size_t most = options_.calls_in_flight_max;
  return link_->calls.size() < most ||
         IsConditional(queue_.front().operation) ||
         std::cmp_less(std::ranges::count_if(link_->calls, counts), most);
}

bool Dispatcher::Gathering() {
  if (link_->calls.empty() || queue_.size() >= kGatheredMax) return false;
  const absl::Duration left = last_call_ + options_.call_spacing - SteadyNow();
  if (left <= absl::ZeroDuration()) return false;
  if (!gathering_) {
    gathering_ = true;
    After(left, [this] {
      gathering_ = false;
      Pump();
    });
  }
  return true;
}

void Dispatcher::SendCall() {
  CallShape shape(options_.operations_per_call_max, kCallBytesMax);
  Call call;
  std::vector<const Operation*> operations;
  absl::Duration latest;
  while (!queue_.empty() &&
         shape.TryAdd(queue_.front().operation, queue_.front().options,
                      queue_.front().weight)) {
    latest = std::max(latest, queue_.front().deadline);
    queue_.front().ticket.OnSent(next_call_);
    call.operations.push_back(std::move(queue_.front()));
    queue_.pop_front();
    HoldBlocked();
  }
  next_call_ = writes_.order.NewCall();
  call.overdue = latest + kAnswerGrace;
  operations.reserve(call.operations.size());
  for (const Pending& pending : call.operations) {
    operations.push_back(&pending.operation);
  }
  const uint64_t id = next_id_++;
  last_call_ = SteadyNow();
  const CallOptions options =
      LimitedTo(TimeoutMax(latest, last_call_), shape.options());
  if (events_.sent) events_.sent(id);
  link_->session->Execute(operations, options, shape.bytes(),
                          [this, id, link = link_.get()](
                              absl::StatusOr<std::vector<Result>> results) {
                            OnAnswer(*link, id, std::move(results));
                          });
  link_->calls.emplace(id, std::move(call));
}

void Dispatcher::SendLookup() {
  const uint64_t id = next_id_++;
  Lookup& lookup =
      link_->asked.emplace(id, std::move(lookups_.front())).first->second;
  lookups_.pop_front();
  lookup.ask(*link_->session, TimeoutMax(lookup.deadline, SteadyNow()),
             [this, id, link = link_.get()](const absl::Status& status) {
               return OnLookupAnswer(*link, id, status);
             });
}

bool Dispatcher::OnLookupAnswer(Link& link, uint64_t id,
                                const absl::Status& status) {
  auto asked = link.asked.extract(id);
  if (asked.mapped().listing && events_.lookup_unavailable &&
      IsUnavailableWithoutEffect(status) && !IsStopping(status)) {
    events_.lookup_unavailable(std::move(asked.mapped()), link.id, status);
    EndIfIdle(link);
    return true;
  }
  if (!IsStopping(status) || ++asked.mapped().refused >= kSendsMax) {
    EndIfIdle(link);
    return false;
  }
  lookups_.push_back(std::move(asked.mapped()));
  Leave(link, status);
  return true;
}

void Dispatcher::OnAnswer(Link& link, uint64_t id,
                          absl::StatusOr<std::vector<Result>> results) {
  if (events_.answered) events_.answered(id);
  std::vector<Pending> operations =
      std::move(link.calls.extract(id).mapped().operations);
  if (IsStopping(results.status())) {
    PutBack(std::move(operations), results.status());
    return Leave(link, results.status());
  }
  if (results.ok() && results->size() != operations.size()) {
    results = net::MarkMaybe(absl::InvalidArgumentError(
        absl::StrCat(operations.size(), " operations returned ",
                     results->size(), " results")));
  }
  if (!results.ok())
    results = std::vector<Result>(operations.size(), results.status());
  for (size_t i = 0; i < operations.size(); ++i) {
    const absl::Status& status = (*results)[i].status();
    operations[i].ticket.OnAnswered(status.ok() ||
                                    net::MayHaveTakenEffect(status));
  }
  const absl::Duration now = SteadyNow();
  if (const auto group = delayed_.AddRefused(operations, *results, now))
    ScheduleRetry(*group);
  Pump();  // the node works while the callbacks run
  for (size_t i = 0; i < operations.size(); ++i) {
    Result& result = (*results)[i];
    if (net::IsDeferredRead(result.status())) {
      queue_.push_back(std::move(operations[i]));
    } else if (events_.unavailable &&
               IsUnavailableWithoutEffect(result.status())) {
      events_.unavailable(std::move(operations[i]), link.id, result.status());
    } else if (writes_.own.OnResult(operations[i], result, hello_.partitions,
                                    now)) {
      writes_.order.Repeat(std::move(operations[i]));
    } else {
      if (events_.result) events_.result(operations[i], result);
      operations[i].done(std::move(result));
    }
  }
  EndIfIdle(link);
  Pump();
}

void Dispatcher::PutBack(std::vector<Pending> operations,
                         const absl::Status& why) {
  std::vector<Pending> again;
  std::vector<Pending> given_up;
  for (Pending& each : operations) {
    each.ticket.OnAnswered(/*may_have_taken_effect=*/false);
    (++each.sent < kSendsMax ? again : given_up).push_back(std::move(each));
  }
  Requeue(std::move(again));
  for (Pending& each : given_up) each.done(why);
}

void Dispatcher::ScheduleRetry(const DelayedRetries::Group& group) {
  // Without jitter, all who were refused together would come back together.
  const double part = std::uniform_real_distribution<double>(1.0, 1.5)(random_);
  After(group.delay * part, [this, id = group.id] {
    Requeue(delayed_.Take(id));
    Pump();
  });
}

void Dispatcher::HoldBlocked() {
  while (!queue_.empty() &&
         !queue_.front().ticket.MayJoin(next_call_, hello_.orders_writes)) {
    writes_.order.Hold(std::move(queue_.front()));
    queue_.pop_front();
  }
  if (!queue_.empty()) writes_.own.Prepare(queue_.front(), SteadyNow());
}

void Dispatcher::Requeue(std::vector<Pending> operations) {
  if (operations.empty()) return;
  const uint64_t last =
      std::ranges::max_element(operations, {}, &Pending::sequence)->sequence;
  while (!queue_.empty() && queue_.front().sequence < last) {
    operations.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  std::ranges::sort(operations, {}, &Pending::sequence);
  queue_.insert(queue_.begin(), std::make_move_iterator(operations.begin()),
                std::make_move_iterator(operations.end()));
}

// --- Deadlines -------------------------------------------------------------

void Dispatcher::ArmTimer() {
  const bool wanted = !queue_.empty() || !lookups_.empty() ||
                      !delayed_.empty() || !leaving_.empty() ||
                      (link_ != nullptr && (!greeted_ || !link_->idle()));
  if (timer_armed_ || !wanted) return;
  timer_armed_ = true;
  After(kTick, [this] { OnTimer(); });
}

void Dispatcher::After(absl::Duration delay, std::function<void()> task) {
  platform_.After(
      delay, [alive = std::weak_ptr<char>(alive_), task = std::move(task)] {
        if (!alive.expired()) task();
      });
}

void Dispatcher::OnTimer() {
  timer_armed_ = false;
  const absl::Duration now = SteadyNow();
  std::vector<Link*> overdue;
  for (const auto& link : leaving_) {
    if (link->IsOverdue(now)) overdue.push_back(link.get());
  }
  if (link_ != nullptr &&
      (greeted_ ? link_->IsOverdue(now) : now > greet_deadline_)) {
    overdue.push_back(link_.get());
  }
  for (Link* link : overdue) {
    link->session->Drop(
        absl::UnavailableError("timed out waiting for a response"));
  }
  FailExpired(now);
  ArmTimer();
}

bool Dispatcher::Link::IsOverdue(absl::Duration now) const {
  return std::any_of(
             calls.begin(), calls.end(),
             [now](const auto& call) { return now > call.second.overdue; }) ||
         std::any_of(asked.begin(), asked.end(), [now](const auto& lookup) {
           return now > lookup.second.deadline + kAnswerGrace;
         });
}

// What waits has not been sent, or is a read: it had no effect.
void Dispatcher::FailExpired(absl::Duration now) {
  const absl::Status why =
      greeted_
          ? absl::ResourceExhaustedError(
                "not sent before its deadline: too many requests in flight")
          : EveryNodeFailed();
  std::vector<Pending> expired = TakeExpired(queue_, now);
  std::vector<Pending> delayed = delayed_.TakeExpired(now);
  std::vector<Lookup> unasked = TakeExpired(lookups_, now);
  for (Pending& pending : expired) pending.done(why);
  for (Pending& pending : delayed) {
    pending.done(absl::UnavailableError(
        "not sent before its deadline: the node asked to retry it after a "
        "delay"));
  }
  for (Lookup& lookup : unasked) lookup.fail(why);
}

void Dispatcher::Shutdown() {
  ++epoch_;
  greeted_ = false;
  std::vector<std::unique_ptr<Link>> links = std::exchange(leaving_, {});
  if (link_ != nullptr) links.push_back(std::move(link_));
  const absl::Status closed = absl::UnavailableError("the client was closed");
  const absl::Status maybe = net::MarkMaybe(
      absl::UnavailableError("the client was closed before the response "
                             "arrived; the operation may have taken effect"));
  for (const auto& link : links) {
    link->session.reset();
    for (auto& [id, call] : link->calls) {
      for (Pending& pending : call.operations) {
        pending.done(IsMutation(pending.operation) ? maybe : closed);
      }
    }
    for (auto& [id, lookup] : link->asked) lookup.fail(closed);
  }
  for (Pending& pending : delayed_.TakeAll()) pending.done(closed);
  for (Pending& pending : std::exchange(queue_, {})) pending.done(closed);
  for (Lookup& lookup : std::exchange(lookups_, {})) lookup.fail(closed);
  if (events_.first) std::exchange(events_.first, nullptr)(closed);
}

}  // namespace dovetail::internal

#include "src/client/dispatch/write_order.h"

#include <algorithm>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "crdt/condition.h"
#include "replica/request.h"
#include "src/client/connection/platform.h"
#include "src/client/connection/steady_clock.h"
#include "src/client/dispatch/packing.h"
#include "src/client/dispatch/pending.h"

namespace dovetail::internal {
namespace {

// How precisely the deadlines of held operations are kept.
constexpr absl::Duration kHeldTick = absl::Milliseconds(20);

bool Commutes(const crdt::Operation& operation) {
  return crdt::TraitsOf(operation.verb).effect ==
         crdt::VerbTraits::Effect::kAdds;
}

}  // namespace

size_t HashOfKey(const crdt::ObjectId& object) {
  const std::hash<std::string> hash;
  return 31 * hash(object.bucket) + hash(object.key);
}

WriteOrder::Ticket& WriteOrder::Ticket::operator=(Ticket&& other) noexcept {
  if (this == &other) return *this;
  Return();
  order_ = other.order_;
  keys_.swap(other.keys_);
  number_ = other.number_;
  kind_ = other.kind_;
  is_conditional_ = other.is_conditional_;
  state_ = other.state_;
  return *this;
}

bool WriteOrder::Ticket::MayJoin(uint64_t call, bool orders_writes) const {
  return std::ranges::all_of(keys_, [&](const Keys::value_type* entry) {
    const Key& key = entry->second;
    const bool is_next = *key.unsent.begin() == number_;
    if (kind_ == Kind::kRead) return is_next || key.refused > 0;
    const bool conflicts =
        (kind_ == Kind::kExclusive ? key.sent : key.exclusive) > 0;
    return is_next && (!conflicts || (key.call == call && orders_writes &&
                                      key.are_conditional == is_conditional_));
  });
}

void WriteOrder::Ticket::OnSent(uint64_t call) {
  if (kind_ == Kind::kRead) return Return();
  for (Keys::value_type* entry : keys_) {
    Key& key = entry->second;
    key.call = key.sent == 0 || key.call == call ? call : 0;
    key.are_conditional = is_conditional_;
  }
  Enter(State::kSent);
}

void WriteOrder::Ticket::OnAnswered(bool may_have_taken_effect) {
  if (!may_have_taken_effect) return Enter(State::kRefused);
  for (Keys::value_type* entry : keys_) {
    Key& key = entry->second;
    key.last_effect = std::max(key.last_effect, number_);
    if (kind_ == Kind::kExclusive)
      key.last_exclusive_effect = std::max(key.last_exclusive_effect, number_);
  }
  Enter(State::kAnswered);
}

bool WriteOrder::Ticket::MayRetry() const {
  return std::ranges::all_of(keys_, [this](const Keys::value_type* entry) {
    const Key& key = entry->second;
    return number_ > (kind_ == Kind::kExclusive ? key.last_effect
                                                : key.last_exclusive_effect);
  });
}

void WriteOrder::Ticket::Enter(State state) {
  const State before = std::exchange(state_, state);
  const auto is_unsent = [](State it) {
    return it == State::kUnsent || it == State::kRefused;
  };
  for (Keys::value_type* entry : keys_) {
    Key& key = entry->second;
    if (is_unsent(before)) key.unsent.erase(number_);
    if (is_unsent(state)) key.unsent.emplace_hint(key.unsent.end(), number_);
    if (before == State::kRefused) --key.refused;
    if (state == State::kRefused) ++key.refused;
    const uint32_t exclusive = kind_ == Kind::kExclusive ? 1 : 0;
    if (before == State::kSent) {
      --key.sent;
      key.exclusive -= exclusive;
    }
    if (state == State::kSent) {
      ++key.sent;
      key.exclusive += exclusive;
    }
    if (state != State::kUnsent && key.sent == 0 && !key.unsent.empty())
      order_->ScheduleRelease(entry->first);
  }
}

void WriteOrder::Ticket::Return() {
  if (keys_.empty()) return;
  if (state_ != State::kAnswered) Enter(State::kAnswered);
  for (Keys::value_type* entry : keys_) {
    if (--entry->second.tickets == 0) order_->keys_.erase(size_t{entry->first});
  }
  keys_.clear();
}

WriteOrder::WriteOrder(Platform& platform, size_t operations_per_call,
                       Resume resume)
    : platform_(platform),
      operations_per_call_(operations_per_call),
      resume_(std::move(resume)) {}

WriteOrder::~WriteOrder() {
  // Their tickets still use the other members.
  std::exchange(held_, {});
}

void WriteOrder::Add(Pending& pending) {
  Ticket& ticket = pending.ticket;
  if (const auto* read =
          std::get_if<replica::ReadRequest>(&pending.operation)) {
    if (!IsWriting(read->spec.object)) return;
    ticket.keys_.push_back(&*keys_.find(HashOfKey(read->spec.object)));
  } else {
    const auto& write = std::get<replica::WriteRequest>(pending.operation);
    if (write.id) return;
    for (const crdt::Operation& one : write.operations)
      ticket.keys_.push_back(&*keys_.try_emplace(HashOfKey(one.object)).first);
    std::ranges::sort(ticket.keys_);
    ticket.keys_.erase(std::ranges::unique(ticket.keys_).begin(),
                       ticket.keys_.end());
    ticket.kind_ = std::ranges::all_of(write.operations, Commutes)
                       ? Ticket::Kind::kCommuting
                       : Ticket::Kind::kExclusive;
    ticket.is_conditional_ = crdt::HasConditions(write.operations);
  }
  for (Keys::value_type* entry : ticket.keys_) ++entry->second.tickets;
  ticket.order_ = this;
  ticket.number_ = ++tickets_;
  ticket.Enter(Ticket::State::kUnsent);
}

void WriteOrder::Hold(Pending pending) {
  const uint64_t number = pending.ticket.number_;
  held_.emplace_hint(held_.end(), number,
                     std::make_unique<Pending>(std::move(pending)));
  ArmTimer();
}

void WriteOrder::Repeat(Pending pending) {
  std::vector<Pending> one;
  one.push_back(std::move(pending));
  resume_(std::move(one));
}

// Deferred, because results arrive inside the dispatchers, many at a time.
void WriteOrder::ScheduleRelease(size_t key) {
  if (held_.empty()) return;
  if (released_.empty()) {
    platform_.After(absl::ZeroDuration(),
                    [this, alive = std::weak_ptr(alive_)] {
                      if (!alive.expired()) Release();
                    });
  }
  released_.insert(key);
}

void WriteOrder::Release() {
  std::map<uint64_t, std::unique_ptr<Pending>> taken;
  for (const size_t hash : std::exchange(released_, {})) {
    const auto key = keys_.find(hash);
    if (key == keys_.end()) continue;
    // What does not fit into one call would only be held again.
    CallShape call(operations_per_call_, kCallBytesMax);
    for (const uint64_t number : key->second.unsent) {
      const auto held = held_.find(number);
      if (held == held_.end()) continue;
      const Pending& next = *held->second;
      if (!call.TryAdd(next.operation, next.options, next.weight)) break;
      taken.insert(held_.extract(held));
    }
  }
  std::vector<Pending> ready;
  ready.reserve(taken.size());
  for (auto& [number, pending] : taken) ready.push_back(std::move(*pending));
  if (!ready.empty()) resume_(std::move(ready));
}

void WriteOrder::ArmTimer() {
  if (held_.empty() || std::exchange(is_timer_armed_, true)) return;
  platform_.After(kHeldTick, [this, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    is_timer_armed_ = false;
    FailExpired();
    ArmTimer();
  });
}

void WriteOrder::FailExpired() {
  const absl::Duration now = SteadyNow();
  std::vector<std::unique_ptr<Pending>> expired;
  for (auto it = held_.begin(); it != held_.end();) {
    const auto current = it++;
    if (now > current->second->deadline)
      expired.push_back(std::move(held_.extract(current).mapped()));
  }
  for (const auto& pending : expired) {
    pending->done(absl::UnavailableError(
        "not sent before its deadline: an earlier write of this client to the "
        "same key was still unanswered"));
  }
}

void WriteOrder::Shutdown() {
  for (auto& [number, pending] : std::exchange(held_, {}))
    pending->done(absl::UnavailableError("the client was closed"));
}

}  // namespace dovetail::internal

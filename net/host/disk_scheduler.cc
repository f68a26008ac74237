#include "net/host/disk_scheduler.h"

#include <algorithm>
#include <variant>

#include "absl/hash/hash.h"
#include "replica/commands/command_message.h"

namespace dovetail::net {
namespace {

constexpr size_t kHeldInputsMax = 4096;
constexpr size_t kHeldBytesMax = 32 << 20;
// Well within the default timeout, so that backpressure alone fails no write.
constexpr absl::Duration kWriteDelayMax = absl::Milliseconds(500);
// Lease renewals wait behind these, and expire after 250 ms.
constexpr absl::Duration kReplicationDelayMax = absl::Milliseconds(100);
constexpr absl::Duration kPressurePollPeriod = absl::Milliseconds(10);
constexpr uint64_t kDelayedCostPerTurn = 256;

template <class... Bodies>
bool IsMessage(const Input& input) {
  const auto* const peer = std::get_if<PeerInput>(&input);
  return peer != nullptr &&
         (std::holds_alternative<Bodies>(peer->message.body) || ...);
}

bool IsReplication(const Input& input) {
  return IsMessage<replica::Replicate, replica::SyncDeltas,
                   replica::RangeAnswer>(input);
}

// These rely on the shard having seen all that peers sent before.
bool IsBarrier(const Input& input) {
  return std::holds_alternative<PeerChange>(input) ||
         IsMessage<replica::RollQuestion, replica::RollAnswer>(input);
}

template <class Body>
OrderKeys OrderKeysOfRequest(uint64_t source, const Body& body) {
  const auto key_of = [source](const crdt::ObjectId& object) {
    return absl::HashOf(source, object.bucket, object.key);
  };
  if (const auto* read = std::get_if<replica::ReadRequest>(&body))
    return {key_of(read->spec.object)};
  const auto* const write = std::get_if<replica::WriteRequest>(&body);
  if (write == nullptr) return {};
  OrderKeys keys;
  if (write->id) keys.push_back(absl::HashOf(source, write->id->first.actor));
  for (const auto& one : write->operations) keys.push_back(key_of(one.object));
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

OrderKeys OrderKeysOf(const Queued& queued) {
  const Input& input = queued.input;
  if (const auto* request = std::get_if<replica::ClientRequest>(&input))
    return OrderKeysOfRequest(queued.source, request->body);
  if (const auto* commands = std::get_if<replica::CommandRequest>(&input))
    return {absl::HashOf(queued.source, commands->partition)};
  if (const auto* follow = std::get_if<replica::FollowRequest>(&input))
    return {absl::HashOf(follow->follower)};
  const auto* const peer = std::get_if<PeerInput>(&input);
  if (peer == nullptr || IsAnswer(input) ||
      IsMessage<replica::ReadQuery, replica::ListQuery>(input))
    return {};
  if (const auto* forward = std::get_if<replica::Forward>(&peer->message.body))
    return OrderKeysOfRequest(queued.source, forward->body);
  return {absl::HashOf(queued.source, peer->message.partition)};
}

}  // namespace

size_t DiskScheduler::Schedule(std::vector<Boxed>& turn,
                               const Conditions& conditions) {
  conditions_ = conditions;
  if (!conditions.slow_disk && conditions.write_pressure <= 0 &&
      waits_.empty() && reading_ == 0 && delayed_.empty())
    return 0;
  size_t dropped = 0;
  for (Boxed& queued : turn) {
    if (const auto* done = std::get_if<Prefetched>(&queued->input)) {
      --reading_;
      reading_bytes_ -= done->bytes;
      Signal(done->id);
    } else if (!Admit(std::move(queued))) {
      ++dropped;
    }
  }
  AdmitDelayedWrites();
  while (conditions.stopping && !waits_.empty()) ReleaseOldest();
  turn.clear();
  turn.swap(ready_);
  return dropped;
}

bool DiskScheduler::Admit(Boxed queued) {
  const Input& input = queued->input;
  if (IsBarrier(input) || conditions_.stopping) {
    while (!waits_.empty()) ReleaseOldest();
    ready_.push_back(std::move(queued));
    return true;
  }
  const bool delayed = conditions_.write_pressure > 0 && IsWrite(input);
  // As from a full queue: it is resent, or anti-entropy brings it.
  if (delayed && IsFull() && IsMessage<replica::Replicate>(input) &&
      !IsOfClient(input))
    return false;
  replica::Prefetch prefetch = PrefetchFor(input);
  OrderKeys keys = OrderKeysOf(*queued);
  if (!delayed && !prefetch && !waits_.HasAnyOf(keys)) {
    ready_.push_back(std::move(queued));
    return true;
  }
  const uint64_t cost = CostOf(input);
  const size_t bytes = queued->bytes;
  const absl::Duration delay =
      IsReplication(input) ? kReplicationDelayMax : kWriteDelayMax;
  const bool was_full = IsFull();
  bytes_ += bytes;
  const uint64_t id = waits_.Add(std::move(queued), std::move(keys),
                                 (delayed ? 1 : 0) + (prefetch ? 1 : 0));
  if (delayed) {
    ++writes_delayed_;
    delayed_.emplace(conditions_.now + delay, DelayedWrite{id, cost});
  }
  if (prefetch) {
    ++prefetches_;
    ++reading_;
    reading_bytes_ += bytes;
    start_(std::move(prefetch), {id, bytes});
  }
  while (was_full && IsFull()) ReleaseOldest();
  return true;
}

void DiskScheduler::AdmitDelayedWrites() {
  const absl::Duration now = conditions_.now;
  if (conditions_.write_pressure <= 0) next_writes_ = now;
  if (conditions_.write_pressure >= 1) next_writes_ = now + kPressurePollPeriod;
  for (uint64_t cost = 0; cost < kDelayedCostPerTurn && next_deadline() <= now;
       delayed_.erase(delayed_.begin())) {
    cost += delayed_.begin()->second.cost;
    Signal(delayed_.begin()->second.id);
    admitted_writes_ = true;
  }
}

// Turns with writes get 1 - pressure of the time.
void DiskScheduler::OnTurnEnded(absl::Duration now) {
  const double pressure = conditions_.write_pressure;
  if (!std::exchange(admitted_writes_, false) || pressure >= 1) return;
  next_writes_ =
      now + std::min(kWriteDelayMax,
                     (now - conditions_.now) * (pressure / (1 - pressure)));
}

absl::Duration DiskScheduler::next_deadline() const {
  return delayed_.empty() ? absl::InfiniteDuration()
                          : std::min(next_writes_, delayed_.begin()->first);
}

bool DiskScheduler::IsWrite(const Input& input) const {
  if (const auto* request = std::get_if<replica::ClientRequest>(&input))
    return std::holds_alternative<replica::WriteRequest>(request->body);
  if (const auto* commands = std::get_if<replica::CommandRequest>(&input))
    return Writes(commands->batch);
  const auto* const peer = std::get_if<PeerInput>(&input);
  if (peer == nullptr) return false;
  const auto& body = peer->message.body;
  if (const auto* forward = std::get_if<replica::Forward>(&body))
    return std::holds_alternative<replica::WriteRequest>(forward->body);
  if (const auto* command = std::get_if<replica::CommandMessage>(&body);
      command != nullptr && !IsAnswer(input)) {
    const auto word = replica::Decode(*command);
    const auto* const passed =
        word.ok() ? std::get_if<replica::PassedCommands>(&*word) : nullptr;
    return passed != nullptr && Writes(passed->batch);
  }
  return IsReplication(input);
}

bool DiskScheduler::Writes(const replica::CommandBatch& batch) const {
  return commands_ != nullptr &&
         std::ranges::any_of(batch.commands, [this](const crdt::Words& words) {
           return !commands_->KeysOf(words).empty() && commands_->Writes(words);
         });
}

replica::Prefetch DiskScheduler::PrefetchFor(const Input& input) {
  // Those of inputs that were released early are still queued, with their
  // copies.
  if (!conditions_.slow_disk || reading_ >= 2 * kHeldInputsMax ||
      reading_bytes_ >= 2 * kHeldBytesMax)
    return nullptr;
  if (const auto* request = std::get_if<replica::ClientRequest>(&input))
    return shard_.PrefetchFor(*request);
  if (const auto* commands = std::get_if<replica::CommandRequest>(&input))
    return shard_.PrefetchFor(*commands);
  if (const auto* follow = std::get_if<replica::FollowRequest>(&input))
    return shard_.PrefetchFor(*follow);
  const auto* const peer = std::get_if<PeerInput>(&input);
  return peer == nullptr ? nullptr : shard_.PrefetchFor(peer->message);
}

bool DiskScheduler::IsFull() const {
  return waits_.size() >= kHeldInputsMax || bytes_ >= kHeldBytesMax;
}

void DiskScheduler::Signal(uint64_t id) {
  waits_.Signal(id, [this](Boxed queued) { Release(std::move(queued)); });
}

void DiskScheduler::ReleaseOldest() {
  waits_.ReleaseOldest([this](Boxed queued) { Release(std::move(queued)); });
}

void DiskScheduler::Release(Boxed queued) {
  bytes_ -= queued->bytes;
  ready_.push_back(std::move(queued));
}

}  // namespace dovetail::net

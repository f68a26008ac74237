#include "src/client/routing/retry_barrier.h"

#include <algorithm>
#include <variant>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/request.h"
#include "src/client/connection/steady_clock.h"

namespace dovetail::internal {

std::vector<RetryBarrier::Key> RetryBarrier::KeysOf(const Pending& pending) {
  std::vector<Key> keys;
  if (const auto* read =
          std::get_if<replica::ReadRequest>(&pending.operation)) {
    keys.emplace_back(read->spec.object.bucket, read->spec.object.key);
    return keys;
  }
  const auto& write = std::get<replica::WriteRequest>(pending.operation);
  keys.reserve(write.operations.size());
  for (const crdt::Operation& one : write.operations)
    keys.emplace_back(one.object.bucket, one.object.key);
  return keys;
}

bool RetryBarrier::HasBlockedKey(const Pending& pending) const {
  const std::vector<Key> keys = KeysOf(pending);
  return std::ranges::any_of(
      keys, [this](const Key& key) { return blocked_.contains(key); });
}

void RetryBarrier::Block(const std::vector<Key>& keys) {
  blocked_.insert(keys.begin(), keys.end());
}

void RetryBarrier::Protect(Pending& retry) {
  const uint64_t id = next_id_++;
  Block(retries_.emplace(id, KeysOf(retry)).first->second);
  retry.done = [this, id, done = std::move(retry.done)](Result result) mutable {
    retries_.erase(id);
    ScheduleRelease();
    done(std::move(result));
  };
}

void RetryBarrier::Hold(Pending pending) {
  const uint64_t id = next_id_++;
  const absl::Duration left = pending.deadline - SteadyNow();
  Block(KeysOf(pending));
  held_.emplace(id, std::move(pending));
  platform_.After(std::max(left, absl::ZeroDuration()),
                  [this, id] { Expire(id); });
}

void RetryBarrier::Expire(uint64_t id) {
  auto expired = held_.extract(id);
  if (expired.empty()) return;
  ScheduleRelease();
  expired.mapped().done(absl::UnavailableError(
      "not sent before its deadline: an earlier write to the same key was "
      "still being retried at another node"));
}

// Deferred, because results arrive inside the dispatchers, many at a time.
void RetryBarrier::ScheduleRelease() {
  if (std::exchange(is_release_scheduled_, true)) return;
  platform_.After(absl::ZeroDuration(), [this] { Release(); });
}

void RetryBarrier::Release() {
  is_release_scheduled_ = false;
  blocked_.clear();
  for (const auto& [id, keys] : retries_) Block(keys);
  std::vector<Pending> ready;
  for (auto it = held_.begin(); it != held_.end();) {
    if (Blocks(it->second)) {
      Block(KeysOf(it->second));
      ++it;
    } else {
      ready.push_back(std::move(it->second));
      it = held_.erase(it);
    }
  }
  if (!ready.empty()) resume_(std::move(ready));
}

void RetryBarrier::Shutdown() {
  const absl::Status closed = absl::UnavailableError("the client was closed");
  for (auto& [id, pending] : std::exchange(held_, {})) pending.done(closed);
}

}  // namespace dovetail::internal

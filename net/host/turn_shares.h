// How much of a shard's turn one client may take.
//
// The queue (fair_queue.h) counts what a request brings. What it will find it
// cannot know: the read of a register and that of 50,000 elements count the
// same. So requests are timed as they run. Those of a client that has had its
// slice wait here, in order, for the next turns.
//
// What waits here is in flight for the queue, which bounds it.
#ifndef DOVETAIL_NET_HOST_TURN_SHARES_H_
#define DOVETAIL_NET_HOST_TURN_SHARES_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace dovetail::net {

template <class T>
class TurnShares {
 public:
  // More than a whole turn of small requests takes.
  static constexpr absl::Duration kSlice = absl::Milliseconds(20);

  explicit TurnShares(std::function<absl::Duration()> now)
      : now_(std::move(now)) {}

  void RunOrKeep(uint32_t client, T item, absl::FunctionRef<void(T&)> run) {
    if (kept_.contains(client) || !TryToRun(client, item, run)) {
      kept_[client].push_back(std::move(item));
    }
  }
  // Runs what is kept, as far as the slices go. Then new ones begin.
  void EndTurn(absl::FunctionRef<void(T&)> run) {
    for (auto& [client, items] : kept_) {
      while (!items.empty() && TryToRun(client, items.front(), run)) {
        items.pop_front();
      }
    }
    std::erase_if(kept_, [](const auto& it) { return it.second.empty(); });
    used_.clear();
  }
  bool keeps_any() const { return !kept_.empty(); }

 private:
  bool TryToRun(uint32_t client, T& item, absl::FunctionRef<void(T&)> run) {
    absl::Duration& used = used_[client];
    if (used >= kSlice) return false;
    const absl::Duration began = now_();
    run(item);
    used += now_() - began;
    return true;
  }

  const std::function<absl::Duration()> now_;
  absl::flat_hash_map<uint32_t, absl::Duration> used_;  // in this turn
  std::map<uint32_t, std::deque<T>> kept_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_TURN_SHARES_H_

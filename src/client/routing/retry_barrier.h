// Keeps later requests for a key behind the retry of a write to that key.
//
// A retry goes to another node than the key's other requests, so no connection
// keeps them in order. If a later write landed first, the retry would undo it.
// write_order.h covers the writes that were submitted before the retry began.
//
// On the thread of the event loop.
#ifndef DOVETAIL_SRC_CLIENT_ROUTING_RETRY_BARRIER_H_
#define DOVETAIL_SRC_CLIENT_ROUTING_RETRY_BARRIER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "src/client/connection/platform.h"
#include "src/client/dispatch/dispatcher.h"

namespace dovetail::internal {

class RetryBarrier {
 public:
  // Takes the requests that need not wait any longer, in order of submission.
  using Resume = std::function<void(std::vector<Pending>)>;

  // `platform` must outlive it, and it must live as long as timers run.
  RetryBarrier(Platform& platform, Resume resume)
      : platform_(platform), resume_(std::move(resume)) {}
  RetryBarrier(const RetryBarrier&) = delete;
  RetryBarrier& operator=(const RetryBarrier&) = delete;

  // Blocks the keys of `retry` until it has its result.
  void Protect(Pending& retry);
  bool Blocks(const Pending& pending) const {
    return !blocked_.empty() && HasBlockedKey(pending);
  }
  // Keeps a request that is blocked. At its deadline it fails as Unavailable,
  // without effect.
  void Hold(Pending pending);
  // Fails the requests that it holds.
  void Shutdown();

 private:
  using Key = std::pair<std::string, std::string>;  // bucket and key

  static std::vector<Key> KeysOf(const Pending& pending);
  bool HasBlockedKey(const Pending& pending) const;
  void Block(const std::vector<Key>& keys);
  void Expire(uint64_t id);
  void ScheduleRelease();
  void Release();

  Platform& platform_;
  const Resume resume_;
  std::map<uint64_t, std::vector<Key>> retries_;  // unanswered
  std::map<uint64_t, Pending> held_;              // limited by in_flight.h
  // The keys of both, so that held requests stay in order too.
  std::set<Key> blocked_;
  uint64_t next_id_ = 0;
  bool is_release_scheduled_ = false;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_ROUTING_RETRY_BARRIER_H_

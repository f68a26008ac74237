// A result that one thread waits for. Setting a std::promise makes a system
// call even if nobody waits yet, which is a fourth of a read on an edge.
#ifndef DOVETAIL_SRC_CLIENT_CONNECTION_AWAITED_H_
#define DOVETAIL_SRC_CLIENT_CONNECTION_AWAITED_H_

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

namespace dovetail::internal {

template <class T>
class Awaited {
 public:
  // Once, on any thread.
  void Set(T value) {
    // Told under the lock: who waits destroys this as soon as it has that.
    const std::lock_guard lock(mutex_);
    value_.emplace(std::move(value));
    set_.notify_one();
  }
  T Take() {
    std::unique_lock lock(mutex_);
    set_.wait(lock, [this] { return value_.has_value(); });
    return *std::move(value_);
  }

 private:
  std::mutex mutex_;
  std::condition_variable set_;
  std::optional<T> value_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CONNECTION_AWAITED_H_

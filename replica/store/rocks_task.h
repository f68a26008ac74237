// Occasional work that neither a shard nor a RocksDB listener may wait for. It
// has a thread only while it runs. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_TASK_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_TASK_H_

#include <atomic>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

namespace dovetail::replica {

class BackgroundTask {
 public:
  ~BackgroundTask() { Stop(); }

  // Returns false if earlier work is still running, or after Stop().
  bool TryStart(std::function<void()> work) {
    const std::lock_guard lock(mutex_);
    if (stopping_ || running_.exchange(true)) return false;
    if (thread_.joinable()) thread_.join();
    thread_ = std::thread([this, work = std::move(work)] {
      work();
      running_ = false;
    });
    return true;
  }
  // Waits for the work, which should poll stopping().
  void Stop() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    if (thread_.joinable()) thread_.join();
  }
  bool stopping() const { return stopping_; }

 private:
  std::mutex mutex_;
  std::atomic<bool> running_ = false;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_TASK_H_

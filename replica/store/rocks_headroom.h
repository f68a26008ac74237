// The disk space that universal compaction needs. It can rewrite all SST files
// of the rows before it deletes any, so that is their size, less what running
// compactions have written already. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_HEADROOM_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_HEADROOM_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

namespace dovetail::replica {

class CompactionHeadroom {
 public:
  // It stays 0 with leveled compaction.
  void set_table_bytes(uint64_t bytes) {
    const std::lock_guard lock(mutex_);
    table_bytes_ = bytes;
  }
  void OnWritten(int job, uint64_t bytes) {
    const std::lock_guard lock(mutex_);
    running_[job] += bytes;
  }
  // Its inputs are deleted a moment later, so it counts until the second tick.
  void OnEnded(int job) {
    const std::lock_guard lock(mutex_);
    if (const auto ended = running_.extract(job)) ended_ += ended.mapped();
  }
  void OnTick() {
    const std::lock_guard lock(mutex_);
    ended_earlier_ = std::exchange(ended_, 0);
  }

  uint64_t bytes() const {
    const std::lock_guard lock(mutex_);
    uint64_t written = ended_ + ended_earlier_;
    for (const auto& [job, bytes] : running_) written += bytes;
    return table_bytes_ - std::min(table_bytes_, written);
  }

 private:
  mutable std::mutex mutex_;
  uint64_t table_bytes_ = 0;
  std::map<int, uint64_t> running_;  // bytes by job
  uint64_t ended_ = 0;
  uint64_t ended_earlier_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_HEADROOM_H_

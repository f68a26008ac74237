// The disk space that universal compaction needs. It can rewrite all SST files
// of the rows before it deletes any, so that is their size, less what running
// compactions have written already. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_HEADROOM_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_HEADROOM_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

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
  // What it has written counts until its `inputs` are deleted, which frees as
  // much. There are none if it has failed.
  void OnEnded(int job, const std::vector<std::string>& inputs) {
    const std::lock_guard lock(mutex_);
    const auto ended = running_.extract(job);
    if (!ended) return;
    for (const std::string& file : inputs)
      obsolete_[file] = ended.mapped() / inputs.size();
  }
  void OnDeleted(const std::string& file) {
    const std::lock_guard lock(mutex_);
    obsolete_.erase(file);
  }

  uint64_t bytes() const {
    const std::lock_guard lock(mutex_);
    return table_bytes_ - std::min(table_bytes_, InUse());
  }
  // The part that compactions occupy now, and free when they end.
  uint64_t bytes_in_use() const {
    const std::lock_guard lock(mutex_);
    return InUse();
  }

 private:
  uint64_t InUse() const {
    uint64_t written = 0;
    for (const auto& [job, bytes] : running_) written += bytes;
    for (const auto& [file, bytes] : obsolete_) written += bytes;
    return written;
  }

  mutable std::mutex mutex_;
  uint64_t table_bytes_ = 0;
  std::map<int, uint64_t> running_;           // bytes by job
  std::map<std::string, uint64_t> obsolete_;  // each input's share, by name
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_HEADROOM_H_

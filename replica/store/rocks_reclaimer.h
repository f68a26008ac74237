// Returns the disk space of removed data without waiting for further writes.
//
// RocksDB starts compactions by the size of SST files, but tombstones are small
// and blob files do not count. This estimates each family's garbage from its
// tombstones and from how much the rows have shrunk, and compacts the family
// once that is a fifth of it. As the disk fills, the threshold falls to 1%.
//
// A compaction covers the keys of one file of the last level at a time, and
// then rewrites as many blob files at a time as fit the free space. A universal
// one covers all keys at once.
// Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_RECLAIMER_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_RECLAIMER_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "replica/shard/shard_stats.h"
#include "replica/store/rocks_database.h"
#include "replica/store/rocks_space.h"
#include "replica/store/rocks_task.h"
#include "replica/store/rocks_tombstones.h"

namespace dovetail::replica {

class SpaceReclaimer {
 public:
  // Both must outlive it.
  SpaceReclaimer(const RocksDatabase& database, DiskSpace& space)
      : database_(database), space_(space) {}

  // Call once a second, from one thread. It does not block.
  void Tick();
  // Compacts everything at the next tick, unless that is in progress.
  void RequestCompaction();
  // Requires: manual compactions are disabled, or it waits for the current one.
  void Stop() { task_.Stop(); }

  void NoteGrowth(int64_t bytes) {
    shrinkage_.fetch_sub(bytes, std::memory_order_relaxed);
  }
  void NoteWritten(uint64_t bytes) { written_ += bytes; }

  CompactionProgress progress() const;

 private:
  struct Estimate {
    uint64_t bytes = 0;  // in files and memtables
    uint64_t garbage = 0;
  };
  // After a compaction that failed, or that a snapshot kept from freeing space.
  struct Backoff {
    uint64_t garbage = 0;  // that it left
    uint64_t ticks = 0;
    uint64_t until_tick = 0;
  };

  absl::Status ReclaimIfWorthwhile(uint64_t tick);
  void CompactEverything();
  Estimate EstimateOf(Family family);
  // Reads the properties of all files if it must, unless they were just
  // `loaded`.
  EntryCount CountOf(Family family, const rocksdb::SstFileMetaData& file,
                     bool& loaded);
  // Free bytes beyond the reserve and the headroom.
  absl::StatusOr<uint64_t> SpareBytes();
  absl::Status CheckNotPinned(Family family);
  absl::Status CheckFits(Family family);
  uint64_t BytesOnDisk();

  void NoteMemtables();
  absl::Status Flush(Family family);
  absl::Status FlushAll();
  // Blob files are rewritten if one byte in `bytes_per_garbage` is garbage.
  absl::Status Reclaim(Family family, uint64_t bytes_per_garbage);
  absl::Status CollectBlobs(Family family, uint64_t bytes_per_garbage);
  // Also rewrites the live values of blob files up to number `last_blob_file`.
  absl::Status CompactInSteps(Family family, uint64_t last_blob_file);

  const RocksDatabase& database_;
  DiskSpace& space_;
  std::atomic<uint64_t> ticks_ = 0;
  // Of the rows, since they were largest or were last compacted.
  std::atomic<int64_t> shrinkage_ = 0;
  std::atomic<uint64_t> written_ = 0;  // since the last check

  // Used only by the task.
  uint64_t unflushed_ = 0;
  std::array<Backoff, kFamilyCount> backoffs_;
  std::array<std::map<std::string, EntryCount>, kFamilyCount> entry_counts_;
  absl::Status last_logged_;

  mutable std::mutex mutex_;
  CompactionProgress progress_;
  BackgroundTask task_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_RECLAIMER_H_

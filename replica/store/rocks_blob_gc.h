// Enables garbage collection of blob files only while they hold much garbage.
//
// RocksDB relocates the values of the oldest files in every compaction, whether
// or not those files hold garbage. Left on, that would rewrite large values as
// often as if they were stored in SST files. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_BLOB_GC_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_BLOB_GC_H_

#include <atomic>

#include "replica/store/rocks_database.h"
#include "replica/store/rocks_task.h"

namespace dovetail::replica {

class BlobCollector {
 public:
  explicit BlobCollector(const RocksDatabase& database) : database_(database) {}

  // After each flush and compaction.
  void Adjust();
  // A compaction could not read a value, and would fail again at every attempt.
  // Collection pauses, so that repair and other compactions can remove it.
  void Pause();
  void Stop() { task_.Stop(); }

 private:
  // The share of the files to collect, oldest first.
  double Cutoff(Family family, bool collecting) const;

  const RocksDatabase& database_;
  std::atomic<int> paused_for_ = 0;  // calls of Adjust
  BackgroundTask task_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_BLOB_GC_H_

// Compacts key ranges in which scans keep skipping tombstones, such as a small
// set after much churn. On a quiet node nothing else would remove them.
//
// A range is compacted once skipping has cost about as much as the compaction
// will, which bounds the share of time that these compactions take.
// Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_TOMBSTONES_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_TOMBSTONES_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "replica/store/rocks_database.h"
#include "replica/store/rocks_gauges.h"
#include "replica/store/rocks_task.h"

namespace dovetail::replica {

class TombstoneCompactor {
 public:
  // Scans that skip fewer are not worth reporting.
  static constexpr uint64_t kSkippedMin = 1000;

  TombstoneCompactor(const RocksDatabase& database, const RocksGauges& gauges)
      : database_(database), gauges_(gauges) {}

  // An empty `end` is the end of the family.
  void OnScan(Family family, std::string begin, std::string end,
              uint64_t skipped);
  void Stop();

 private:
  void Compact(Family family, const rocksdb::Slice& begin,
               const rocksdb::Slice& end);

  const RocksDatabase& database_;
  const RocksGauges& gauges_;
  std::atomic<uint64_t> skipped_ = 0;  // since the last compaction
  BackgroundTask task_;
};

// For a manual compaction that drops tombstones while requests continue.
rocksdb::CompactRangeOptions BackgroundCompaction();

struct EntryCount {
  uint64_t entries = 0;
  uint64_t deletions = 0;  // among them
};
// The share of the family's values that tombstones hide, from 0 to 1.
// `count` may be empty, to use what `tables` says.
double DeletedShare(
    rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
    const rocksdb::ColumnFamilyMetaData& tables,
    const std::function<EntryCount(const rocksdb::SstFileMetaData&)>& count =
        nullptr);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_TOMBSTONES_H_

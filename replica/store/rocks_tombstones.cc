#include "replica/store/rocks_tombstones.h"

#include <algorithm>
#include <utility>

namespace dovetail::replica {

void TombstoneCompactor::OnScan(Family family, std::string begin,
                                std::string end, uint64_t skipped) {
  // A compaction rewrites a memtable, the upper levels and one table of each
  // lower level, and handles about this many bytes in the time of one skip.
  constexpr uint64_t kBytesPerSkip = 128;
  // A universal one rewrites the whole family.
  const uint64_t bytes = std::clamp<uint64_t>(
      gauges_.file_bytes(), 16 << 20,
      database_.IsUniversal(family) ? UINT64_MAX : 1 << 30);
  if ((skipped_ += skipped) < bytes / kBytesPerSkip) return;
  task_.TryStart(
      [this, family, begin = std::move(begin), end = std::move(end)] {
        Compact(family, begin, end);
        skipped_ = 0;
      });
}

void TombstoneCompactor::Compact(Family family, const rocksdb::Slice& begin,
                                 const rocksdb::Slice& end) {
  rocksdb::ColumnFamilyHandle* const handle = database_.handle(family);
  if (database_.db.GetOptions(handle).disable_auto_compactions) return;
  const rocksdb::Status done = database_.db.CompactRange(
      BackgroundCompaction(), handle, &begin, end.empty() ? nullptr : &end);
  if (done.ok() || done.IsManualCompactionPaused()) return;
  database_.Log("cannot compact a range of deleted keys: " + done.ToString());
}

void TombstoneCompactor::Stop() {
  database_.db.DisableManualCompaction();
  task_.Stop();
}

rocksdb::CompactRangeOptions BackgroundCompaction() {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;  // or Stop() could wait for a backlog
  // A table can be moved to the last level with its tombstones.
  options.bottommost_level_compaction =
      rocksdb::BottommostLevelCompaction::kForceOptimized;
  return options;
}

double DeletedShare(
    rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
    const rocksdb::ColumnFamilyMetaData& tables,
    const std::function<EntryCount(const rocksdb::SstFileMetaData&)>& count) {
  using Properties = rocksdb::DB::Properties;
  uint64_t entries = 0;
  uint64_t deletions = 0;
  db.GetIntProperty(family, Properties::kNumEntriesActiveMemTable, &entries);
  db.GetIntProperty(family, Properties::kNumDeletesActiveMemTable, &deletions);
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const EntryCount its =
          count ? count(file)
                : EntryCount{file.num_entries, file.num_deletions};
      entries += its.entries;
      deletions += its.deletions;
    }
  }
  if (deletions == 0) return 0;
  // Each one hides another entry.
  return 2 * deletions >= entries
             ? 1
             : static_cast<double>(deletions) /
                   static_cast<double>(entries - deletions);
}

}  // namespace dovetail::replica

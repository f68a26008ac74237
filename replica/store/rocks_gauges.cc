#include "replica/store/rocks_gauges.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::replica {
namespace {

// 0 up to `from` times the limit, 1 just below the limit. A limit of 0 is none.
double Ramp(uint64_t value, uint64_t limit, double from) {
  if (limit == 0) return 0;
  const double share = static_cast<double>(value) / static_cast<double>(limit);
  return std::clamp((share - from) / (0.95 - from), 0.0, 1.0);
}

}  // namespace

// The three conditions on which RocksDB delays or stops writes.
double RocksGauges::PressureOf(Family family) const {
  using Properties = rocksdb::DB::Properties;
  const rocksdb::Options options =
      database_.db.GetOptions(database_.handle(family));
  double memtables = 0;
  if (database_.Property(family, Properties::kNumImmutableMemTable) + 1 >=
      static_cast<uint64_t>(options.max_write_buffer_number)) {
    memtables =
        Ramp(database_.Property(family, Properties::kCurSizeActiveMemTable),
             options.write_buffer_size, 0);
  }
  if (options.disable_auto_compactions) return memtables;
  uint64_t sorted_runs = database_.TablesAtLevel(family, 0);
  if (options.compaction_style == rocksdb::kCompactionStyleUniversal) {
    for (int level = 1; level < options.num_levels; ++level)
      sorted_runs += database_.TablesAtLevel(family, level) > 0 ? 1 : 0;
  }
  return std::max(
      {memtables,
       Ramp(sorted_runs,
            static_cast<uint64_t>(options.level0_slowdown_writes_trigger), 0.5),
       Ramp(database_.Property(family,
                               Properties::kEstimatePendingCompactionBytes),
            options.soft_pending_compaction_bytes_limit, 0.5)});
}

void RocksGauges::UpdateWritePressure() {
  const std::lock_guard lock(pressure_mutex_);
  double pressure = 0;
  for (size_t i = 0; i < kFamilyCount; ++i) {
    pressure = std::max(pressure, PressureOf(static_cast<Family>(i)));
  }
  write_pressure_ = pressure;
}

void RocksGauges::UpdateSizes() {
  using Properties = rocksdb::DB::Properties;
  const std::lock_guard lock(sizes_mutex_);
  uint64_t live = 0;
  uint64_t files = 0;
  for (size_t i = 0; i < kFamilyCount; ++i) {
    const auto family = static_cast<Family>(i);
    // The log is truncated soon, and is not moved with a partition.
    if (family != Family::kLog)
      live += database_.Property(family, Properties::kEstimateLiveDataSize);
    files += database_.Property(family, Properties::kLiveSstFilesSize) +
             database_.Property(family, Properties::kLiveBlobFileSize);
  }
  live_bytes_ = live;
  file_bytes_ = files;
  WarnOfClosedFiles();
}

void RocksGauges::WarnOfClosedFiles() {
  uint64_t files = 0;
  for (size_t i = 0; i < kFamilyCount; ++i) {
    const auto family = static_cast<Family>(i);
    files += database_.Property(family, rocksdb::DB::Properties::kNumBlobFiles);
    for (int level = 0; level < database_.db.NumberLevels(); ++level)
      files += database_.TablesAtLevel(family, level);
  }
  const int open_max = database_.db.GetDBOptions().max_open_files;
  if (open_max < 0 || std::cmp_less_equal(files, open_max) ||
      files < 2 * warned_at_files_)
    return;
  warned_at_files_ = files;
  database_.Log(absl::StrCat("reads will be slow: only ", open_max, " of ",
                             files,
                             " data files can stay open; raise the limit on "
                             "open files (ulimit -Hn) and restart the node"));
}

void WrittenBytes::Add(const std::string& family, uint64_t bytes) {
  for (size_t i = 0; i < kFamilyCount; ++i) {
    if (family == NameOf(static_cast<Family>(i))) bytes_[i] += bytes;
  }
}

}  // namespace dovetail::replica

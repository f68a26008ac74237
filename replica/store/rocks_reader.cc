#include "replica/store/rocks_reader.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/container/fixed_array.h"
#include "absl/container/inlined_vector.h"
#include "crdt/check.h"
#include "replica/store/rocks_errors.h"
#include "rocksdb/iostats_context.h"
#include "rocksdb/perf_context.h"
#include "rocksdb/perf_level.h"

namespace dovetail::replica {

RocksReader::RocksReader(Storage& storage, RocksMaintenance& maintenance,
                         TableWatch& tables, ReadMode mode)
    : ForwardingStorage(storage),
      database_(maintenance.database),
      maintenance_(maintenance),
      tables_(tables),
      mode_(mode) {
  // There are none, and with them RocksDB before 8.7 ends a scan early and
  // says OK: where the first block of the next table of a level cannot be read
  // it drops the error (its pull request 11782).
  options_.ignore_range_deletions = true;
  options_.fill_cache = mode != ReadMode::kBackground;
  if (mode == ReadMode::kCachedOnly)
    options_.read_tier = rocksdb::kBlockCacheTier;
  if (mode == ReadMode::kSnapshot)
    options_.snapshot = snapshot_.emplace(&database_.db).snapshot();
}

absl::Status RocksReader::Failed(const rocksdb::Status& status,
                                 absl::string_view action) {
  if (mode_ == ReadMode::kCachedOnly)
    return absl::UnavailableError("not cached");
  tables_.OnFailedRead(status);
  return ToStatus(status, action);
}

absl::StatusOr<std::optional<std::string>> RocksReader::Get(
    Family family, absl::string_view key) {
  if (!maintenance_.types.MayContain(family, key))
    return std::optional<std::string>();
  std::string value;
  const rocksdb::Status status = database_.db.Get(
      options_, database_.handle(family), ToSlice(key), &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  // Without I/O, a table that is not open yields an empty value.
  if (status.ok() && (mode_ != ReadMode::kCachedOnly || !value.empty())) {
    return std::optional<std::string>(std::move(value));
  }
  if (IsBlobDamage(status))
    maintenance_.damaged_blobs.OnUnreadable(family, std::string(key), status);
  return Failed(status, "read a key");
}

absl::StatusOr<Storage::Values> RocksReader::MultiGet(
    Family family, absl::Span<const std::string> keys) {
  // A probe of the caches should stop at its first miss.
  if (mode_ == ReadMode::kCachedOnly)
    return ForwardingStorage::MultiGet(family, keys);
  constexpr size_t kUsualKeys = 8;
  absl::InlinedVector<rocksdb::Slice, kUsualKeys> slices;
  absl::InlinedVector<size_t, kUsualKeys> positions;
  maintenance_.types.Load();
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!maintenance_.types.MayContain(family, keys[i])) continue;
    slices.emplace_back(keys[i]);
    positions.push_back(i);
  }
  Values values(keys.size());
  if (slices.empty()) return values;
  absl::FixedArray<rocksdb::PinnableSlice, kUsualKeys> found(slices.size());
  absl::FixedArray<rocksdb::Status, kUsualKeys> statuses(slices.size());
  database_.db.MultiGet(options_, database_.handle(family), slices.size(),
                        slices.data(), found.data(), statuses.data());
  for (size_t i = 0; i < slices.size(); ++i) {
    if (statuses[i].ok()) {
      values[positions[i]] = found[i].ToString();
    } else if (!statuses[i].IsNotFound()) {
      // After any error, RocksDB before 9.2 can return a blob's reference as
      // the value of another key (its pull request 12597). Get also attributes
      // the error to its key.
      return ForwardingStorage::MultiGet(family, keys);
    }
  }
  return values;
}

absl::Status RocksReader::Scan(Family family, absl::string_view begin,
                               absl::string_view end, ScanVisitor visit) {
  const rocksdb::Slice upper_bound = ToSlice(end);
  rocksdb::ReadOptions options = options_;
  if (!end.empty()) options.iterate_upper_bound = &upper_bound;
  // The log's tombstones are soon compacted anyway.
  const bool counts = mode_ == ReadMode::kNormal && family != Family::kLog;
  const uint64_t& tombstones =
      rocksdb::get_perf_context()->internal_delete_skipped_count;
  const uint64_t tombstones_before = tombstones;
  rocksdb::SetPerfLevel(counts ? rocksdb::kEnableCount : rocksdb::kDisable);
  const std::unique_ptr<rocksdb::Iterator> it(
      database_.db.NewIterator(options, database_.handle(family)));
  uint64_t visited = 0;
  for (it->Seek(ToSlice(begin)); it->Valid(); it->Next(), ++visited) {
    const rocksdb::Slice key = it->key();
    const rocksdb::Slice value = it->value();
    if (!visit({key.data(), key.size()}, {value.data(), value.size()})) break;
  }
  rocksdb::SetPerfLevel(rocksdb::kDisable);
  if (IsBlobDamage(it->status()))
    maintenance_.damaged_blobs.OnUnreadable(family, FailedKey(*it),
                                            it->status());
  if (!it->status().ok()) return Failed(it->status(), "scan");
  const uint64_t skipped = tombstones - tombstones_before;
  if (counts && skipped >= std::max(visited, TombstoneCompactor::kSkippedMin)) {
    maintenance_.tombstones.OnScan(
        family, std::string(begin),
        it->Valid() ? it->key().ToString() : std::string(end), skipped);
  }
  return absl::OkStatus();
}

uint64_t RocksReader::FileBytesReadByThread() const {
  return rocksdb::get_iostats_context()->bytes_read;
}

}  // namespace dovetail::replica

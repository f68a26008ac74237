// Figures of a database that are read often and take RocksDB's mutex to
// compute, so they are cached. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_GAUGES_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_GAUGES_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>

#include "replica/store/rocks_database.h"
#include "rocksdb/listener.h"

namespace dovetail::replica {

class RocksGauges {
 public:
  explicit RocksGauges(const RocksDatabase& database) : database_(database) {}

  void UpdateWritePressure();
  // Cost: O(files).
  void UpdateSizes();

  // As Storage::WritePressure.
  double write_pressure() const { return write_pressure_; }
  uint64_t live_bytes() const { return live_bytes_; }
  // Of SST and blob files.
  uint64_t file_bytes() const { return file_bytes_; }

 private:
  double PressureOf(Family family) const;
  void WarnOfClosedFiles();

  const RocksDatabase& database_;
  // So that an older figure never replaces a newer one.
  std::mutex pressure_mutex_;
  std::mutex sizes_mutex_;
  uint64_t warned_at_files_ = 0;  // guarded by sizes_mutex_
  std::atomic<double> write_pressure_ = 0;
  std::atomic<uint64_t> live_bytes_ = 0;
  std::atomic<uint64_t> file_bytes_ = 0;
};

// What flushes and compactions have written to SST and blob files.
class WrittenBytes final : public rocksdb::EventListener {
 public:
  uint64_t of(Family family) const {
    return bytes_[static_cast<size_t>(family)];
  }

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) override {
    Add(file.cf_name, file.file_size);
  }
  void OnBlobFileCreated(const rocksdb::BlobFileCreationInfo& file) override {
    Add(file.cf_name, file.total_blob_bytes);
  }

 private:
  void Add(const std::string& family, uint64_t bytes);

  std::array<std::atomic<uint64_t>, kFamilyCount> bytes_ = {};
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_GAUGES_H_

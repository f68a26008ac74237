// Guards the disk reserve of a database.
//
// A log write or flush that finds no room ends the process, whereas a
// compaction just starts over. So as RocksDB's file system, this fails
// compactions before they take the last of the reserve. New data must also
// leave the headroom of universal compaction free. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_SPACE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_SPACE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/store/rocks_headroom.h"
#include "replica/store/storage.h"
#include "rocksdb/file_system.h"
#include "rocksdb/listener.h"

namespace dovetail::replica {

class DiskSpace final : public rocksdb::FileSystemWrapper {
 public:
  // `log` may be empty.
  DiskSpace(const std::shared_ptr<rocksdb::FileSystem>& files,
            std::string directory, uint64_t reserve_bytes,
            std::function<void(absl::string_view)> log)
      : FileSystemWrapper(files),
        directory_(std::move(directory)),
        reserve_bytes_(reserve_bytes),
        log_(std::move(log)) {}

  // The database needs it too, to mark the files of compactions.
  std::shared_ptr<rocksdb::EventListener> NewListener();

  // Whether a backup has a hard link to that file of the database.
  bool IsPinned(const std::string& file);
  // Asks the file system for the free bytes.
  absl::StatusOr<uint64_t> Measure();
  // Errors: ResourceExhausted. It measures only if the disk was full last time.
  absl::Status Check(SpaceUse use) {
    return is_full_ ? MeasureAndCheck(use) : absl::OkStatus();
  }
  absl::Status MeasureAndCheck(SpaceUse use);
  // Whether a compaction may write more, and still leave room for removals and
  // a flush.
  bool HasRoomToCompact();
  void set_memtable_bytes(uint64_t bytes) { memtable_bytes_ = bytes; }

  uint64_t reserve_bytes() const { return reserve_bytes_; }
  CompactionHeadroom& headroom() { return headroom_; }
  bool is_full() const { return is_full_; }

  const char* Name() const override { return "dovetail.space"; }
  rocksdb::IOStatus NewWritableFile(
      const std::string& name, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override;

 private:
  const std::string directory_;
  const uint64_t reserve_bytes_;
  const std::function<void(absl::string_view)> log_;
  CompactionHeadroom headroom_;
  std::atomic<bool> is_full_ = false;  // for new data
  std::atomic<uint64_t> memtable_bytes_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_SPACE_H_

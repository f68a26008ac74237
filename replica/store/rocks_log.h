// Guards against what RocksDB's reader of write-ahead logs and manifests does
// with a corrupt record header, which it trusts before it verifies the
// checksum.
//
// Both files have this format (db/log_format.h of RocksDB):
//   blocks of 32 KiB; record = checksum:32 length:16 type:8 payload
// No record crosses the end of a block; fewer than 7 bytes there are padding.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_LOG_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_LOG_H_

#include <cstddef>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "rocksdb/file_system.h"

namespace dovetail::replica {

inline constexpr size_t kLogBlockBytes = 32768;
inline constexpr size_t kLogHeaderBytes = 7;

// Whether `bytes` are whole records, by their lengths and types. RocksDB takes
// a length that points beyond the end of the file for a torn write, and drops
// the rest without an error.
bool HasWholeRecords(absl::string_view bytes);

// A file system in which a record with the type of a recycled log reads as one
// with a wrong checksum. We recycle no logs, so such a record is corrupt. One
// flipped bit is enough, and DB::Open of current versions then never returns
// (RocksDB's issue 13333, still open in 11.8).
class RecordTypeFilter final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "dovetail.record_types"; }
  rocksdb::IOStatus NewSequentialFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSSequentialFile>* file,
      rocksdb::IODebugContext* debug) override;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_LOG_H_

// What RocksDB's errors mean, and what becomes of them. It has no code of its
// own for most: all that tells them apart is the system's text.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_ERRORS_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_ERRORS_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rocksdb/status.h"

namespace dovetail::replica {

// Whether a read failed for good: what the disk gives back is not what was
// written, or it gives back nothing. A device that gives up on a sector says
// EIO, and no checksum is looked at then.
bool IsDamage(const rocksdb::Status& status);
// Whether it failed for a lack of descriptors or memory, which passes: that
// says nothing about the disk.
bool IsPassing(const rocksdb::Status& status);
// Whether the database is already open, here or in another process.
bool IsLockTaken(const rocksdb::Status& status);

// What the caller of a storage hears: OK, or that `action` failed.
// ResourceExhausted: the disk is full. Unavailable: it passes. Else DataLoss.
absl::Status ToStatus(const rocksdb::Status& status, absl::string_view action);
// The same for what a start needs. It says what to do, and where this process
// is not let it is FailedPrecondition: somebody has to change that.
absl::Status ToStartStatus(const rocksdb::Status& status,
                           absl::string_view action);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_ERRORS_H_

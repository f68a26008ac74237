// Differences between the versions of RocksDB that rocksdb_versions.cmake
// accepts.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_COMPAT_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_COMPAT_H_

#include <memory>

#include "rocksdb/db.h"
#include "rocksdb/version.h"

#define DOVETAIL_ROCKSDB_AT_LEAST(major, minor) \
  (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= (major) * 100 + (minor))

namespace dovetail::replica {

// The last argument of DB::Open and its siblings, like C++23's std::out_ptr.
// From version 11 on, they no longer accept a plain pointer.
class OutDb {
 public:
  explicit OutDb(std::unique_ptr<rocksdb::DB>& db) : db_(db) {}
  OutDb(const OutDb&) = delete;
  OutDb& operator=(const OutDb&) = delete;

#if DOVETAIL_ROCKSDB_AT_LEAST(11, 0)
  std::unique_ptr<rocksdb::DB>* get() { return &db_; }
#else
  ~OutDb() { db_.reset(opened_); }
  rocksdb::DB** get() { return &opened_; }
#endif

 private:
  std::unique_ptr<rocksdb::DB>& db_;
  [[maybe_unused]] rocksdb::DB* opened_ = nullptr;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_COMPAT_H_

// What RocksDB reads in place of tables that it cannot open.
//
// At a start it opens some of its tables and looks for all of them; where one
// fails, the whole database stays closed, for the sake of 64 MB which other
// nodes have. A table found damaged later costs only what it holds. So such a
// table gets a stand-in: one whose rows are all in one block, which fails with
// what the table failed with. Every read between the table's keys fails then,
// as for any bad block, and rocks_tables.h takes it from there. Nothing changes
// on the disk: where it gives the table back, the next start has it again.
//
// A stand-in can be emptied, too: its block reads as one without rows. That is
// how a table of level 0 is given up, which RocksDB takes out only by a
// compaction. A start before that meets it again, and all is done once more.
//
// Format: RocksDB's block-based table, without checksums.
//   table  = block properties index_of_metadata index gap footer
//   block  = restart:32 count:32, 0 and 1: no entry; properties likewise
//   each of the first four is followed by five bytes: not compressed, no sum
//   footer = no_sum:8 two handles, padded to 40 bytes, version:32 magic:64
// Where the footer begins only the manifest knows, so that is whatever is read
// behind the blocks.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_STAND_INS_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_STAND_INS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"
#include "rocksdb/status.h"

namespace dovetail::replica {

// A file system in which some tables have stand-ins. Safe for several threads.
class StandIns final : public rocksdb::FileSystemWrapper {
 public:
  StandIns(const std::shared_ptr<rocksdb::Env>& env, std::string directory);

  // `opened` is what opening the database came to. Returns whether that was for
  // tables which have had no stand-in and have one now: so it is worth another
  // try. If descriptors or memory run out, `opened` becomes that.
  // Cost: the first call opens each table.
  bool StandInFor(rocksdb::Status& opened);
  // What each table that has one failed with.
  std::vector<rocksdb::Status> Causes() const;
  // From now on there is nothing in it. Returns false if it has no stand-in.
  bool Empty(uint64_t table);
  bool Has(uint64_t table) const;

  const char* Name() const override { return "dovetail.stand-ins"; }
  rocksdb::IOStatus NewRandomAccessFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
      rocksdb::IODebugContext* debug) override;
  // What is written under the number of such a table is not that table.
  rocksdb::IOStatus NewWritableFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override;
  // With those that are gone.
  rocksdb::IOStatus GetChildren(const std::string& path,
                                const rocksdb::IOOptions& options,
                                std::vector<std::string>* names,
                                rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  struct Table {
    rocksdb::IOStatus cause;
    std::atomic<bool> empty = false;
  };
  class File;

  std::shared_ptr<Table> Find(absl::string_view path) const;
  void Add(uint64_t table, const rocksdb::Status& cause);
  // Adds each that cannot be opened by itself, or is another database's.
  rocksdb::Status AddUnnamed();

  const std::shared_ptr<rocksdb::Env> env_;
  const std::string directory_;
  mutable absl::Mutex mutex_;
  std::map<uint64_t, std::shared_ptr<Table>> tables_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_STAND_INS_H_

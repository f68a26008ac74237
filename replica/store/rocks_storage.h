// Storage on RocksDB: one database in a node's data directory.
//
// Each Family is a column family, each WriteBatch one RocksDB batch in one
// log, so all families are one prefix of the history after any crash.
//
// RocksDB opens without a word after a damaged log record and drops what
// follows it. So the sequence number that a Sync() reached is kept in a file
// of its own (data_directory.h); a database that comes up behind it has lost
// what it said was safe, and lost_synced_writes() says so. It does the same
// with a manifest that lost its end, and reads on behind a gap between two
// logs; the state is none that ever was then. So that file has the manifest's
// length and the oldest log that is needed too, and recovery ends at a gap
// (rocks_hooks.h).
//
// Faults, as tests/replica/rocks_storage_test.cc and adapter_*_test.cc show
// them:
//  - A Commit or Sync that fails in RocksDB is the last one of this process:
//    all later ones return the same error, and the node must end. Reads go on.
//    RocksDB 7.8 cannot continue a log after a failed write: its own recovery
//    leaves families apart or reports success and fails again (its pull request
//    12995 and issue 11643), so that recovery is switched off. A flush or
//    compaction that failed in the background shows at the next Commit; but a
//    compaction for which there was no room is only tried again.
//  - So that a full disk does not come to that, puts are refused with
//    ResourceExhausted while less is free than their SpaceUse requires;
//    deletes, syncs and reads go on, and puts work again once there is room.
//  - A block that fails its checksum, or that the disk does not give back at
//    all (EIO), is DataLoss for the reads that touch it, and its table is one
//    of DamagedTables(), also if a compaction came upon it. Two cannot be given
//    up and are not: one of the newest level, which may hide tables that are
//    older and overlap; and one of meta that has more than derived keys.
//    The database goes on with these, and takes writes (rocks_tables.h).
//  - A table that does not even open at the start is one, too, also one of the
//    newest level (rocks_stand_ins.h).
//  - So is a value in a blob file that cannot be read (rocks_blob_damage.h).
//  - Where descriptors or memory have run out a read is Unavailable: that
//    passes, and nobody is to take the disk for damaged. What has to be written
//    waits (rocks_patience.h).
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_STORAGE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_STORAGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/shard/shard_stats.h"
#include "replica/store/storage.h"
#include "rocksdb/rocksdb_namespace.h"

namespace ROCKSDB_NAMESPACE {
class Env;
}  // namespace ROCKSDB_NAMESPACE

namespace dovetail::replica {

// Memory, files and threads of one database. Its memory is about
// block_cache_bytes + memtable_bytes_max.
struct RocksOptions {
  // Uncompressed blocks, with their indexes and bloom filters. A row read that
  // the shards' row caches miss costs about 4 us from here, a disk read beyond.
  size_t block_cache_bytes = 256 << 20;
  // A family's memtable is written out at this size: large enough that rows
  // which change often are overwritten in memory.
  size_t write_buffer_bytes = 64 << 20;
  // A compaction begins a new table at this size, doubled at each lower level.
  uint64_t table_bytes_max = 64 << 20;
  // Rows of this size or more go to blob files, which compactions do not
  // rewrite; so do log entries, from a smaller size on. 0: none do.
  size_t blob_bytes_min = 0;
  // Of the rows. It writes less than leveled compaction, but can rewrite them
  // all at once; the space for that is kept free (rocks_space.h). A database
  // can be opened with either.
  bool universal_compaction = false;
  // All memtables together, including those that are being flushed.
  size_t memtable_bytes_max = 512 << 20;
  // Logs on disk, and so what recovery reads at a start: a few seconds. Without
  // it a family that is hardly written (meta) would keep old logs alive.
  uint64_t log_bytes_max = 256 << 20;
  // Table files held open; well below the usual 1,024 descriptors, for sockets.
  int open_files_max = 512;
  // Threads for flushes and compactions together. There is one flush at
  // a time: several may write updates in the wrong order after one of them
  // failed (before RocksDB 7.9).
  int background_jobs_max = 2;
  // Puts are refused below so much free space, looked up once in each MiB
  // written. As much as log_bytes_max, so that the memtables can be flushed.
  uint64_t disk_reserve_bytes = 256 << 20;
  // Gets RocksDB's warnings and errors, a line each; called on any thread.
  // None: they are dropped (errors reach the callers of Storage all the same).
  std::function<void(absl::string_view line)> log;
  // Off only where a test copies the files of an open database.
  bool automatic_compactions = true;
  // A test's system, whose file system gets all files, the small ones too.
  // None: the real one, on which what is made is for its owner alone.
  std::shared_ptr<rocksdb::Env> env;
  // Writers mostly take turns, so locks are cheap (rocks_memtable.h).
  bool one_writer = false;
  // Called on the thread of RocksDB that is about to flush or compact.
  std::function<void()> before_background_job;
};

// For `status` and metrics; all estimates of RocksDB's own.
struct RocksStats {
  uint64_t live_data_bytes = 0;
  uint64_t table_file_bytes = 0;
  uint64_t memtable_bytes = 0;
  uint64_t block_cache_bytes = 0;
  uint64_t pending_compaction_bytes = 0;
  // By flushes and compactions, since the start.
  uint64_t rows_written_bytes = 0;
  uint64_t log_written_bytes = 0;
  uint64_t compaction_headroom_bytes = 0;
  uint64_t background_errors = 0;  // failed flushes and compactions
  // A write failed; nothing can be written any more.
  bool is_read_only = false;
  // Not 0: writes wait for compaction.
  uint64_t writes_stopped = 0;
  // Syncs whose data is safe but whose floor could not be recorded, as on a
  // full disk; the next one tries again.
  uint64_t floor_failures = 0;
  uint64_t tables_damaged = 0;   // found, and still part of the database
  uint64_t tables_given_up = 0;  // since the start
};

class RocksStorage final : public Storage {
 public:
  // Opens the database in `directory`, or creates both. What is found there is
  // on stable storage when this returns.
  // Returns: Unavailable if another process has it open, or where descriptors
  // have run out; FailedPrecondition if the directory cannot be made or has a
  // layout this version does not know, or if a file may not be read;
  // DataLoss if it is damaged so that no state that ever was can be had;
  // ResourceExhausted if the disk is full.
  // Cost: reads the logs, up to options.log_bytes_max.
  static absl::StatusOr<std::unique_ptr<RocksStorage>> Open(
      const std::string& directory, const RocksOptions& options);

  // Opens what is there, and writes nothing: on a read-only medium, too. No
  // lock is taken, so nobody else may write there. Commits fail. Returns:
  // FailedPrecondition if there is no database of this layout; DataLoss.
  static absl::StatusOr<std::unique_ptr<RocksStorage>> OpenForReading(
      const std::string& directory, const RocksOptions& options);

  // Closes files and writes nothing: to the disk it looks like the death of the
  // process. Call Sync() before, for a clean stop.
  ~RocksStorage() override;
  RocksStorage(const RocksStorage&) = delete;
  RocksStorage& operator=(const RocksStorage&) = delete;

  // True if the database came up behind what an earlier process synced. The
  // node then remembers less than it promised: it must not serve its partitions
  // before they are rebuilt from peers. Reported at every start until a Sync(),
  // so record the conclusion before that.
  bool lost_synced_writes() const;

  absl::StatusOr<std::optional<std::string>> Get(
      Family family, absl::string_view key) override;
  absl::StatusOr<Values> MultiGet(Family family,
                                  absl::Span<const std::string> keys) override;
  absl::Status Scan(
      Family family, absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view key, absl::string_view value)>
          visit) override;
  std::unique_ptr<Storage> View(ReadMode mode) override;
  uint64_t FileBytesReadByThread() const override;
  double WritePressure() const override;
  absl::Status CheckSpace(SpaceUse use) override;
  void NoteGrowth(int64_t bytes) override;
  // Returns: ResourceExhausted below the disk reserve, DataLoss if the free
  // space cannot be found (later ones may work);
  // or, for the rest of the process: ResourceExhausted if the disk is full
  // nonetheless, DataLoss, Unavailable.
  absl::Status Commit(const WriteBatch& batch, CommitMode mode) override;
  // Cost: one fsync of the log and, if anything was committed since the last
  // one, one file replaced. Meant for about once a second.
  absl::Status Sync() override;
  absl::Status SyncLog() override;
  // Returns: FailedPrecondition if `directory` exists or its parent does not.
  // Cost: writes out the memtables, then hard links (on the same file system).
  absl::Status Checkpoint(const std::string& directory) override;
  std::vector<DamagedTable> DamagedTables() const override;
  absl::Status GiveUp(uint64_t table, uint32_t shard, uint32_t shards) override;

  // For a database that is opened often and briefly. Each start leaves an empty
  // log or small tables, which RocksDB moves down without merging them.
  // It also compacts a family that is mostly deleted, to free the space now.
  // Cost: none, but once in dozens of starts it rewrites a family.
  absl::Status MergeSmallFiles();

  // For a database that stays open; see rocks_reclaimer.h. Call ReclaimSpace
  // once a second. None of these blocks.
  void ReclaimSpace();
  void RequestCompaction();
  CompactionProgress compaction() const;

  RocksStats stats() const;
  // Free disk space that universal compaction needs, and new data cannot use.
  uint64_t compaction_headroom_bytes() const;

 private:
  struct Impl;
  explicit RocksStorage(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_STORAGE_H_

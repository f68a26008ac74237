// The tables of a RocksDB database that cannot be read: which they are, how
// they leave the database, and how it goes on with those that cannot leave.
// Only rocks_storage.h uses it.
//
// What is written to the keys of such a table would only lie above it. So once
// nobody trusts what lies between its keys (Storage::GiveUp), it is dropped
// from the manifest without being read. RocksDB drops with it all tables that
// lie wholly between the same keys.
//
// A compaction that meets one fails and would be tried again each second: read
// and write all up to the bad block, for nothing, while level 0 fills up, until
// RocksDB lets no write pass, of whatever family. So from its first failure on
// the family is not compacted until the table has gone, and writes do not wait
// for that. Reads get slower by and by: an operator can replace the disk by
// day.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_TABLES_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_TABLES_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "replica/store/rocks_stand_ins.h"
#include "replica/store/storage.h"
#include "rocksdb/db.h"
#include "rocksdb/metadata.h"
#include "rocksdb/status.h"

namespace dovetail::replica {

// The number of the table that `message` of RocksDB names, 0 if it names none.
uint64_t TableNumberIn(absl::string_view message);

// In the order of Family.
using FamilyHandles = absl::Span<rocksdb::ColumnFamilyHandle* const>;

// Which families RocksDB compacts by itself. It takes new options only between
// two writes, and a write may wait for the very compaction whose thread told of
// the damage: so they are set on a thread of its own, of which there is none
// before the first damage.
class CompactionSwitch {
 public:
  explicit CompactionSwitch(std::function<void(absl::string_view)> log)
      : log_(std::move(log)) {}
  ~CompactionSwitch() { Stop(); }

  // Where level 0 is full, since it was not compacted before a restart, writes
  // do not have to wait for that. To be called before the first write.
  void Watch(rocksdb::DB& db, FamilyHandles families);
  // Soon; the last word on each family holds.
  void Set(Family family, bool compacted);
  // Waits for what is under way; nothing is done from then on.
  void Stop();

 private:
  using Compacted = std::array<bool, kFamilyCount>;

  void Run();
  void Tell(size_t family, bool compacted);

  const std::function<void(absl::string_view)> log_;
  rocksdb::DB* db_ = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  absl::Mutex mutex_;
  Compacted wanted_ ABSL_GUARDED_BY(mutex_) = {true, true, true, true};
  Compacted told_ ABSL_GUARDED_BY(mutex_) = wanted_;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_ ABSL_GUARDED_BY(mutex_);
};

// Safe for use from several threads at once.
class TableWatch {
 public:
  // `log` gets a line for each step; it may be empty.
  explicit TableWatch(std::function<void(absl::string_view)> log)
      : log_(log), compactions_(std::move(log)) {}

  // Before that, nothing is noted. Tables with stand-ins, which may be null,
  // are known as damaged from now on.
  void Watch(rocksdb::DB& db, FamilyHandles families,
             std::shared_ptr<StandIns> stand_ins);
  // To be called before anything of the database is closed.
  void Stop();

  // A read failed with `status`. Cost: when it names a table that is not known,
  // a copy of the list of all tables.
  void OnFailedRead(const rocksdb::Status& status);
  // The same for a compaction. Returns whether a table that cannot be read was
  // all that was wrong.
  bool OnFailedCompaction(const rocksdb::Status& status);
  // Tables have come and gone.
  void OnCompaction();

  // Those that can be given up.
  std::vector<DamagedTable> List() const;
  absl::Status GiveUp(uint64_t table, uint32_t shard, uint32_t shards);

  // Those that cannot be given up are counted, too.
  uint64_t size() const { return size_.load(std::memory_order_relaxed); }
  uint64_t given_up() const { return given_up_.load(); }

 private:
  struct Damaged {
    DamagedTable table;
    bool can_go = false;        // one of level 0 may, once it has moved
    bool blocks = false;        // a compaction failed on it
    std::set<uint32_t> agreed;  // shards that trust it no more
  };
  void Say(absl::string_view line) const {
    if (log_) log_(line);
  }
  // The table that `status` names, if it is part of the database and cannot be
  // read; else null.
  Damaged* Note(const rocksdb::Status& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Of meta, only derived keys can be replaced. And RocksDB takes none out of
  // level 0; but a stand-in can be emptied there.
  bool CanGo(Family family, const rocksdb::LiveFileMetaData& table) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Has nothing left of it, wherever it lies.
  rocksdb::Status TakeOut(const DamagedTable& table)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Where they are now. Forgets those that are no longer part of the database,
  // and has the families compacted in which none is in the way.
  void LookAgain() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::function<void(absl::string_view)> log_;
  std::atomic<uint64_t> size_ = 0;
  std::atomic<uint64_t> given_up_ = 0;
  mutable absl::Mutex mutex_;
  rocksdb::DB* db_ ABSL_GUARDED_BY(mutex_) = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> families_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<StandIns> stand_ins_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Damaged> damaged_ ABSL_GUARDED_BY(mutex_);  // by number
  CompactionSwitch compactions_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_TABLES_H_

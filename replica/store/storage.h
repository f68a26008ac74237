// What a node needs of a disk, and what a crash may take away.
//
// Contract (tests/replica/storage_test.cc runs it on every implementation):
//  1. A batch is atomic: after a crash all of it is there or nothing.
//  2. A committed batch survives the death of the process.
//  3. When the machine loses power, a suffix of the committed batches may be
//     gone, never one from the middle, and none that was committed before a
//     Commit(kSynced) or a Sync() that returned OK.
//  4. Reads see every batch whose Commit returned.
//  5. A failed Commit has no effect that a read could see, unless the process
//     ends: then the batch may turn up after a restart.
//  6. A failed Sync, or Commit(kSynced), says nothing about what is on disk.
//     The caller ends the process; it never tries again and trusts the answer.
//  7. ResourceExhausted means refused: a full disk, and nothing of the batch
//     was written or will turn up. Points 5 and 6 do not apply; the caller may
//     go on, and try again when there is room.
// Damage and I/O errors are DataLoss, never "not found", and never fewer keys
// of a Scan that says OK. What passes by itself, as a lack of descriptors, is
// Unavailable.
//
// Implementations are safe for use from several threads at once: shards share
// one storage, each writing keys of its own partitions.
#ifndef DOVETAIL_REPLICA_STORE_STORAGE_H_
#define DOVETAIL_REPLICA_STORE_STORAGE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace dovetail::replica {

// Separate key spaces (RocksDB column families), keys in byte order in each.
// keys.h has the layout; docs/formats.md explains it.
enum class Family : uint8_t { kRows = 0, kLog = 1, kMeta = 2, kIndex = 3 };
inline constexpr size_t kFamilyCount = 4;

// What a write is for. Each may go further into the disk reserve than the one
// before it, so that the reserve never blocks what frees space.
enum class SpaceUse : uint8_t { kNewData, kRepair, kRemoval };

// The free space that a write of that kind requires.
constexpr uint64_t FreeBytesRequired(SpaceUse use, uint64_t reserve_bytes) {
  if (use == SpaceUse::kNewData) return reserve_bytes;
  if (use == SpaceUse::kRepair) return reserve_bytes / 4 * 3;
  return std::min<uint64_t>(reserve_bytes / 4, 16 << 20);
}

// Puts and deletes that take effect together, in this order. A value type.
class WriteBatch {
 public:
  struct Entry {
    Family family = Family::kRows;
    std::string key;
    std::optional<std::string> value;  // nullopt: delete
  };

  void Put(Family family, absl::string_view key, absl::string_view value) {
    bytes_ += key.size() + value.size();
    entries_.push_back({family, std::string(key), std::string(value)});
  }
  void Delete(Family family, absl::string_view key) {
    bytes_ += key.size();
    entries_.push_back({family, std::string(key), std::nullopt});
  }
  // The same for bytes that need not be copied.
  void Add(Entry&& entry) {
    bytes_ += BytesOf(entry);
    entries_.push_back(std::move(entry));
  }
  // Takes back all but the first `size` entries.
  void Truncate(size_t size) {
    while (entries_.size() > size) {
      bytes_ -= BytesOf(entries_.back());
      entries_.pop_back();
    }
  }
  void Clear() {
    entries_.clear();
    bytes_ = 0;
  }
  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  // Keys and values, in bytes.
  size_t bytes() const { return bytes_; }
  const std::vector<Entry>& entries() const { return entries_; }
  // Clear() keeps it.
  void set_space_use(SpaceUse use) { space_use_ = use; }
  SpaceUse space_use() const { return space_use_; }

 private:
  static size_t BytesOf(const Entry& entry) {
    return entry.key.size() + (entry.value ? entry.value->size() : 0);
  }

  std::vector<Entry> entries_;
  size_t bytes_ = 0;
  SpaceUse space_use_ = SpaceUse::kNewData;
};

// How far a commit must have got before it returns.
enum class CommitMode : uint8_t {
  kWritten,  // with the operating system: outlives the process
  kSynced,   // on stable storage, with everything committed before it
};

// A table file of which a part cannot be read, or unreadable values of blob
// files, and the keys between which these rows lie, both included.
struct DamagedTable {
  uint64_t number = 0;  // names it; never used twice
  Family family = Family::kRows;
  std::string first;
  std::string last;
};

using ScanVisitor =
    absl::FunctionRef<bool(absl::string_view key, absl::string_view value)>;

enum class ReadMode : uint8_t {
  kNormal,
  kSnapshot,    // all reads see the same state
  kBackground,  // what is read does not displace cached data
  // A read that would need the disk fails, as may that of an empty value.
  kCachedOnly,
};

class Storage {
 public:
  virtual ~Storage() = default;

  // The value of `key`, or nullopt if there is none.
  virtual absl::StatusOr<std::optional<std::string>> Get(
      Family family, absl::string_view key) = 0;

  // Get for each of `keys`, which is cheaper for adjacent keys.
  using Values = std::vector<std::optional<std::string>>;
  virtual absl::StatusOr<Values> MultiGet(Family family,
                                          absl::Span<const std::string> keys);

  // Visits the keys in [begin, end) in byte order until `visit` returns false;
  // an empty `end` means to the end of the family. The views live for the
  // call. Sees one consistent state of the family.
  virtual absl::Status Scan(
      Family family, absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view key, absl::string_view value)>
          visit) = 0;

  // This storage, with reads in that mode. It must not outlive this. A storage
  // in memory may ignore the mode.
  virtual std::unique_ptr<Storage> View(ReadMode mode);
  // Grows whenever a read on the calling thread goes to a file.
  virtual uint64_t FileBytesReadByThread() const { return 0; }
  // From 0, flushes and compactions keep up, to 1: commits are about to stall.
  virtual double WritePressure() const { return 0; }
  // ResourceExhausted if a batch of that kind would be refused. Cheap while
  // there is room.
  virtual absl::Status CheckSpace(SpaceUse /*use*/) { return absl::OkStatus(); }
  // A hint for compaction: the rows have grown by so much, or shrunk if it is
  // negative.
  virtual void NoteGrowth(int64_t /*bytes*/) {}

  // Applies `batch`. An empty batch with kSynced is a Sync().
  virtual absl::Status Commit(const WriteBatch& batch, CommitMode mode) = 0;

  // Makes everything committed so far survive a power loss.
  virtual absl::Status Sync() = 0;
  // The same without bookkeeping that can wait, for a request that needs it.
  virtual absl::Status SyncLog() { return Sync(); }

  // Writes a consistent copy of the current state to `directory`, which must
  // not exist yet. Cost: near constant on RocksDB (hard links).
  virtual absl::Status Checkpoint(const std::string& directory) = 0;

  // The tables that met a read which failed and that GiveUp can take out; by
  // number. Cheap while there are none, as there are for storages without
  // tables.
  virtual std::vector<DamagedTable> DamagedTables() const { return {}; }

  // Says that shard number `shard` of `shards` trusts nothing between the keys
  // of that table any more, on stable storage. With the last of them the table
  // leaves the database, unread: what it held is gone, and what it had covered,
  // older rows and rows since removed, may be back. Returns: Unavailable while
  // it is in use; to be called again.
  virtual absl::Status GiveUp(uint64_t /*table*/, uint32_t /*shard*/,
                              uint32_t /*shards*/) {
    return absl::UnimplementedError("this storage engine has no SST files");
  }
};

// A base for decorators. Views and MultiGet go through the decorator unless it
// overrides them.
class ForwardingStorage : public Storage {
 public:
  // `inner` must outlive it.
  explicit ForwardingStorage(Storage& inner) : inner_(inner) {}

  absl::StatusOr<std::optional<std::string>> Get(
      Family family, absl::string_view key) override {
    return inner_.Get(family, key);
  }
  absl::Status Scan(Family family, absl::string_view begin,
                    absl::string_view end, ScanVisitor visit) override {
    return inner_.Scan(family, begin, end, visit);
  }
  uint64_t FileBytesReadByThread() const override {
    return inner_.FileBytesReadByThread();
  }
  double WritePressure() const override { return inner_.WritePressure(); }
  absl::Status CheckSpace(SpaceUse use) override {
    return inner_.CheckSpace(use);
  }
  void NoteGrowth(int64_t bytes) override { inner_.NoteGrowth(bytes); }
  absl::Status Commit(const WriteBatch& batch, CommitMode mode) override {
    return inner_.Commit(batch, mode);
  }
  absl::Status Sync() override { return inner_.Sync(); }
  absl::Status Checkpoint(const std::string& directory) override {
    return inner_.Checkpoint(directory);
  }
  std::vector<DamagedTable> DamagedTables() const override {
    return inner_.DamagedTables();
  }
  absl::Status GiveUp(uint64_t table, uint32_t shard,
                      uint32_t shards) override {
    return inner_.GiveUp(table, shard, shards);
  }

 protected:
  Storage& inner() { return inner_; }

 private:
  Storage& inner_;
};

inline absl::StatusOr<Storage::Values> Storage::MultiGet(
    Family family, absl::Span<const std::string> keys) {
  Values values;
  values.reserve(keys.size());
  for (const std::string& key : keys) {
    absl::StatusOr<std::optional<std::string>> value = Get(family, key);
    if (!value.ok()) return value.status();
    values.push_back(*std::move(value));
  }
  return values;
}

inline std::unique_ptr<Storage> Storage::View(ReadMode /*mode*/) {
  return std::make_unique<ForwardingStorage>(*this);
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_STORAGE_H_

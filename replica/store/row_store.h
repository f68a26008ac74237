// The rows of one shard as a turn sees them: what the turn has written so far,
// over a bounded cache of hot rows, over the storage.
//
// Writes stay in the turn until Commit, which writes them as one batch and
// moves them into the cache. If the batch fails, nothing of the turn remains:
// neither in here nor in the cache. Within a turn, one delta can be taken back
// (Mark, RollBack), so that a delta which fails half-way leaves no trace.
//
// The cache exists because the read before the write costs twice the write
// (docs/benchmarks.md). It holds encoded rows, evicts the least recently used,
// and is bounded in bytes. A key of Redis may be of six types, so it also
// holds of which types such a key has no object.
#ifndef DOVETAIL_REPLICA_STORE_ROW_STORE_H_
#define DOVETAIL_REPLICA_STORE_ROW_STORE_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/type.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

class RowCache {
 public:
  explicit RowCache(size_t bytes_max) : bytes_max_(bytes_max) {}

  // The row, which counts as used; nullptr if it is not here. Valid until the
  // next call of Put or Erase.
  const std::string* Find(absl::string_view key);
  // Both this and Erase return the size of the value that was cached, or 0.
  size_t Put(absl::string_view key, absl::string_view value);
  // As Find, but it does not count as a use.
  const std::string* Peek(absl::string_view key) const;
  bool Contains(absl::string_view key) const { return by_key_.contains(key); }
  // It is about to be asked for.
  void Prefetch(absl::string_view key) const { by_key_.prefetch(key); }
  size_t Erase(absl::string_view key);
  void Clear();
  size_t bytes() const { return bytes_; }
  void ForEach(
      absl::FunctionRef<void(absl::string_view key, absl::string_view value)>
          visit) const {
    for (const Row& row : rows_) visit(row.key_view(), row.value);
  }

 private:
  struct Row {
    uint64_t moved = 0;  // to the front, as of moves_
    std::string value;
    absl::InlinedVector<char, 48> key;

    absl::string_view key_view() const { return {key.data(), key.size()}; }
  };
  using Rows = std::list<Row>;
  void Use(Rows::iterator row);
  // What one row costs beside its bytes: list and hash nodes.
  static constexpr size_t kRowOverhead = 128;

  const size_t bytes_max_;
  size_t bytes_ = 0;
  uint64_t moves_ = 0;
  Rows rows_;  // most recently used first, about
  // Never iterated: its order is not deterministic.
  absl::flat_hash_map<absl::string_view, Rows::iterator> by_key_;
};

class RowStore {
 public:
  // `storage` must outlive the store.
  RowStore(Storage& storage, size_t cache_bytes);

  // The same for what is derived from rows, and read back as they are. It lies
  // in the meta family, and is marked, rolled back and committed with them.
  RowStore& derived() { return *derived_; }

  // The row as this turn sees it, nullptr if there is none. Valid until the
  // next call. DataLoss: the row cannot be read, which is not absence.
  absl::StatusOr<const std::string*> Get(absl::string_view key);
  // The same if that needs no storage; else nullptr, too.
  const std::string* InMemory(absl::string_view key);
  // Those of `types` that may have a header under the bucket and key of
  // `header_key`. Errors: as of Get.
  absl::StatusOr<crdt::TypeBits> TypesBeside(std::string header_key,
                                             crdt::TypeBits types);
  // As it was last committed, if it is in the cache; else nullptr.
  const std::string* Cached(absl::string_view key) const {
    return cache_.Peek(key);
  }
  // Whether the cache knows that no such header is committed.
  bool IsCachedAbsent(absl::string_view key) const;
  // Caches the absent types that `dry_run` has found. Requires: it read this
  // store's committed state, and there was no commit since.
  void CopyAbsences(const RowStore& dry_run);
  void Put(absl::string_view key, std::string value);
  // The same, more cheaply, for a row that Get has found.
  void Overwrite(absl::string_view key, std::string value) {
    Write(key, {std::move(value)});
  }
  // For a row that is seldom read soon: the cache does not take it in.
  void PutCold(absl::string_view key, std::string value);
  void Delete(absl::string_view key);
  // What this turn writes is not about to be read: of its rows only those stay
  // in the cache that were there. A partition that comes by ranges would wash
  // the hot rows of all others out.
  void KeepCache() { keeps_cache_ = true; }

  // Visits the rows in [begin, end) as this turn sees them, in byte order,
  // until `visit` returns false. Does not fill the cache: a long scan would
  // wash the hot rows out of it.
  absl::Status Scan(
      absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit,
      ReadMode mode = ReadMode::kNormal);

  // Writes to the other families go straight into the turn's batch; they are
  // not readable before Commit.
  void PutOther(Family family, std::string key, std::string value) {
    other_.Add({family, std::move(key), std::move(value)});
  }
  void DeleteOther(Family family, std::string key) {
    other_.Add({family, std::move(key), std::nullopt});
  }

  // Whether this turn writes that. Cost: O(writes of the turn).
  bool PutsOther(Family family, absl::string_view key) const;

  // Begins a part of the turn that RollBack takes back whole.
  void Mark();
  void RollBack();

  bool dirty() const {
    return !turn_.empty() || !other_.empty() || !derived_->turn_.empty();
  }
  // For a user that admits writes by Storage::CheckSpace: its commits may use
  // the reserve.
  void AllowReserve() { other_.set_space_use(SpaceUse::kRemoval); }
  // Commits the turn as one batch. On failure all of it is forgotten.
  absl::Status Commit(CommitMode mode);
  // The same, and this one commit is for that use.
  absl::Status Commit(CommitMode mode, SpaceUse use);

  // Makes the next Get read the storage, unless this turn has written the row.
  void Evict(absl::string_view key) { cache_.Erase(key); }
  // Rows in the storage may have changed by themselves.
  void ForgetCached() {
    cache_.Clear();
    derived_->cache_.Clear();
    ++derived_->changes_;
    ++changes_;
  }

  // Raised with everything that may change what Get returns: what was made of
  // a row holds until then.
  uint64_t changes() const { return changes_; }

  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }

 private:
  // Byte order. Keys of rows begin with a hash, so one byte mostly decides.
  struct KeyOrder {
    using is_transparent = void;
    bool operator()(absl::string_view a, absl::string_view b) const {
      if (a.empty() || b.empty() || a[0] == b[0]) return a < b;
      return static_cast<uint8_t>(a[0]) < static_cast<uint8_t>(b[0]);
    }
  };
  struct Written {
    std::optional<std::string> value;
    bool cold = false;
  };
  using Turn = std::map<std::string, Written, KeyOrder>;
  // What `turn_` held for a key before the current mark, if anything.
  struct Undo {
    Turn::iterator row;
    std::optional<Written> before;
  };
  RowStore(Storage& storage, Family family, size_t cache_bytes)
      : storage_(storage), family_(family), cache_(cache_bytes) {}
  void Write(absl::string_view key, Written&& written);
  void NoteAbsent(absl::string_view note_key, crdt::TypeBits absent);
  struct Note {
    std::string key;
    crdt::TypeBits absent;
    crdt::TypeBits header_type;

    bool lacks_header() const { return (absent & header_type) != 0; }
  };
  // The cached note beside this header, if it is one and there is one.
  std::optional<Note> NoteOf(absl::string_view key) const;
  void ForgetAbsence(absl::string_view key);
  void UndoTurn();
  void MoveTurnTo(WriteBatch& batch);
  void EndTurn(absl::Span<const WriteBatch::Entry> rows, bool committed);

  Storage& storage_;
  const Family family_;
  std::unique_ptr<RowStore> derived_;  // null in that one
  RowCache cache_;
  Turn turn_;
  std::vector<bool> cold_;  // of each row that is being committed
  // A write asks for its row twice: to mint, and to apply.
  std::string absent_;
  std::optional<uint64_t> absent_at_;  // as of changes_
  WriteBatch other_;
  std::vector<Undo> undo_;
  size_t other_mark_ = 0;
  std::string scratch_;
  bool keeps_cache_ = false;    // in this turn
  bool notes_absence_ = false;  // ever
  uint64_t changes_ = 0;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROW_STORE_H_

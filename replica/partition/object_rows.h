// Objects as rows. A small object is one row, its header, with all its leaves
// in it; when it outgrows that, each leaf gets a row of its own and the header
// keeps two counts. So adding to a set of a million elements writes one small
// row, and reading a map of five fields reads one.
//
// A counter of many clients also has a row for each of them (entry_rows.h).
//
// What a replica holds is defined on (path, dot, payload) alone: two replicas
// may explode the same object at different times and are still identical.
// An object that has visible leaves has an index entry, for listings; one that
// expires has an entry by time, visible or not.
#ifndef DOVETAIL_REPLICA_PARTITION_OBJECT_ROWS_H_
#define DOVETAIL_REPLICA_PARTITION_OBJECT_ROWS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "crdt/state_view.h"
#include "crdt/type.h"
#include "crdt/wide_leaf.h"
#include "replica/options.h"
#include "replica/partition/key_watches.h"
#include "replica/partition/object_codec.h"
#include "replica/partition/pieces.h"
#include "replica/partition/secondary_indexes.h"
#include "replica/partition/stored_order.h"
#include "replica/store/digest.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// All rows that do not decode are DataLoss.
class ObjectRows final : public crdt::StateView {
 public:
  // Of one partition, or by default of all. References must outlive the object.
  ObjectRows(RowStore& rows, const ShardOptions& options, Pieces& pieces,
             PartitionId partition = {}, uint32_t partitions = 1)
      : rows_(rows),
        options_(options),
        pieces_(pieces),
        partition_(partition),
        partitions_(partitions),
        watches_(kWatchesMax / partitions),
        indexes_(rows, partition) {}

  ObjectKey KeyOf(const crdt::ObjectId& object) const {
    return MakeObjectKey(object, partition_, partitions_);
  }

  // Cost: none if the next call is about the same object.
  bool IsInPartition(const crdt::ObjectId& object);

  absl::StatusOr<crdt::Leaf> Get(const crdt::ObjectId& object,
                                 const crdt::Path& path) override;
  absl::Status Scan(
      const crdt::ObjectId& object, const crdt::Path& prefix,
      const crdt::Path& after,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)> visit)
      override;
  absl::Status ScanEntries(const crdt::ObjectId& object, const crdt::Path& path,
                           const crdt::DotSpan& span,
                           EntryVisitor visit) override;
  absl::StatusOr<std::optional<uint64_t>> CountVisible(
      const crdt::ObjectId& object) override;
  absl::StatusOr<crdt::WriteTime> WriteTimeOf(
      const crdt::ObjectId& object) override;

  // The leaves after `after` and up to `last`; an empty path is no bound. To
  // stop a Scan there would not do: RocksDB passes over every row that was
  // removed, up to the next one that is there.
  absl::Status ScanBetween(
      const crdt::ObjectId& object, const crdt::Path& after,
      const crdt::Path& last,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)> visit);

  // Whether anything of `object` is visible. Cost: a row, or none if hot.
  absl::StatusOr<bool> IsListed(const crdt::ObjectId& object);
  // Whether it has any leaf, visible or not.
  absl::StatusOr<bool> Exists(const crdt::ObjectId& object);
  // As RowStore::TypesBeside.
  absl::StatusOr<crdt::TypeBits> TypesBeside(const crdt::ObjectId& object,
                                             crdt::TypeBits types) {
    return rows_.TypesBeside(KeyOf(object).HeaderKey(), types);
  }

  // Its header, without the leaves.
  struct Expiring : ObjectExpiry {
    bool large = false;
    uint64_t leaves = 0;  // with that of its time, and entry rows
  };
  absl::StatusOr<Expiring> ExpiryOf(const crdt::ObjectId& object);
  void PutExpiryEntry(PartitionId partition, uint64_t at_ms,
                      const crdt::ObjectId& object);
  // Counts entries by time that were written.
  uint64_t expiries_set() const { return expiries_set_; }
  // The earliest time of those since the last call; UINT64_MAX if none.
  uint64_t TakeEarliestExpiry() {
    return std::exchange(earliest_expiry_, UINT64_MAX);
  }

  // Of a large sorted set or list in a database of Redis.
  StoredOrder OrderOf(const crdt::ObjectId& object) {
    return {rows_, options_, partition_, object, order_floor_};
  }
  uint64_t order_floor() const { return order_floor_; }
  void set_order_floor(uint64_t floor) { order_floor_ = floor; }
  // Whether a leaf in kIntentBucket has changed since the last call.
  bool TakeIntentsChanged() { return std::exchange(intents_changed_, false); }
  KeyWatches& watches() { return watches_; }
  SecondaryIndexes& indexes() { return indexes_; }
  const SecondaryIndexes& indexes() const { return indexes_; }
  // For a build of those: indexes one document, and leaves the cache alone.
  absl::Status IndexDocument(const crdt::ObjectId& object);
  // Frees the decoded copy of the last row, which may take megabytes.
  void ForgetLocated() {
    keep_located_ = false;
    located_.header = ObjectHeader();
  }
  // For rows that are nobody's source: Update leaves its `changes` alone, and
  // adds no check bytes (object_codec.h), which only complete the sums.
  void DoWithoutSums() { has_sums_ = false; }
  // Whether the next Update makes this leaf wide, even if it changes nothing.
  bool ShouldBeWide(const crdt::Leaf& leaf) const {
    return leaf.size() > options_.narrow_entries_max &&
           crdt::CountClientEntries(leaf) > options_.narrow_entries_max;
  }

  // Replaces the leaf at `path` by what `change` makes of it, keeping header,
  // index, order and `changes` of the sums right, and noting those of pieces.
  // An error of `change` is returned as it is and leaves this object's rows
  // alone. Cost: a small object, one row read and written; a large one, two.
  // Of a wide leaf `change` gets the base and the entries in `scope()`, and
  // must add no others. If the leaf changes, the header merges `written`.
  using Change = absl::FunctionRef<absl::Status(crdt::Leaf&)>;
  using LazyScope = absl::FunctionRef<crdt::Scope()>;
  absl::Status Update(
      const crdt::ObjectId& object, const crdt::Path& path, LazyScope scope,
      Change change, SumChanges& changes,
      const std::optional<crdt::WriteTime>& written = std::nullopt);
  // The same for exactly the excerpt in `scope`, whatever the layout. What
  // `change` adds outside of it is ignored.
  absl::Status UpdateExcerpt(
      const crdt::ObjectId& object, const crdt::Path& path,
      const crdt::Scope& scope, Change change, SumChanges& changes,
      const std::optional<crdt::WriteTime>& written = std::nullopt);
  // Before a delta that leaves none of the object's values: lowers its write
  // time.
  absl::Status ResetWriteTime(const crdt::ObjectId& object, crdt::WriteTime to);
  absl::StatusOr<crdt::Leaf> GetExcerpt(const crdt::ObjectId& object,
                                        const crdt::Path& path,
                                        const crdt::Scope& scope);

  // After corruption: makes the head that of the entry rows which are left.
  // Returns false if these had no head. Cost: all of them.
  absl::StatusOr<bool> RecountHead(const crdt::ObjectId& object,
                                   const crdt::Path& path, SumChanges& changes);

 private:
  // In all partitions of a node: some 30 MB.
  static constexpr size_t kWatchesMax = 256 << 10;

  // An object's header, found and decoded.
  struct Located {
    crdt::ObjectId object;
    ObjectKey key;
    std::string header_key;
    bool stored = false;  // its header
    ObjectHeader header;
    uint64_t changes = 0;  // of rows_, when it was true
  };

  // Where `object` is and what its header says. Valid until the next call. One
  // write asks two or three times: what it computed is kept until a row
  // changes.
  absl::StatusOr<Located*> Locate(const crdt::ObjectId& object);
  // Its first half: the keys.
  void LocateKeys(const crdt::ObjectId& object);
  void PutLeafRow(absl::string_view key, crdt::Type leaf_type,
                  const crdt::Leaf& leaf);
  void PutHeader(Located& at, std::string row);
  absl::Status ScanUpTo(
      const crdt::ObjectId& object, const crdt::Path& prefix,
      const crdt::Path& after, const crdt::Path& last,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)> visit);
  absl::StatusOr<crdt::Leaf> ReadLeafRow(const Located& at,
                                         const crdt::Path& path,
                                         crdt::Type leaf_type);
  absl::Status ScanLeafRows(const crdt::ObjectId& object, size_t path_at,
                            KeyRange range, crdt::LeafVisitor visit);
  // Replaces the entry rows `old_entries` and the leaf's row `before` by the
  // excerpt `after`.
  absl::Status StoreWide(Located& at, const crdt::Path& path, crdt::Leaf before,
                         const crdt::Leaf& old_entries, const crdt::Leaf& after,
                         SumChanges& changes,
                         const std::optional<crdt::WriteTime>& written);
  // Replaces the leaf's own row. `entry_rows` have been added beside it.
  absl::Status StoreLeaf(Located& at, const crdt::Path& path,
                         crdt::Type leaf_type, const crdt::Leaf& before,
                         crdt::Leaf&& after, int64_t entry_rows,
                         SumChanges& changes,
                         const std::optional<crdt::WriteTime>& written);
  absl::Status SetExpiryOfLargeString(Located& at);
  absl::Status WriteHeader(Located& at, uint16_t digest_leaf);
  absl::Status CheckNoRows(const Located& at, uint16_t digest_leaf);
  // The entries by name and by time, after what was `before`.
  void WriteIndex(const Located& at, const ObjectExpiry& before);
  void Explode(Located& at);
  // Before the header is written, and with its counts as they will be.
  void KeepOrder(const Located& at, const crdt::Path& path,
                 const crdt::Leaf& before, const crdt::Leaf& after);

  RowStore& rows_;
  const ShardOptions& options_;
  Pieces& pieces_;
  const PartitionId partition_;
  const uint32_t partitions_;
  KeyWatches watches_;
  SecondaryIndexes indexes_;
  Located located_;
  bool keep_located_ = false;
  bool has_sums_ = true;
  bool intents_changed_ = false;
  uint64_t order_floor_ = 1;
  uint64_t expiries_set_ = 0;
  uint64_t earliest_expiry_ = UINT64_MAX;
};

// Visits every leaf of the rows in [begin, end), in key order: how a partition
// is dumped and verified. DataLoss as above.
absl::Status ForEachLeaf(
    RowStore& rows, const KeyRange& range,
    absl::FunctionRef<void(const crdt::ObjectId&, const crdt::Path&,
                           const crdt::Leaf&)>
        visit);

// A leaf and the key that its row has, or would have if its object were large:
// the order of these keys is the same on all replicas.
struct FoundLeaf {
  std::string key;
  crdt::ObjectId object;
  crdt::Path path;
  crdt::Leaf leaf;  // of a wide leaf: its base, or one entry
  bool visible = false;
  // Only of a leaf that stands in its object's header.
  bool in_header = false;
  std::optional<crdt::WriteTime> written = std::nullopt;
};
// Visits the leaves whose keys lie in `range`, in order, until `visit` returns
// false. DataLoss as above.
absl::Status ForEachLeafIn(RowStore& rows, const KeyRange& range,
                           absl::FunctionRef<bool(FoundLeaf&&)> visit);
// The same for exactly the entries whose places (entry_rows.h) lie in `range`,
// which may begin or end within a narrow leaf. None is empty.
absl::Status ForEachExcerptIn(RowStore& rows, const KeyRange& range,
                              absl::FunctionRef<bool(FoundLeaf&&)> visit);

// The rows of one object, as they are on disk: what can be read of them.
struct FoundRow {
  std::string key;
  // nullopt: its key or its value does not decode.
  std::optional<crdt::ObjectId> object;
  bool header = false;
  bool exploded = false;  // of a header
  // Of a header, all that stand in it.
  std::vector<std::pair<crdt::Path, crdt::Leaf>> leaves;
  ObjectHeader decoded;
  bool entry = false;  // of a wide leaf
  bool has_check_byte = false;
  size_t bytes = 0;  // as stored; set by ForEachRow

  bool IsVisible(const crdt::Path& path, const crdt::Leaf& leaf) const {
    return !entry &&
           crdt::IsVisible(crdt::LeafTypeOf(object->type, path.bytes()), leaf);
  }
};
// Visits the rows in [begin, end), those that do not decode too.
absl::Status ForEachRow(RowStore& rows, const KeyRange& range,
                        absl::FunctionRef<void(FoundRow&&)> visit);
}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_OBJECT_ROWS_H_

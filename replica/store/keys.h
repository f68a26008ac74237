// The layout of keys on disk. Byte order is the order of iteration, so that an
// object is one contiguous range of rows, a digest leaf another, and a
// partition a third.
//
//   rows   hash:48 | esc(bucket) 00 01 | esc(key) 00 01 | type:8 | sub
//          sub = 00 (the object's header)  or  01 | path  (one leaf)
//   log    partition:16 | actor:64 | first:64
//   meta   'p' | partition:16 | 'C' checkpoint | 'S' block:8 sums
//          'K' actor:64 counter:64 row key   a dot that is superseded there
//          'X' such dots of nodes that did not say where   'A' live dots
//          'D' being emptied  'R' progress of a sync by ranges  'O' tenure
//          'T' its rows may have gone with a table
//          'I' entries of the indexes that must be rebuilt from its rows
//          'U' its rows must be searched for unrecorded dots
//          'J' the folds in its table  'F' 'f' actor:64 counter:64   a fold
//          'F' 'w' actor:64   the folded events of a writer
//          'H' the greatest term of a home that was granted
//          'Q' its secondary indexes, and how far each is built
//          'P' leaf:16 begin   a piece of a large digest leaf (pieces.h)
//          'E' at_ms:64 index   what expires, in order of time
//          'N' index node:64    the order of a large zset or list
//          'G' the first valid node number of those trees (stored_order.h)
//          'n' | 'a' | ordinal:32 actor      'n' | 'h' | shard:32 clock
//          'n' | 's' | shard:32 position of the scrub
//   index  esc(bucket) 00 01 | esc(key) 00 01 | type:8
//          value: nothing, or at_ms:64 when the object expires
//          00 01 | ...   secondary indexes (field_index.h)
//
// `hash` is the front of HashKeyIn(bucket, key), big-endian: its top bits are
// the partition, the next 12 the digest leaf. All integers are big-endian.
#ifndef DOVETAIL_REPLICA_STORE_KEYS_H_
#define DOVETAIL_REPLICA_STORE_KEYS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/dot.h"
#include "crdt/path.h"
#include "crdt/type.h"
#include "replica/ids.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Where an object's rows are; computed once per operation on it.
struct ObjectKey {
  std::string prefix;  // up to and including the type byte
  uint64_t hash_high = 0;

  std::string HeaderKey() const;
  void CopyHeaderKey(std::string& to) const;
  std::string LeafKey(const crdt::Path& path) const;
  // All rows of the object lie in [prefix, RangeEnd(prefix)).
};
// In that partition.
ObjectKey MakeObjectKey(const crdt::ObjectId& object, PartitionId partition,
                        uint32_t partitions);
// Where keys are never placed by slot: at an edge.
ObjectKey MakeObjectKey(const crdt::ObjectId& object);

// The smallest string greater than every string that starts with `prefix`;
// empty if there is none.
std::string RangeEnd(absl::string_view prefix);

// Takes a row key apart. DataLoss if it is none of ours.
struct ParsedRowKey {
  crdt::ObjectId object;
  bool header = false;
  crdt::Path path;  // of a leaf row
};
absl::StatusOr<ParsedRowKey> ParseRowKey(absl::string_view key);

// Whether a place among row keys is that of a row; else it is a boundary of
// digest leaves, or of all keys.
bool IsMiddleOfObject(absl::string_view key);

// The range of all rows of one partition.
struct KeyRange {
  std::string begin;
  std::string end;  // empty: to the end of the family
  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};
KeyRange RowsOfPartition(PartitionId partition, uint32_t partitions);
// Whether keys of `family` that are about the partition may lie between two
// keys, both included. Keys of the index are about any.
bool MayLieBetween(Family family, absl::string_view first,
                   absl::string_view last, PartitionId partition,
                   uint32_t partitions);

// What row keys and boundaries of digest leaves begin with: the hash.
inline constexpr size_t kRowKeyBytesMin = 6;
// The longest key of a row: hash, bucket, key, type and path, escaped.
inline constexpr size_t kRowKeyBytesMax = 512 << 10;

// The digest leaves of a partition are ranges of row keys, too: those of
// [first, end), 0 <= first < end <= kLeavesPerPartition.
inline constexpr int kLeafBits = 12;
inline constexpr uint32_t kLeavesPerPartition = 1 << kLeafBits;
KeyRange RowsOfLeaves(PartitionId partition, uint32_t partitions,
                      uint32_t first, uint32_t end);
// Which digest leaves `range` consists of, if it consists of whole ones of the
// partition.
struct LeafSpan {
  uint32_t first = 0;
  uint32_t end = 0;
  friend bool operator==(const LeafSpan&, const LeafSpan&) = default;
};
std::optional<LeafSpan> LeavesOf(const KeyRange& range, PartitionId partition,
                                 uint32_t partitions);
// The digest leaf in which a row key lies.
uint32_t LeafOfRowKey(absl::string_view key, uint32_t partitions);

std::string LogKey(PartitionId partition, crdt::Dot first);
std::string LogPrefix(PartitionId partition);
// The first event of the entry. DataLoss if malformed.
absl::StatusOr<crdt::Dot> ParseLogKey(absl::string_view key);

std::string CheckpointKey(PartitionId partition);
std::string SumsKey(PartitionId partition, uint8_t block);
std::string SupersededKey(PartitionId partition);
std::string AliveKey(PartitionId partition);
// A dot that is superseded at a row, before its event has come.
std::string SupersededAtPrefix(PartitionId partition);
std::string SupersededAtKey(PartitionId partition, crdt::Dot dot,
                            absl::string_view row_key);
struct ParsedSupersededAtKey {
  crdt::Dot dot;
  std::string row_key;
};
absl::StatusOr<ParsedSupersededAtKey> ParseSupersededAtKey(
    absl::string_view key);
std::string EmptyingKey(PartitionId partition);
std::string RangesKey(PartitionId partition);
std::string SealsKey(PartitionId partition);
std::string KnownFoldsKey(PartitionId partition);
// What FoldKey and FoldedWriterKey begin with.
std::string FoldsPrefix(PartitionId partition);
std::string FoldKey(PartitionId partition, crdt::Dot fold);
std::string FoldedWriterKey(PartitionId partition, crdt::ActorId writer);
std::string TenureKey(PartitionId partition);
std::string TermKey(PartitionId partition);
std::string CleanStopKey(PartitionId partition);
std::string SuspectKey(PartitionId partition);
// A piece of a digest leaf, by the row key where it begins.
std::string PiecesPrefix(PartitionId partition);
std::string PieceKey(PartitionId partition, uint32_t leaf,
                     absl::string_view begin);
struct ParsedPieceKey {
  uint32_t leaf = 0;
  std::string begin;
};
absl::StatusOr<ParsedPieceKey> ParsePieceKey(absl::string_view key);
std::string ActorKey(uint32_t ordinal);
std::string ActorPrefix();
std::string ClockKey(uint32_t shard);
std::string ClockPrefix();
std::string ScrubPositionKey(uint32_t shard);
inline constexpr char kOverQuotaKey[] = "nq";
std::string LostIndexKey(PartitionId partition);
std::string SecondaryIndexesKey(PartitionId partition);
std::string UnrecordedKey(PartitionId partition);
std::string OrderFloorKey(PartitionId partition);

// The ExpiryPrefix, OrderPrefix, PiecesPrefix or FoldsPrefix of a partition
// that `meta_key` starts with; empty if none. Such keys can be rebuilt from the
// rows or fetched from other owners.
absl::string_view RecoverablePrefixOf(absl::string_view meta_key);
// Whether all keys in the table's range belong to one fold table.
bool HoldsOnlyFolds(const DamagedTable& table);
// Whether all keys in the table's range can be rebuilt from the rows.
bool IsDerived(const DamagedTable& table);

// What the keys of all trees of order begin with, and those of one.
std::string OrderPrefix(PartitionId partition);
std::string OrderPrefix(PartitionId partition, const crdt::ObjectId& object);

// What expires in a partition, by time: one entry for each object that has a
// time, none else.
std::string ExpiryPrefix(PartitionId partition);
std::string ExpiryKey(PartitionId partition, uint64_t at_ms,
                      const crdt::ObjectId& object);
struct ParsedExpiryKey {
  uint64_t at_ms = 0;
  crdt::ObjectId object;
};
absl::StatusOr<ParsedExpiryKey> ParseExpiryKey(absl::string_view key);
// The entries of `partition` whose time is at most `until_ms`.
KeyRange ExpiryRange(PartitionId partition, uint64_t until_ms);

// The value beside an index key: when the object expires, 0 for never.
std::string IndexValue(uint64_t expires_ms);
// What does not decode is 0: such an object is listed.
uint64_t ExpiresOfIndexValue(absl::string_view value);

std::string IndexKey(const crdt::ObjectId& object);
// The index keys of `bucket` whose key starts with `prefix`.
KeyRange IndexRange(absl::string_view bucket, absl::string_view prefix);
absl::StatusOr<crdt::ObjectId> ParseIndexKey(absl::string_view key);

// The removals of an rwset stay stored, so an rwset or map can take much space
// and show nothing. Such a hidden object has an empty entry under this prefix
// and its index key. Earlier releases ignore these entries, so one can be
// stale.
inline constexpr absl::string_view kHiddenPrefix{"\0\0", 2};
constexpr bool MayKeepRemovals(crdt::Type type) {
  return type == crdt::Type::kRemoveSet || type == crdt::Type::kMap;
}
inline std::string HiddenKey(const crdt::ObjectId& object) {
  return std::string(kHiddenPrefix) + IndexKey(object);
}

void AppendBigEndian(std::string& out, uint64_t value, int bytes);
uint64_t ReadBigEndian(absl::string_view bytes);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_KEYS_H_

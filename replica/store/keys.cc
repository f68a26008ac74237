#include "replica/store/keys.h"

#include <bit>
#include <cstring>
#include <utility>

#include "crdt/check.h"
#include "crdt/limits.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

constexpr int kHashBytes = kRowKeyBytesMin;
constexpr char kHeaderMark = 0;
constexpr char kLeafMark = 1;

std::string PartitionMetaKey(PartitionId partition, char what) {
  std::string key = "p";
  AppendBigEndian(key, Index(partition), 2);
  key.push_back(what);
  return key;
}

// bucket, key and type, as they stand in row and index keys.
void AppendIdentity(std::string& out, const crdt::ObjectId& object) {
  crdt::AppendEscaped(out, object.bucket);
  crdt::AppendEscaped(out, object.key);
  out.push_back(static_cast<char>(object.type));
}

std::optional<crdt::ObjectId> ConsumeIdentity(absl::string_view& in) {
  std::optional<std::string> bucket = crdt::ConsumeEscaped(in);
  if (!bucket) return std::nullopt;
  std::optional<std::string> key = crdt::ConsumeEscaped(in);
  if (!key || in.empty()) return std::nullopt;
  std::optional<crdt::Type> type =
      crdt::TypeFromByte(static_cast<uint8_t>(in.front()));
  if (!type) return std::nullopt;
  in.remove_prefix(1);
  return crdt::ObjectId{*std::move(bucket), *std::move(key), *type};
}

void StoreBigEndian64(char* to, uint64_t value) {
  if constexpr (std::endian::native == std::endian::little)
    value = std::byteswap(value);
  std::memcpy(to, &value, sizeof value);
}

}  // namespace

void AppendBigEndian(std::string& out, uint64_t value, int bytes) {
  char all[8];
  StoreBigEndian64(all, value);
  out.append(all + sizeof all - bytes, static_cast<size_t>(bytes));
}

uint64_t ReadBigEndian(absl::string_view bytes) {
  DOVETAIL_CHECK(bytes.size() <= 8);
  uint64_t value = 0;
  for (char byte : bytes) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

std::string RangeEnd(absl::string_view prefix) {
  std::string end(prefix);
  while (!end.empty()) {
    if (static_cast<uint8_t>(end.back()) != 0xFF) {
      end.back() = static_cast<char>(static_cast<uint8_t>(end.back()) + 1);
      return end;
    }
    end.pop_back();
  }
  return end;
}

std::string ObjectKey::HeaderKey() const {
  // `prefix + kHeaderMark` would allocate twice.
  std::string key(prefix.size() + 1, kHeaderMark);
  prefix.copy(key.data(), prefix.size());
  return key;
}

void ObjectKey::CopyHeaderKey(std::string& to) const {
  to = prefix;
  to.push_back(kHeaderMark);
}

std::string ObjectKey::LeafKey(const crdt::Path& path) const {
  std::string key;
  key.reserve(prefix.size() + 1 + path.bytes().size());
  key += prefix;
  key.push_back(kLeafMark);
  key += path.bytes();
  return key;
}

ObjectKey MakeObjectKey(const crdt::ObjectId& object) {
  return MakeObjectKey(object, PartitionId{0}, 1);
}

ObjectKey MakeObjectKey(const crdt::ObjectId& object, PartitionId partition,
                        uint32_t partitions) {
  ObjectKey key;
  key.hash_high =
      HashKeyIn(object.bucket, object.key, partition, partitions).high;
  key.prefix.reserve(kHashBytes + object.bucket.size() + object.key.size() + 8);
  AppendBigEndian(key.prefix, key.hash_high >> 16, kHashBytes);
  AppendIdentity(key.prefix, object);
  return key;
}

absl::StatusOr<ParsedRowKey> ParseRowKey(absl::string_view key) {
  const auto malformed = [] {
    return absl::DataLossError("a row key on disk is malformed");
  };
  if (key.size() < kHashBytes) return malformed();
  key.remove_prefix(kHashBytes);
  std::optional<crdt::ObjectId> object = ConsumeIdentity(key);
  if (!object || key.empty()) return malformed();
  const char mark = key.front();
  key.remove_prefix(1);
  ParsedRowKey parsed;
  parsed.object = *std::move(object);
  parsed.header = mark == kHeaderMark;
  if (mark != kHeaderMark && mark != kLeafMark) return malformed();
  if (parsed.header && !key.empty()) return malformed();
  parsed.path = crdt::Path::FromTrustedBytes(std::string(key));
  return parsed;
}

bool IsMiddleOfObject(absl::string_view key) { return key.size() > kHashBytes; }

KeyRange RowsOfPartition(PartitionId partition, uint32_t partitions) {
  const int bits = std::countr_zero(partitions);
  KeyRange range;
  if (bits == 0) return range;
  const uint64_t first = static_cast<uint64_t>(Index(partition)) << (48 - bits);
  AppendBigEndian(range.begin, first, kHashBytes);
  if (Index(partition) + 1u < partitions) {
    const uint64_t next = (static_cast<uint64_t>(Index(partition)) + 1)
                          << (48 - bits);
    AppendBigEndian(range.end, next, kHashBytes);
  }
  return range;
}

namespace {

// Where a digest leaf in the middle of a partition starts.
std::string LeafStart(PartitionId partition, uint32_t partitions,
                      uint32_t leaf) {
  const int bits = std::countr_zero(partitions);
  std::string key;
  AppendBigEndian(
      key,
      (static_cast<uint64_t>(Index(partition)) * kLeavesPerPartition + leaf)
          << (48 - bits - kLeafBits),
      kHashBytes);
  return key;
}

}  // namespace

KeyRange RowsOfLeaves(PartitionId partition, uint32_t partitions,
                      uint32_t first, uint32_t end) {
  DOVETAIL_CHECK(first < end && end <= kLeavesPerPartition);
  KeyRange range = RowsOfPartition(partition, partitions);
  if (first > 0) range.begin = LeafStart(partition, partitions, first);
  if (end < kLeavesPerPartition) {
    range.end = LeafStart(partition, partitions, end);
  }
  return range;
}

std::optional<LeafSpan> LeavesOf(const KeyRange& range, PartitionId partition,
                                 uint32_t partitions) {
  const auto leaf_at = [&](const std::string& key) -> std::optional<uint32_t> {
    if (key.size() != kHashBytes) return std::nullopt;
    const int below = 48 - std::countr_zero(partitions) - kLeafBits;
    const uint64_t hash = ReadBigEndian(key);
    if ((hash & ((uint64_t{1} << below) - 1)) != 0) return std::nullopt;
    const uint64_t first =
        static_cast<uint64_t>(Index(partition)) * kLeavesPerPartition;
    if ((hash >> below) < first ||
        (hash >> below) > first + kLeavesPerPartition) {
      return std::nullopt;
    }
    return static_cast<uint32_t>((hash >> below) - first);
  };
  const KeyRange all = RowsOfPartition(partition, partitions);
  const auto first = range.begin == all.begin ? 0 : leaf_at(range.begin);
  const auto end =
      range.end == all.end ? kLeavesPerPartition : leaf_at(range.end);
  if (!first || !end || *first >= *end) return std::nullopt;
  return LeafSpan{*first, *end};
}

uint32_t LeafOfRowKey(absl::string_view key, uint32_t partitions) {
  DOVETAIL_CHECK(key.size() >= kHashBytes);
  const int below = 48 - std::countr_zero(partitions) - kLeafBits;
  return static_cast<uint32_t>(
      (ReadBigEndian(key.substr(0, kHashBytes)) >> below) %
      kLeavesPerPartition);
}

bool MayLieBetween(Family family, absl::string_view first,
                   absl::string_view last, PartitionId partition,
                   uint32_t partitions) {
  KeyRange range;
  if (family == Family::kRows) {
    range = RowsOfPartition(partition, partitions);
  } else if (family != Family::kIndex) {
    // Of meta, only a fold table can be lost and not be derived again.
    range.begin =
        family == Family::kLog ? LogPrefix(partition) : FoldsPrefix(partition);
    range.end = RangeEnd(range.begin);
  }
  return last >= range.begin && (range.end.empty() || first < range.end);
}

std::string LogPrefix(PartitionId partition) {
  std::string key;
  AppendBigEndian(key, Index(partition), 2);
  return key;
}

std::string LogKey(PartitionId partition, crdt::Dot first) {
  std::string key(18, 0);
  StoreBigEndian64(&key[0], uint64_t{Index(partition)} << 48);
  StoreBigEndian64(&key[2], crdt::ActorBits(first.actor));
  StoreBigEndian64(&key[10], first.counter);
  return key;
}

absl::StatusOr<crdt::Dot> ParseLogKey(absl::string_view key) {
  if (key.size() != 18) return absl::DataLossError("a log key is malformed");
  return crdt::Dot{crdt::ActorId{ReadBigEndian(key.substr(2, 8))},
                   ReadBigEndian(key.substr(10, 8))};
}

std::string CheckpointKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'C');
}

std::string SumsKey(PartitionId partition, uint8_t block) {
  std::string key = PartitionMetaKey(partition, 'S');
  key.push_back(static_cast<char>(block));
  return key;
}

std::string SupersededKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'X');
}

std::string AliveKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'A');
}

std::string SupersededAtPrefix(PartitionId partition) {
  return PartitionMetaKey(partition, 'K');
}

std::string SupersededAtKey(PartitionId partition, crdt::Dot dot,
                            absl::string_view row_key) {
  std::string key = SupersededAtPrefix(partition);
  key.reserve(key.size() + 16 + row_key.size());
  AppendBigEndian(key, crdt::ActorBits(dot.actor), 8);
  AppendBigEndian(key, dot.counter, 8);
  key.append(row_key.data(), row_key.size());
  return key;
}

absl::StatusOr<ParsedSupersededAtKey> ParseSupersededAtKey(
    absl::string_view key) {
  constexpr size_t kPrefixBytes = 4;
  ParsedSupersededAtKey parsed;
  if (key.size() > kPrefixBytes + 16) {
    parsed.dot = {crdt::ActorId{ReadBigEndian(key.substr(kPrefixBytes, 8))},
                  ReadBigEndian(key.substr(kPrefixBytes + 8, 8))};
    parsed.row_key = std::string(key.substr(kPrefixBytes + 16));
  }
  if (parsed.dot.counter == 0 || !ParseRowKey(parsed.row_key).ok()) {
    return absl::DataLossError(
        "the key of a superseded dot on disk is malformed");
  }
  return parsed;
}

std::string EmptyingKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'D');
}

std::string RangesKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'R');
}

std::string SealsKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'Z');
}

std::string KnownFoldsKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'J');
}

std::string FoldsPrefix(PartitionId partition) {
  return PartitionMetaKey(partition, 'F');
}

std::string FoldKey(PartitionId partition, crdt::Dot fold) {
  std::string key = FoldsPrefix(partition) + 'f';
  AppendBigEndian(key, crdt::ActorBits(fold.actor), 8);
  AppendBigEndian(key, fold.counter, 8);
  return key;
}

std::string FoldedWriterKey(PartitionId partition, crdt::ActorId writer) {
  std::string key = FoldsPrefix(partition) + 'w';
  AppendBigEndian(key, crdt::ActorBits(writer), 8);
  return key;
}

std::string TenureKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'O');
}

std::string TermKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'H');
}

std::string CleanStopKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'W');
}

std::string ScrubPositionKey(uint32_t shard) {
  std::string key = "ns";
  AppendBigEndian(key, shard, 4);
  return key;
}

std::string LostIndexKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'I');
}

std::string SecondaryIndexesKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'Q');
}

std::string UnrecordedKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'U');
}

std::string OrderFloorKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'G');
}

absl::string_view RecoverablePrefixOf(absl::string_view meta_key) {
  const bool recoverable = meta_key.size() >= 4 && meta_key[0] == 'p' &&
                           (meta_key[3] == 'E' || meta_key[3] == 'N' ||
                            meta_key[3] == 'P' || meta_key[3] == 'F');
  return meta_key.substr(0, recoverable ? 4 : 0);
}

bool HoldsOnlyFolds(const DamagedTable& table) {
  const absl::string_view prefix = RecoverablePrefixOf(table.first);
  return table.family == Family::kMeta && !prefix.empty() &&
         prefix.back() == 'F' && prefix == RecoverablePrefixOf(table.last);
}

bool IsDerived(const DamagedTable& table) {
  if (table.family != Family::kMeta) return table.family == Family::kIndex;
  const absl::string_view prefix = RecoverablePrefixOf(table.first);
  return !prefix.empty() && !HoldsOnlyFolds(table) &&
         prefix == RecoverablePrefixOf(table.last);
}

std::string SuspectKey(PartitionId partition) {
  return PartitionMetaKey(partition, 'T');
}

std::string PiecesPrefix(PartitionId partition) {
  return PartitionMetaKey(partition, 'P');
}

std::string PieceKey(PartitionId partition, uint32_t leaf,
                     absl::string_view begin) {
  std::string key = PiecesPrefix(partition);
  key.reserve(key.size() + 2 + begin.size());
  AppendBigEndian(key, leaf, 2);
  key.append(begin.data(), begin.size());
  return key;
}

absl::StatusOr<ParsedPieceKey> ParsePieceKey(absl::string_view key) {
  constexpr size_t kPrefixBytes = 4;
  ParsedPieceKey parsed;
  if (key.size() >= kPrefixBytes + 2) {
    parsed.leaf =
        static_cast<uint32_t>(ReadBigEndian(key.substr(kPrefixBytes, 2)));
    parsed.begin = std::string(key.substr(kPrefixBytes + 2));
  }
  if (key.size() < kPrefixBytes + 2 || parsed.leaf >= kLeavesPerPartition) {
    return absl::DataLossError("a subrange digest key on disk is malformed");
  }
  return parsed;
}

std::string OrderPrefix(PartitionId partition) {
  return PartitionMetaKey(partition, 'N');
}

std::string OrderPrefix(PartitionId partition, const crdt::ObjectId& object) {
  return OrderPrefix(partition) + IndexKey(object);
}

std::string ExpiryPrefix(PartitionId partition) {
  return PartitionMetaKey(partition, 'E');
}

std::string ExpiryKey(PartitionId partition, uint64_t at_ms,
                      const crdt::ObjectId& object) {
  std::string key = ExpiryPrefix(partition);
  AppendBigEndian(key, at_ms, 8);
  AppendIdentity(key, object);
  return key;
}

absl::StatusOr<ParsedExpiryKey> ParseExpiryKey(absl::string_view key) {
  constexpr size_t kPrefixBytes = 4;
  if (key.size() < kPrefixBytes + 8) {
    return absl::DataLossError("an expiry key on disk is malformed");
  }
  ParsedExpiryKey parsed;
  parsed.at_ms = ReadBigEndian(key.substr(kPrefixBytes, 8));
  DOVETAIL_ASSIGN_OR_RETURN(parsed.object,
                            ParseIndexKey(key.substr(kPrefixBytes + 8)));
  return parsed;
}

KeyRange ExpiryRange(PartitionId partition, uint64_t until_ms) {
  KeyRange range{ExpiryPrefix(partition), ExpiryPrefix(partition)};
  AppendBigEndian(range.end, until_ms + 1, 8);
  return range;
}

std::string IndexValue(uint64_t expires_ms) {
  std::string value;
  if (expires_ms > 0) AppendBigEndian(value, expires_ms, 8);
  return value;
}

uint64_t ExpiresOfIndexValue(absl::string_view value) {
  const uint64_t at_ms = value.size() == 8 ? ReadBigEndian(value) : 0;
  return at_ms == crdt::kExpiresMsMax ? 0 : at_ms;  // as 0.3.0 stored "never"
}

std::string ActorPrefix() { return "na"; }

std::string ActorKey(uint32_t ordinal) {
  std::string key = ActorPrefix();
  AppendBigEndian(key, ordinal, 4);
  return key;
}

std::string ClockPrefix() { return "nh"; }

std::string ClockKey(uint32_t shard) {
  std::string key = ClockPrefix();
  AppendBigEndian(key, shard, 4);
  return key;
}

std::string IndexKey(const crdt::ObjectId& object) {
  std::string key;
  key.reserve(object.bucket.size() + object.key.size() + 8);
  AppendIdentity(key, object);
  return key;
}

KeyRange IndexRange(absl::string_view bucket, absl::string_view prefix) {
  KeyRange range;
  crdt::AppendEscaped(range.begin, bucket);
  std::string escaped;
  crdt::AppendEscaped(escaped, prefix);
  escaped.resize(escaped.size() - 2);  // without the terminator: a prefix
  range.begin += escaped;
  range.end = RangeEnd(range.begin);
  return range;
}

absl::StatusOr<crdt::ObjectId> ParseIndexKey(absl::string_view key) {
  std::optional<crdt::ObjectId> object = ConsumeIdentity(key);
  if (!object || !key.empty()) {
    return absl::DataLossError("an index key on disk is malformed");
  }
  return *std::move(object);
}

}  // namespace dovetail::replica

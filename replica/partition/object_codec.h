// The values of an object's rows (object_rows.h).
//
//   header  = version 00 | count | { path leaf }            inline
//           | version 01 | visible | leaves                 exploded
//           | version 02 | visible | leaves | expires_ms     and it expires
//   leaf    = version | leaf
//
// Digests omit the byte that says whether an entry of a string or score is a
// text or an increment, and the rest of the two can be identical. A row with
// such an entry ends in a check byte, its number of texts, which a flag in the
// version announces. Rows written without Feature::kCheckBytes have none.
#ifndef DOVETAIL_REPLICA_PARTITION_OBJECT_CODEC_H_
#define DOVETAIL_REPLICA_PARTITION_OBJECT_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/codec.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// A header, decoded.
struct ObjectHeader {
  bool exploded = false;
  crdt::Store leaves;       // inline
  uint64_t visible = 0;     // leaves a reader can see
  uint64_t count = 0;       // leaves and entry rows
  uint64_t expires_ms = 0;  // crdt/expiry.h; 0: never
};

// Errors of both: DataLoss.
absl::StatusOr<ObjectHeader> DecodeHeader(const crdt::ObjectId& object,
                                          absl::string_view row);
// For a row that a scan came upon, whose path nobody vouches for.
absl::StatusOr<crdt::Leaf> DecodeFoundLeafRow(const crdt::ObjectId& object,
                                              const crdt::Path& path,
                                              absl::string_view row);

// The same two, into an empty `header`, and for a known path.
absl::Status ReadHeader(const crdt::ObjectId& object, absl::string_view row,
                        ObjectHeader& header);
absl::StatusOr<crdt::Leaf> DecodeLeafRow(const crdt::ObjectId& object,
                                         crdt::Type leaf_type,
                                         absl::string_view row);

// Whether anything of `object` is visible, by its header row. DataLoss as
// above.
absl::StatusOr<bool> ShowsAnything(const crdt::ObjectId& object,
                                   absl::string_view header);
// The header row of an object whose leaves have rows of their own.
std::string EncodeExplodedHeader(const ObjectHeader& header);

std::string EncodeInline(crdt::Type type, const crdt::Store& leaves);
std::string EncodeLeafRow(crdt::Type leaf_type, const crdt::Leaf& leaf);

// The check byte of either row; nullopt if it needs none.
std::optional<uint8_t> CheckByteOf(crdt::Type type, const crdt::Store& leaves);
std::optional<uint8_t> CheckByteOf(crdt::Type leaf_type,
                                   const crdt::Leaf& leaf);

inline constexpr uint8_t kVersionWithCheckByte = 0x80 | crdt::kCodecVersion;

inline bool HasCheckByte(absl::string_view row) {
  return !row.empty() && static_cast<uint8_t>(row[0]) == kVersionWithCheckByte;
}
inline void AddCheckByte(std::optional<uint8_t> check, std::string& row) {
  if (!check) return;
  row[0] = static_cast<char>(kVersionWithCheckByte);
  row.push_back(static_cast<char>(*check));
}

// When an object with these leaves expires; 0: never.
uint64_t ExpiresMsOf(crdt::Type type, const crdt::Store& leaves);

// Whether all of `object` is one small row, and that is in the cache.
bool IsWholeInCache(const RowStore& rows, const ObjectKey& object);

// A small object that is one row in memory. Valid until the next call of
// `rows`.
class SmallRow {
 public:
  static std::optional<SmallRow> Find(RowStore& rows, const ObjectKey& object);
  // { path leaf }, not checked.
  absl::string_view encoded_leaves() const {
    return row_.substr(kHeadBytes,
                       row_.size() - kHeadBytes - (HasCheckByte(row_) ? 1 : 0));
  }
  // nullopt: it does not decode.
  std::optional<crdt::Store> Leaves(crdt::Type type) const;

 private:
  static constexpr size_t kHeadBytes = 3;  // with a count of one byte
  explicit SmallRow(absl::string_view row) : row_(row) {}
  absl::string_view row_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_OBJECT_CODEC_H_

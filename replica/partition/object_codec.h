// The values of an object's rows (object_rows.h).
//
//   header  = version form:8 | body | { written }
//   body    = count | { path leaf }            form 00: inline
//           | visible | leaves                      01: exploded
//           | visible | leaves | latest_ms          02: and it has a time
//   written = at_ms:48 | untimed:1 | check:7        if form has the flag 10
//   leaf    = version | leaf
//
// With `written`, the form also has the flag 20 if the time is cancelled, and
// 40 if it is provisional. No digest covers these, so `check` does.
//
// Digests omit the byte that says whether an entry of a string or score is a
// text or an increment, and the rest of the two can be identical. A row with
// such an entry ends in a check byte, its number of texts, which a flag in the
// version announces. Edges, and rows from release 0.1.x, have none.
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
#include "crdt/expiry.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// What a header says about its object's expiry (crdt/expiry.h).
struct ObjectExpiry {
  static constexpr uint64_t kDueAtOnce = 1;

  crdt::ExpiryTimes times;
  // Absent in an object that was last written before release 0.4.0.
  std::optional<crdt::WriteTime> recorded;
  uint64_t visible = 0;  // leaves a reader can see

  crdt::WriteTime written() const {
    return recorded.value_or(
        crdt::WriteTime{0, visible > 0 && times.latest_ms == 0});
  }
  bool is_cancelled() const { return recorded && times.IsCancelled(*recorded); }
  // 0: never.
  uint64_t expires_ms() const {
    return times.InForce(recorded.value_or(crdt::WriteTime()));
  }
  // A persisted object that was emptied. Its "never" must not outlive it.
  bool is_abandoned() const { return times.is_never() && visible == 0; }
  bool HasExpired(uint64_t now_ms) const {
    return crdt::HasExpired(expires_ms(), now_ms) ||
           (now_ms > 0 && is_abandoned());
  }
  // When the reaper has to look at it, also for a cancelled time; 0: never.
  uint64_t due_ms() const {
    if (times.is_never()) return visible == 0 ? kDueAtOnce : 0;
    return times.latest_ms;
  }
  // Of a counter that was reset there may be a row that shows nothing.
  bool exists() const { return visible > 0 || times.latest_ms > 0; }
  friend bool operator==(const ObjectExpiry&, const ObjectExpiry&) = default;
};

// A header, decoded.
struct ObjectHeader : ObjectExpiry {
  bool exploded = false;
  crdt::Store leaves;  // inline
  uint64_t count = 0;  // leaves and entry rows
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
std::string EncodeExplodedHeader(crdt::Type type, const ObjectHeader& header);

std::string EncodeInline(crdt::Type type, const crdt::Store& leaves,
                         const ObjectExpiry& expiry);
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

// Whether all of `object` is one small row, and that is in the cache.
bool IsWholeInCache(const RowStore& rows, const ObjectKey& object);

// A small object that is one row in memory, unless its time is cancelled. Valid
// until the next call of `rows`.
class SmallRow {
 public:
  static std::optional<SmallRow> Find(RowStore& rows, const ObjectKey& object);
  // { path leaf }, not checked.
  absl::string_view encoded_leaves() const;
  // nullopt: it does not decode.
  std::optional<crdt::Store> Leaves(crdt::Type type) const;

 private:
  static constexpr size_t kHeadBytes = 3;  // with a count of one byte
  explicit SmallRow(absl::string_view row) : row_(row) {}
  absl::string_view row_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_OBJECT_CODEC_H_

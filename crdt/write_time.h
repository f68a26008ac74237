// When an object was last written, and whether it holds values that were stored
// without a TTL. Together they decide whether its expiry time holds (expiry.h).
//
// It travels with values on every path, and merges by maximum. It depends on
// the order of arrival, so it is no part of digests or tokens.
#ifndef DOVETAIL_CRDT_WRITE_TIME_H_
#define DOVETAIL_CRDT_WRITE_TIME_H_

#include <algorithm>
#include <cstdint>
#include <optional>

#include "crdt/codec.h"
#include "crdt/limits.h"

namespace dovetail::crdt {

struct WriteTime {
  uint64_t at_ms = 0;  // since 1970, at most kExpiresMsMax; 0: unknown
  bool untimed = false;

  void Merge(const WriteTime& other) {
    at_ms = std::max(at_ms, other.at_ms);
    untimed = untimed || other.untimed;
  }

  uint64_t Pack() const { return at_ms << 1 | (untimed ? 1 : 0); }
  // nullopt: the time is out of range.
  static std::optional<WriteTime> Unpack(uint64_t packed) {
    if (packed >> 1 > kExpiresMsMax) return std::nullopt;
    return WriteTime{packed >> 1, (packed & 1) != 0};
  }
  friend bool operator==(const WriteTime&, const WriteTime&) = default;
};

inline void MergeWriteTime(std::optional<WriteTime>& mine,
                           const std::optional<WriteTime>& theirs) {
  if (!mine) mine = theirs;
  if (theirs) mine->Merge(*theirs);
}

// As a varint, in deltas and rows that are sent: 0, or 1 + Pack().
void AppendWriteTime(Writer& out, const std::optional<WriteTime>& written);
std::optional<WriteTime> ReadWriteTime(Reader& in);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_WRITE_TIME_H_

// Where a value stands in a list. A list is a map from positions to registers,
// so a position is chosen once, by who inserts, and a value that is removed
// leaves nothing behind.
//
//   position = part...            compared as bytes, so a prefix comes first
//   part     = rank, tag          16 hexadecimal digits each; 0 is rank 8000…
//
// The tag is drawn, so that no two writers choose the same. The rank at the
// back is the time, and at the front its negative: pushes that did not know of
// each other come in the order of their clocks, and a push needs no read.
//
// Anomaly: a push by a clock that is behind, without a look at the list, lands
// before the last value.
#ifndef DOVETAIL_CRDT_TYPES_POSITION_H_
#define DOVETAIL_CRDT_TYPES_POSITION_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::crdt {

enum class End : uint8_t { kFront, kBack };

bool IsPosition(absl::string_view name);

// The arguments from which PositionAt made `position` without `outermost`.
// Requires: IsPosition(position).
struct PushedAt {
  uint64_t now_us = 0;
  uint64_t tag = 0;
};
PushedAt ParsePushed(End end, absl::string_view position);

// Beyond `outermost`, the position at that end, which is empty if it is not
// known. Those that differ only in `tag` stay together, in its order. Errors:
// ResourceExhausted, as below.
absl::StatusOr<std::string> PositionAt(End end, absl::string_view outermost,
                                       uint64_t now_us, uint64_t tag);

// Requires: positions, `before` < `after`. Errors: ResourceExhausted, if none
// of at most kFieldBytesMax lies there. That takes thousands of insertions,
// each between the two before it.
absl::StatusOr<std::string> PositionBetween(absl::string_view before,
                                            absl::string_view after,
                                            uint64_t tag);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_POSITION_H_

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

// Makes the choice of positions repeatable. A process draws `writer` once, and
// never uses a count twice.
struct PositionSeed {
  static constexpr uint32_t kCountMax = (1u << 30) - 1;

  uint32_t writer = 0;  // 0: there is no seed
  uint32_t count = 0;   // of the positions that it may have chosen before
  uint64_t now_us = 0;
  friend bool operator==(const PositionSeed&, const PositionSeed&) = default;
};

// Chooses positions so that the runs of inserts of concurrent writers do not
// interleave, in whichever direction they grow.
//
// A tag is the writer, and 2^31 plus or minus twice its count. An insert beside
// one of the writer's own keeps that one's rank, so nobody else's can come
// between the two. Moves, and inserts beside a long position, do that only
// beside what this chooser has made: otherwise positions would keep growing.
class PositionChooser {
 public:
  enum class Purpose : uint8_t { kInsert, kMove };

  explicit PositionChooser(PositionSeed seed)
      : seed_(seed), count_(seed.count) {}

  // An empty neighbour is an end of the list. Errors: as of PositionBetween.
  absl::StatusOr<std::string> Between(absl::string_view before,
                                      absl::string_view after,
                                      Purpose purpose = Purpose::kInsert);
  // Before whatever Between() chooses after `position`, for any writer. The
  // caller checks that it precedes the next element. Empty if it would be long,
  // so that positions do not keep growing.
  std::string RightAfter(absl::string_view position);

 private:
  // The count at which this writer chose it; 0 if no run continues from it.
  uint32_t CountOfRun(absl::string_view neighbour, Purpose purpose) const;

  const PositionSeed seed_;
  uint32_t count_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_POSITION_H_

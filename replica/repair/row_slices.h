// A row that is too large for one answer of a sync by ranges (range_sync.h).
//
// Coordinators keep a leaf within kLeafBytesMax, but each only by what it has
// seen, and earlier releases did not at all. A row that could not be sent would
// keep its whole partition from being repaired or moved.
//
// The source makes its answer as always, keeps it, and hands out the entries of
// the row slice by slice, each when it is asked for. The rest of the answer
// goes with the last. To the asker that is one answer that took long; if the
// source has forgotten it, the asker begins again.
#ifndef DOVETAIL_REPLICA_REPAIR_ROW_SLICES_H_
#define DOVETAIL_REPLICA_REPAIR_ROW_SLICES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "crdt/leaf.h"
#include "replica/protocol/message.h"

namespace dovetail::replica {

// What an asker gathers of one row: 100 values of 1 MiB from five owners each.
inline constexpr size_t kSlicedRowBytesMax = size_t{512} << 20;

// At the source. Only the last row of an answer can be large, as it fills it.
class SlicedAnswer {
 public:
  // Whether `answer` has more than one slice of `slice_bytes`.
  static bool IsNeeded(const RangeAnswer& answer, size_t slice_bytes);

  // Requires IsNeeded. `row` must name no other row that the asker is sent.
  SlicedAnswer(RangeAnswer answer, uint64_t row, size_t slice_bytes);

  RangeAnswer First() const { return *Slice({row_, 0}); }
  // Nullopt if that is no slice of this answer.
  std::optional<RangeAnswer> Slice(const RowSlice& wanted) const;

 private:
  RangeAnswer answer_;  // without the entries of its last row
  crdt::Leaf leaf_;     // these
  uint64_t row_;
  std::vector<size_t> ends_;  // of the slices, in the entries
};

// At the asker.
class GatheredRow {
 public:
  // What is to be asked for; nullopt before the first slice.
  const std::optional<RowSlice>& next() const { return next_; }
  // Others came twice, or are of a question that did.
  bool Awaits(const RangeAnswer& answer) const;
  // Takes a slice that it awaits. With the last, `answer` becomes the whole
  // one. Errors: InvalidArgument if no honest source sends that.
  absl::Status Take(RangeAnswer& answer);

 private:
  std::optional<RowSlice> next_;
  crdt::Leaf leaf_;
  size_t bytes_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_ROW_SLICES_H_

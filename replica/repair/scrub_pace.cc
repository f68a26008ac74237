#include "replica/repair/scrub_pace.h"

#include <algorithm>

namespace dovetail::replica {

void SliceLimit::OnRead(uint64_t rows, uint64_t bytes) {
  constexpr uint64_t kSliceRowsMax = 1 << 16;
  const uint64_t fitting = bytes == 0 ? kSliceRowsMax : rows * kBytes / bytes;
  // An empty stretch says little about the next one.
  rows_ = std::clamp<uint64_t>(
      fitting, 1, std::min(kSliceRowsMax, std::max(rows_, 2 * rows)));
}

void ScrubPace::BeginRound(const Round& round) {
  round_ = round;
  // What a slow disk or an empty partition has left over does not pile up.
  rows_owed_ = std::min(rows_owed_, round.rows_due + 1) + round.rows_due;
  bytes_left_ = std::min<int64_t>(bytes_left_, 0) +
                static_cast<int64_t>(round.spare_bytes);
  spare_rows_left_ = round.spare_rows;
  is_over_ = false;
}

uint64_t ScrubPace::NextSlice(bool is_sparse) const {
  constexpr uint64_t kSliceRowsMin = 64;
  if (is_over_) return 0;
  const auto owed = static_cast<uint64_t>(std::max(rows_owed_, 0.0));
  const uint64_t wanted =
      std::max(owed, bytes_left_ > 0 ? spare_rows_left_ : 0);
  const uint64_t usual =
      is_sparse ? wanted
                : std::max(kSliceRowsMin, round_.spare_rows / kSlicesPerRound);
  return std::min(wanted,
                  std::max(required_slice(), std::min(usual, limit_.rows())));
}

void ScrubPace::OnRead(uint64_t rows, uint64_t bytes) {
  rows_owed_ = std::max(rows_owed_, 0.0) - static_cast<double>(rows);
  bytes_left_ = std::max<int64_t>(bytes_left_, 0) - static_cast<int64_t>(bytes);
  spare_rows_left_ -= std::min(spare_rows_left_, rows);
  limit_.OnRead(rows, bytes);
}

}  // namespace dovetail::replica

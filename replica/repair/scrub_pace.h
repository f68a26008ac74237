// How much the scrub reads, and in what slices. Rows differ ten thousandfold in
// size, so both are also limited in bytes.
#ifndef DOVETAIL_REPLICA_REPAIR_SCRUB_PACE_H_
#define DOVETAIL_REPLICA_REPAIR_SCRUB_PACE_H_

#include <cstdint>

namespace dovetail::replica {

// The rows of a slice that requests wait for, going by the last one.
class SliceLimit {
 public:
  static constexpr uint64_t kBytes = 128 << 10;  // a few ms of decoding

  uint64_t rows() const { return rows_; }
  void OnRead(uint64_t rows, uint64_t bytes);

 private:
  uint64_t rows_ = 8;
};

// Of one slow pass. It reads what its period requires. An idle shard reads
// more, within a small budget.
class ScrubPace {
 public:
  // A round is spread over so many turns.
  static constexpr uint64_t kSlicesPerRound = 16;

  struct Round {
    double rows_due = 0;
    uint64_t spare_rows = 0;
    uint64_t spare_bytes = 0;
  };
  void BeginRound(const Round& round);
  void EndRound() { is_over_ = true; }

  // 0 if the round is over. `is_sparse`: nearly all rows are empty digest
  // leaves, which are not worth turns of their own.
  uint64_t NextSlice(bool is_sparse = false) const;
  // What the period requires of each slice, however large its rows are.
  uint64_t required_slice() const {
    return 1 + static_cast<uint64_t>(round_.rows_due) / kSlicesPerRound;
  }
  void OnRead(uint64_t rows, uint64_t bytes);

 private:
  Round round_;
  // Both are negative after a leaf or piece that was larger than its slice.
  double rows_owed_ = 0;
  int64_t bytes_left_ = 0;
  uint64_t spare_rows_left_ = 0;
  bool is_over_ = true;
  SliceLimit limit_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_SCRUB_PACE_H_

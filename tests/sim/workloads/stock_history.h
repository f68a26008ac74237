// A linearizability check for conditional batches on one counter and one
// register, after Wing and Gong (1993) with the memoization of Lowe (2017).
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_STOCK_HISTORY_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_STOCK_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"

namespace dovetail::sim {

struct StockState {
  int64_t stock = 0;
  int64_t owner = 0;  // 0: the register is absent
  friend bool operator==(const StockState&, const StockState&) = default;
};

struct StockBatch {
  std::optional<int64_t> at_least = {};
  std::optional<int64_t> owner_is = {};
  int64_t adds = 0;
  std::optional<int64_t> new_owner = {};

  bool HoldsIn(const StockState& state) const;
  std::string ToString() const;
};

class StockHistory {
 public:
  static constexpr size_t kCallsMax = 64;

  struct Call {
    StockBatch batch;
    bool took_effect = false;  // else its condition failed
    absl::Duration began;
    absl::Duration ended;  // infinite if its outcome was unknown
  };
  void Add(Call call) { calls_.push_back(call); }

  // Whether some order of all calls agrees with their times and outcomes, and
  // ends in `last`.
  bool IsLinearizable(const StockState& last) const;
  // The same, with any subset of `optional` among the calls.
  bool IsLinearizableWithSomeOf(absl::Span<const Call> optional,
                                const StockState& last) const;
  std::string ToString() const;

 private:
  using Visited = std::set<std::pair<uint64_t, int64_t>>;
  bool Search(uint64_t done, StockState state, const StockState& last,
              Visited& visited) const;

  std::vector<Call> calls_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_STOCK_HISTORY_H_

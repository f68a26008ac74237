#include "tests/sim/workloads/stock_history.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

namespace dovetail::sim {
namespace {

TEST_CASE("StockHistory: it accepts exactly the linearizable histories") {
  const auto call = [](StockBatch batch, bool took_effect, int began,
                       int ended) {
    return StockHistory::Call{
        batch, took_effect, absl::Seconds(began),
        ended == 0 ? absl::InfiniteDuration() : absl::Seconds(ended)};
  };
  const auto fill = call({.adds = 1}, true, 0, 1);
  const StockBatch sell{.at_least = 1, .adds = -1};
  const auto take = [](int64_t by) {
    return StockBatch{.owner_is = 0, .new_owner = by};
  };
  struct Case {
    std::vector<StockHistory::Call> calls;
    StockState last;
    bool is_linearizable;
  };
  for (const Case& one : std::vector<Case>{
           {{fill, call(sell, true, 2, 5), call(sell, false, 3, 4)}, {}, true},
           {{fill, call(sell, true, 2, 0), call(sell, true, 3, 4)},
            {-1},
            false},
           {{fill, call(sell, false, 2, 3), call(sell, true, 4, 5)}, {}, false},
           {{call(sell, true, 0, 0), call({.adds = 1}, true, 5, 6)}, {}, true},
           {{fill}, {2}, false},
           {{call(take(1), true, 0, 9), call(take(2), true, 0, 9)},
            {0, 2},
            false},
           {{call(take(1), true, 0, 9), call(take(2), false, 0, 9)},
            {0, 1},
            true}}) {
    StockHistory history;
    for (const StockHistory::Call& it : one.calls) history.Add(it);
    CHECK_MESSAGE(history.IsLinearizable(one.last) == one.is_linearizable,
                  history.ToString());
  }
}

}  // namespace
}  // namespace dovetail::sim

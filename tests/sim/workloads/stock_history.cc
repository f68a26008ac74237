#include "tests/sim/workloads/stock_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::sim {

bool StockBatch::HoldsIn(const StockState& state) const {
  return at_least.value_or(state.stock) <= state.stock &&
         owner_is.value_or(state.owner) == state.owner;
}

std::string StockBatch::ToString() const {
  std::string text;
  if (at_least) absl::StrAppend(&text, "if stock >= ", *at_least, " ");
  if (owner_is) absl::StrAppend(&text, "if owner == ", *owner_is, " ");
  absl::StrAppend(&text, "stock += ", adds);
  if (new_owner) absl::StrAppend(&text, " owner = ", *new_owner);
  return text;
}

bool StockHistory::IsLinearizable(const StockState& last) const {
  DOVETAIL_CHECK(calls_.size() <= kCallsMax);
  Visited visited;
  return Search(0, {}, last, visited);
}

bool StockHistory::IsLinearizableWithSomeOf(absl::Span<const Call> optional,
                                            const StockState& last) const {
  if (optional.empty()) return IsLinearizable(last);
  StockHistory with_first = *this;
  with_first.Add(optional.front());
  return IsLinearizableWithSomeOf(optional.subspan(1), last) ||
         with_first.IsLinearizableWithSomeOf(optional.subspan(1), last);
}

bool StockHistory::Search(uint64_t done, StockState state,
                          const StockState& last, Visited& visited) const {
  // The stock follows from `done`.
  if (!visited.emplace(done, state.owner).second) return false;
  std::vector<size_t> open;
  absl::Duration first_end = absl::InfiniteDuration();
  for (size_t i = 0; i < calls_.size(); ++i) {
    if ((done >> i & 1) != 0) continue;
    open.push_back(i);
    first_end = std::min(first_end, calls_[i].ended);
  }
  if (open.empty()) return state == last;
  std::erase_if(open, [&](size_t i) {
    const Call& call = calls_[i];
    return call.began > first_end ||
           call.batch.HoldsIn(state) != call.took_effect;
  });
  for (const size_t i : open) {
    // A failure changes nothing, so it need not wait.
    if (!calls_[i].took_effect)
      return Search(done | uint64_t{1} << i, state, last, visited);
  }
  return std::ranges::any_of(open, [&](size_t i) {
    const StockBatch& batch = calls_[i].batch;
    return Search(
        done | uint64_t{1} << i,
        {state.stock + batch.adds, batch.new_owner.value_or(state.owner)}, last,
        visited);
  });
}

std::string StockHistory::ToString() const {
  std::string text;
  for (const Call& call : calls_) {
    absl::StrAppend(&text, "\n  ", absl::FormatDuration(call.began), " to ",
                    absl::FormatDuration(call.ended), ": ",
                    call.batch.ToString(), call.took_effect ? "" : ": failed");
  }
  return text;
}

}  // namespace dovetail::sim

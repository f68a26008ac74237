#include "net/access/memory_budget.h"

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/retry_after.h"

namespace dovetail::net {
namespace {

// Of the budget, in percent.
constexpr uint64_t kShortFrom = 85;
constexpr uint64_t kSpentFrom = 95;
// It has to fall by so much more, or it would go to and fro.
constexpr uint64_t kStep = 3;
constexpr absl::Duration kComeAgainAfter = absl::Milliseconds(100);

absl::Status LowOnMemory() {
  return replica::WithRetryAfter(
      absl::ResourceExhaustedError(
          "the node is low on memory (memory_budget_mb); try again later"),
      kComeAgainAfter);
}

}  // namespace

std::string MemoryBudget::Look() {
  if (numbers_.budget == 0) return "";
  numbers_.used = used_();
  const uint64_t percent = numbers_.used * 100 / numbers_.budget;
  const auto over = [&](State state, uint64_t from) {
    return percent >= (state_ >= state ? from - kStep : from);
  };
  const State now = over(State::kSpent, kSpentFrom)   ? State::kSpent
                    : over(State::kShort, kShortFrom) ? State::kShort
                                                      : State::kEnough;
  if (now == state_) return "";
  state_ = now;
  return absl::StrCat(
      "memory: ", percent, "% of memory_budget_mb (", numbers_.budget >> 20,
      ") in use; ",
      now == State::kSpent ? "throttling all clients except admins"
      : now == State::kShort
          ? "throttling the clients with the most data in flight"
          : "no longer throttling clients");
}

absl::Status MemoryBudget::Admit(const ClientShare& client) {
  if (state_ == State::kEnough || client.mends() ||
      (state_ == State::kShort && !client.HoldsMost())) {
    return absl::OkStatus();
  }
  ++numbers_.refused;
  return LowOnMemory();
}

absl::Status MemoryBudget::HoldResult(uint64_t& held, uint64_t bytes) {
  ReleaseResult(held);
  const uint64_t share = numbers_.budget / 4;
  if (numbers_.budget == 0 || result_bytes_ + bytes <= share) {
    result_bytes_ += held = bytes;
    return absl::OkStatus();
  }
  ++numbers_.refused;
  if (bytes <= share) return LowOnMemory();
  return absl::ResourceExhaustedError(
      "the query needs more than a quarter of the node's memory "
      "(memory_budget_mb); narrow it, or run it in a client library");
}

}  // namespace dovetail::net

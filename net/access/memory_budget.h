// Whom to turn away while the process runs out of memory: first those who have
// most in flight, then every client that does not come to mend the node. Peers
// are never turned away: what they say ends what takes memory.
#ifndef DOVETAIL_NET_ACCESS_MEMORY_BUDGET_H_
#define DOVETAIL_NET_ACCESS_MEMORY_BUDGET_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "net/access/client_share.h"

namespace dovetail::net {

struct MemoryNumbers {
  uint64_t used = 0;     // bytes, when it was last looked at
  uint64_t budget = 0;   // 0: there is none
  uint64_t refused = 0;  // calls
};

class MemoryBudget {
 public:
  // `bytes`: 0 for no budget. `used`: what the process has allocated.
  MemoryBudget(uint64_t bytes, std::function<uint64_t()> used)
      : used_(std::move(used)) {
    numbers_.budget = used_ ? bytes : 0;
  }

  // Looks at what is used by now; to be called some times a second. What there
  // is to say to people, if anything has changed.
  std::string Look();
  // Before a call is decoded. Errors: ResourceExhausted, with a hint when to
  // come again.
  absl::Status Admit(const ClientShare& client);

  // The results that the node gathers for clients share a quarter of the
  // budget. Changes one's size from `held` to `bytes`. Errors:
  // ResourceExhausted, with a hint when to come again unless it alone is too
  // large; `held` is then 0.
  absl::Status HoldResult(uint64_t& held, uint64_t bytes);
  void ReleaseResult(uint64_t& held) {
    result_bytes_ -= std::exchange(held, 0);
  }

  bool is_short() const { return state_ != State::kEnough; }
  const MemoryNumbers& numbers() const { return numbers_; }

 private:
  enum class State : uint8_t { kEnough, kShort, kSpent };

  const std::function<uint64_t()> used_;
  MemoryNumbers numbers_;
  uint64_t result_bytes_ = 0;
  State state_ = State::kEnough;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_MEMORY_BUDGET_H_

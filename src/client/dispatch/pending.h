// What the client keeps for an operation that has no result yet.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_PENDING_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_PENDING_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "src/client/dispatch/packing.h"
#include "src/client/dispatch/write_order.h"
#include "src/client/types.h"

namespace dovetail::internal {

// Which of the client's writes an operation's session token lists
// (own_writes.h).
enum class OwnWritesToken : uint8_t { kNone, kSloppy, kAll };

// An operation from its submission to its result.
struct Pending {
  Operation operation;
  CallOptions options;
  Weight weight;
  absl::Duration deadline;  // SteadyNow()
  absl::AnyInvocable<void(Result)> done;
  // Connections that were lost with it, and nodes that were stopping.
  uint32_t sent = 0;
  uint32_t refused = 0;  // times, for overload
  WriteOrder::Ticket ticket = {};
  OwnWritesToken own_writes = OwnWritesToken::kNone;
  bool had_session = false;  // before it got that token
  // Of an earlier write to its key, if it should go there too.
  std::optional<replica::NodeId> coordinator = std::nullopt;
  // The node at which it was unavailable, once it has failed over.
  std::optional<replica::NodeId> failed_at = std::nullopt;
  // The order in which its dispatcher received it.
  uint64_t sequence = 0;
};

// Takes out those whose deadline has passed.
template <class Request>
std::vector<Request> TakeExpired(std::deque<Request>& waiting,
                                 absl::Duration now) {
  const auto in_time = [now](const Request& it) { return now <= it.deadline; };
  if (std::ranges::all_of(waiting, in_time)) return {};
  std::vector<Request> expired;
  for (Request& it : std::exchange(waiting, {}))
    in_time(it) ? waiting.push_back(std::move(it))
                : expired.push_back(std::move(it));
  return expired;
}

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_PENDING_H_

// Holds the operations that a node has refused with a retry delay. Those of one
// call form a group, which is resent together.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_DELAYED_RETRIES_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_DELAYED_RETRIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "src/client/dispatch/pending.h"

namespace dovetail::internal {

class DelayedRetries {
 public:
  using GroupId = uint64_t;
  struct Group {
    GroupId id;
    absl::Duration delay;  // the longest that the node has named
  };

  explicit DelayedRetries(uint32_t retries_max) : retries_max_(retries_max) {}

  bool empty() const { return groups_.empty(); }
  // Moves the operations of a call that are to be retried into a new group, if
  // there are any, and removes their results.
  std::optional<Group> AddRefused(std::vector<Pending>& operations,
                                  std::vector<Result>& results,
                                  absl::Duration now);

  // Each removes what it returns.
  std::vector<Pending> Take(GroupId id);
  std::vector<Pending> TakeAll();
  std::vector<Pending> TakeExpired(absl::Duration now);

 private:
  // Nothing if `result` is final.
  std::optional<absl::Duration> RetryDelay(const Pending& pending,
                                           const Result& result,
                                           absl::Duration now) const;

  const uint32_t retries_max_;
  GroupId next_id_ = 0;
  // None is empty. The limits of in_flight.h bound their total size.
  std::map<GroupId, std::vector<Pending>> groups_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_DELAYED_RETRIES_H_

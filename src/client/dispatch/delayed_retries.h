// Holds the operations that a node has refused with a retry delay, and the
// writes that must not overtake them: a retry that landed after a later write
// to its key could undo that write.
//
// The operations of one refused call form a group, which is resent together. A
// later write joins a group that writes to one of its keys, and then blocks its
// own keys too. Reads and exactly-once writes neither block nor wait, since
// their order loses nothing.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_DELAYED_RETRIES_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_DELAYED_RETRIES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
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
  void Add(GroupId id, Pending pending);
  // A group with an earlier write to a key of `pending`, if there is one.
  std::optional<GroupId> Blocker(const Pending& pending) const;
  // Whether a new write like `pending` would have to wait.
  bool HasKeyOf(const Pending& pending) const;

  // Each removes what it returns.
  std::vector<Pending> Take(GroupId id);
  std::vector<Pending> TakeAll();
  std::vector<Pending> TakeExpired(absl::Duration now);

 private:
  // Nothing if `result` is final.
  std::optional<absl::Duration> RetryDelay(const Pending& pending,
                                           const Result& result,
                                           absl::Duration now) const;
  std::optional<GroupId> FindWriteBefore(uint64_t sequence,
                                         const Pending& pending) const;

  const uint32_t retries_max_;
  GroupId next_id_ = 0;
  // None is empty. The limits of in_flight.h bound their total size.
  std::map<GroupId, std::vector<Pending>> groups_;
  // The sequence number of each group's first write to a key, by the hash of
  // that key. A collision only adds a wait.
  std::map<std::pair<size_t, GroupId>, uint64_t> blocked_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_DELAYED_RETRIES_H_

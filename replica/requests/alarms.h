// When requests in flight are gone on with: what they asked may be lost, and
// who was asked may be slow.
#ifndef DOVETAIL_REPLICA_REQUESTS_ALARMS_H_
#define DOVETAIL_REPLICA_REQUESTS_ALARMS_H_

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "replica/ids.h"

namespace dovetail::replica {

// How long one request waits. Its deadline does not change while an alarm is
// set.
struct Patience {
  absl::Duration deadline = absl::InfiniteDuration();
  // When more is asked, or the same again, and how long after that once more.
  absl::Duration next = absl::InfiniteDuration();
  absl::Duration pause;

  absl::Duration due() const { return std::min(deadline, next); }
};

// One alarm for each request of a kind.
template <class Id>
class Alarms {
 public:
  // `id` is due at `next` or at its deadline, and no longer when it was.
  void Set(const Id& id, Patience& patience, absl::Duration next) {
    Clear(id, patience);
    patience.next = next;
    due_.emplace_hint(due_.end(), patience.due(), id);  // mostly the last
  }
  void Clear(const Id& id, const Patience& patience) {
    const std::pair alarm(patience.due(), id);
    if (due_.empty() || *due_.rbegin() < alarm) return;
    // Requests mostly end in the order in which they began.
    const auto it = *due_.begin() == alarm ? due_.begin() : due_.find(alarm);
    if (it != due_.end()) due_.erase(it);
  }
  // The first that is due, whose alarm is not set any more.
  std::optional<Id> Take(Now now) {
    if (due_.empty() || due_.begin()->first > now.steady) return std::nullopt;
    return due_.extract(due_.begin()).value().second;
  }
  absl::Duration next() const {
    return due_.empty() ? absl::InfiniteDuration() : due_.begin()->first;
  }

 private:
  std::set<std::pair<absl::Duration, Id>> due_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_ALARMS_H_

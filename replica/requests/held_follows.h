// Calls of followers that wait for a change, listed by what they subscribe to:
// a write pays for the calls that it wakes, and not for the others.
#ifndef DOVETAIL_REPLICA_REQUESTS_HELD_FOLLOWS_H_
#define DOVETAIL_REPLICA_REQUESTS_HELD_FOLLOWS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/protocol/follow_message.h"
#include "replica/protocol/message.h"

namespace dovetail::replica {

struct FollowCall {
  // The node that it is connected to, and its connection there.
  using Follower = std::pair<NodeId, uint64_t>;
  Follower follower;
  ReadTicket ticket;  // at this node its sequence is the RequestId
  FollowAsk ask;
  size_t bytes = 0;
};

class HeldFollows {
 public:
  // A call that is woken joins `line`, and will not wait again.
  explicit HeldFollows(std::deque<FollowCall>& line) : line_(line) {}

  // One for each follower: an earlier one is woken.
  void Hold(FollowCall call, absl::Duration now);
  void Wake(FollowCall::Follower follower);
  void WakeFor(PartitionId partition, absl::string_view bucket,
               absl::string_view key);
  void WakeDue(absl::Duration now);
  void WakeAll() { WakeDue(absl::InfiniteDuration()); }

  size_t size() const { return held_.size(); }
  bool empty() const { return held_.empty(); }
  absl::Duration next_deadline() const {
    return due_.empty() ? absl::InfiniteDuration() : due_.begin()->first;
  }

 private:
  using Followers = std::set<FollowCall::Follower>;
  using ByPrefix = std::map<std::string, Followers, std::less<>>;
  struct Held {
    FollowCall call;
    absl::Duration due;
  };

  std::deque<FollowCall>& line_;
  std::map<FollowCall::Follower, Held> held_;
  std::set<std::pair<absl::Duration, FollowCall::Follower>> due_;
  std::map<std::string, ByPrefix, std::less<>> by_bucket_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_HELD_FOLLOWS_H_

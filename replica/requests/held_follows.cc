#include "replica/requests/held_follows.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace dovetail::replica {

void HeldFollows::Hold(FollowCall call, absl::Duration now) {
  const FollowCall::Follower follower = call.follower;
  Wake(follower);
  for (const Subscription& one : call.ask.subscriptions) {
    by_bucket_[one.bucket][one.prefix].insert(follower);
  }
  const absl::Duration due = now + std::exchange(call.ask.wait, {});
  due_.emplace(due, follower);
  held_.emplace(follower, Held{std::move(call), due});
}

void HeldFollows::Wake(FollowCall::Follower follower) {
  auto found = held_.extract(follower);
  if (found.empty()) return;
  Held& held = found.mapped();
  due_.erase({held.due, follower});
  for (const Subscription& one : held.call.ask.subscriptions) {
    ByPrefix& prefixes = by_bucket_[one.bucket];
    Followers& followers = prefixes[one.prefix];
    followers.erase(follower);
    if (followers.empty()) prefixes.erase(one.prefix);
    if (prefixes.empty()) by_bucket_.erase(one.bucket);
  }
  line_.push_back(std::move(held.call));
}

void HeldFollows::WakeFor(PartitionId partition, absl::string_view bucket,
                          absl::string_view key) {
  const auto found = by_bucket_.find(bucket);
  if (found == by_bucket_.end()) return;
  const ByPrefix& prefixes = found->second;
  std::vector<FollowCall::Follower> woken;
  // The greatest prefix up to a key is one of that key, or else shares with it
  // all that a shorter one can have.
  for (auto it = prefixes.upper_bound(key); it != prefixes.begin();) {
    const auto& [prefix, followers] = *--it;
    const auto common = static_cast<size_t>(
        std::mismatch(prefix.begin(), prefix.end(), key.begin(), key.end())
            .first -
        prefix.begin());
    if (common < prefix.size()) {
      it = prefixes.upper_bound(key.substr(0, common));
      continue;
    }
    std::copy_if(followers.begin(), followers.end(), std::back_inserter(woken),
                 [&](const FollowCall::Follower& follower) {
                   return held_.at(follower).call.ask.Find(partition) !=
                          nullptr;
                 });
  }
  for (const FollowCall::Follower& follower : woken) Wake(follower);
}

void HeldFollows::WakeDue(absl::Duration now) {
  while (!due_.empty() && due_.begin()->first <= now) {
    Wake(due_.begin()->second);
  }
}

}  // namespace dovetail::replica

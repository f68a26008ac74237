// What a node has read about the sets that an end user is a member of, and for
// how long it relies on that (docs/sharing.md). Times are steady ones.
#ifndef DOVETAIL_NET_ACCESS_MEMBERSHIPS_H_
#define DOVETAIL_NET_ACCESS_MEMBERSHIPS_H_

#include <compare>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace dovetail::net {

// How long a result holds, from the start of its read.
inline constexpr absl::Duration kMemberFor = absl::Seconds(5);
inline constexpr absl::Duration kNoMemberFor = absl::Seconds(1);
// For a subscription, while it receives nothing.
inline constexpr absl::Duration kIdleMemberFor = absl::Minutes(5);
inline constexpr absl::Duration kLookupTimeout = absl::Seconds(2);

// Of one user.
inline constexpr size_t kCachedSetsMax = 1024;
inline constexpr size_t kCachedSetBytesMax = 128 << 10;

// An rwset.
struct MemberSet {
  std::string bucket;
  std::string key;
  friend auto operator<=>(const MemberSet&, const MemberSet&) = default;
};
// Membership in any one of them suffices.
using SetChoice = std::vector<MemberSet>;
using SetChoices = std::set<SetChoice>;
// Whether each set contains the user, or why that is not known.
using Memberships = std::map<MemberSet, absl::StatusOr<bool>>;

struct MembershipNeeds {
  SetChoices recent;     // within kMemberFor
  SetChoices idle = {};  // within kIdleMemberFor
};

struct LookupPlan {
  absl::Duration began;
  Memberships known;
  std::vector<MemberSet> unknown;
};

class MembershipCache {
 public:
  // If any set must be read, so must those that would expire meanwhile.
  LookupPlan Plan(const MembershipNeeds& needs, absl::Duration now) const;
  // Stores the results of the plan's reads, and returns all that it needs.
  Memberships Complete(LookupPlan plan, Memberships read, absl::Duration now);
  void Forget(const MemberSet& set);

  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    absl::StatusOr<bool> is_member;
    absl::Duration at;
  };

  LookupPlan PlanUntil(const MembershipNeeds& needs, absl::Duration now,
                       absl::Duration used_at) const;
  void Put(const MemberSet& set, Entry entry);

  std::map<MemberSet, Entry> entries_;
  size_t bytes_ = 0;  // of their names
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_MEMBERSHIPS_H_

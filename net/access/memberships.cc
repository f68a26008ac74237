#include "net/access/memberships.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"

namespace dovetail::net {
namespace {

// A busy node reports a timeout late.
constexpr absl::Duration kLookupTimeMax = absl::Seconds(3);
static_assert(kLookupTimeout < kLookupTimeMax && kLookupTimeMax < kMemberFor);

size_t BytesOfName(const MemberSet& set) {
  return set.bucket.size() + set.key.size();
}

}  // namespace

LookupPlan MembershipCache::PlanUntil(const MembershipNeeds& needs,
                                      absl::Duration now,
                                      absl::Duration used_at) const {
  Memberships known;
  std::set<MemberSet> unknown;
  const auto add = [&](const SetChoice& choice, absl::Duration member_for) {
    const auto member_of = std::ranges::find_if(choice, [&](const auto& set) {
      const auto it = entries_.find(set);
      return it != entries_.end() && it->second.is_member.value_or(false) &&
             used_at < it->second.at + member_for;
    });
    if (member_of != choice.end()) {
      known.emplace(*member_of, true);
      return;
    }
    for (const MemberSet& set : choice) {
      const auto it = entries_.find(set);
      if (it != entries_.end() && !it->second.is_member.value_or(false) &&
          now < it->second.at + kNoMemberFor) {
        known.emplace(set, it->second.is_member);
      } else {
        unknown.insert(set);
      }
    }
  };
  for (const SetChoice& choice : needs.recent) add(choice, kMemberFor);
  for (const SetChoice& choice : needs.idle) add(choice, kIdleMemberFor);
  // What is recent enough for one need may be too old for another.
  for (const MemberSet& set : unknown) known.erase(set);
  return {now, std::move(known), {unknown.begin(), unknown.end()}};
}

LookupPlan MembershipCache::Plan(const MembershipNeeds& needs,
                                 absl::Duration now) const {
  LookupPlan plan = PlanUntil(needs, now, now);
  if (plan.unknown.empty()) return plan;
  return PlanUntil(needs, now, now + kLookupTimeMax);
}

Memberships MembershipCache::Complete(LookupPlan plan, Memberships read,
                                      absl::Duration now) {
  // A failure counts from its end, so that queued calls do not each wait for
  // it.
  for (const auto& [set, is_member] : read)
    Put(set, {is_member, is_member.ok() ? plan.began : now});
  read.merge(plan.known);
  if (now - plan.began <= kLookupTimeMax) return read;
  for (auto& [set, is_member] : read) {
    if (is_member.value_or(false))
      is_member = absl::UnavailableError("checking a membership took too long");
  }
  return read;
}

void MembershipCache::Put(const MemberSet& set, Entry entry) {
  if (const auto it = entries_.find(set); it != entries_.end()) {
    if (it->second.at <= entry.at || !it->second.is_member.ok())
      it->second = std::move(entry);
    return;
  }
  entries_.emplace(set, std::move(entry));
  bytes_ += BytesOfName(set);
  while (entries_.size() > kCachedSetsMax || bytes_ > kCachedSetBytesMax) {
    const auto oldest = std::ranges::min_element(
        entries_, {}, [](const auto& it) { return it.second.at; });
    bytes_ -= BytesOfName(oldest->first);
    entries_.erase(oldest);
  }
}

void MembershipCache::Forget(const MemberSet& set) {
  if (entries_.erase(set) > 0) bytes_ -= BytesOfName(set);
}

}  // namespace dovetail::net

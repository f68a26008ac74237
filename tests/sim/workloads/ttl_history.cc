#include "tests/sim/workloads/ttl_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace dovetail::sim {
namespace {

bool MayChangeTime(const TtlRequest& request) {
  return !request.refused && (request.expires || request.default_ttl);
}

// Whether any coordinator of `later` has `earlier`, without a read.
bool IsKnownTo(const TtlRequest& earlier, const TtlRequest& later,
               const TtlHistory::Setup& setup) {
  if (earlier.offline ||
      (earlier.began <= setup.replaced_at && later.ended > setup.replaced_at))
    return false;
  return earlier.at_all < later.began ||
         (setup.replicated_within &&
          earlier.ended + *setup.replicated_within < later.began);
}

}  // namespace

bool TtlHistory::WasStoredWithoutTtl(const TtlRequest& write) const {
  return !write.offline &&
         std::ranges::none_of(requests_, [&](const TtlRequest& other) {
           return MayChangeTime(other) && other.began <= write.ended;
         });
}

bool TtlHistory::WasExtended(const TtlRequest& setter, int64_t passes,
                             int64_t read, const Setup& setup) const {
  const auto holds = [&](const TtlRequest& extension) {
    if (!extension.changed_time || *extension.expires <= passes ||
        extension.began <= setter.ended ||
        extension.at_majority >= std::min(passes - setup.skew, read))
      return false;
    if (extension.clears_ttl && !IsKnownTo(setter, extension, setup))
      return false;
    return std::ranges::none_of(requests_, [&](const TtlRequest& shorter) {
      // It takes the extension away, which leaves a time that this never saw.
      if ((shorter.clears_ttl || shorter.restarts_default) &&
          !shorter.refused && &shorter != &extension &&
          shorter.ended >= extension.began &&
          !IsKnownTo(setter, extension, setup))
        return true;
      return !shorter.refused && shorter.expires &&
             *shorter.expires <= passes && shorter.ended >= extension.began;
    });
  };
  return setup.majorities_meet && std::ranges::any_of(requests_, holds);
}

bool TtlHistory::MayBeGone(const TtlRequest& write, int64_t began,
                           int64_t ended, const Setup& setup) const {
  const auto covers = [&](const TtlRequest& setter) {
    if (!MayChangeTime(setter)) return false;
    int64_t earliest = setter.expires.value_or(0);
    int64_t latest = earliest;
    if (!setter.expires) {
      if (WasStoredWithoutTtl(write)) return false;
      earliest = setter.earliest_clock + *setter.default_ttl;
      // The default of an upload may count from its arrival.
      latest = (setter.offline ? ended : std::min(setter.ended, ended)) +
               setup.skew + *setter.default_ttl;
    }
    if (earliest > ended + setup.skew) return false;
    // A time covers all that its setter observed, whatever the clocks say.
    const bool observed = write.began <= setter.ended && !setter.offline;
    if (latest < write.earliest_clock && !observed) return false;
    return !WasExtended(setter, earliest, began, setup) ||
           !WasExtended(setter, latest, began, setup);
  };
  return std::ranges::any_of(requests_, covers);
}

bool TtlHistory::MayRevive(const TtlRequest& other, const TtlRequest& setter,
                           int64_t passes, const Setup& setup) {
  if (other.refused || &other == &setter) return false;
  if (other.offline) return true;
  if (other.restarts_default && other.ended >= setter.began) return true;
  // Neither may have observed the other.
  if ((other.began <= setup.replaced_at) != (setter.ended <= setup.replaced_at))
    return true;
  // A time that the setter has not replaced. Beside a value, it does not read.
  int64_t observable = setter.value ? other.at_all : other.at_majority;
  if (setup.replicated_within)
    observable = other.ended + *setup.replicated_within;
  if (other.expires && observable >= setter.began) return true;
  if (other.default_ttl && observable >= setter.began &&
      !(setup.replicated_within &&
        other.began > setter.ended + *setup.replicated_within))
    return true;
  if (!other.value || other.ended < passes - setup.skew) return false;
  // A later write, which must have known of the time and confirmed it.
  if (setup.replicated_within)
    return other.began <= setter.ended + *setup.replicated_within;
  return !other.strict || setter.at_all >= other.began;
}

bool TtlHistory::HasDefaultPassed(int64_t clock, const Setup& setup) const {
  if (!setup.replicated_within || !setup.links_keep_order) return false;
  int64_t replicated = 0;
  bool applies = true;
  for (const TtlRequest& one : requests_) {
    if (one.refused) continue;
    if (one.offline) return false;
    applies = (applies || one.restarts_default) && one.default_ttl &&
              one.began > replicated &&
              one.ended + setup.skew + *one.default_ttl < clock;
    replicated = std::max(replicated, one.ended + *setup.replicated_within);
  }
  return applies;
}

bool TtlHistory::MustBeGone(const TtlRequest& write, int64_t began,
                            int64_t clock, const Setup& setup) const {
  const auto ends = [&](const TtlRequest& setter) {
    if (setter.at_majority >= began || write.offline) return false;
    int64_t passes = 0;
    int64_t uncertain = 0;
    if (setter.changed_time && setter.strict) {
      passes = *setter.expires;
    } else if (&setter == &requests_.front() && !setter.expires &&
               setter.default_ttl && setup.replicated_within) {
      passes = setter.earliest_clock + *setter.default_ttl;
      uncertain = setter.ended + setup.skew - setter.earliest_clock;
    } else {
      return false;
    }
    if (write.began <= setup.replaced_at && setter.ended > setup.replaced_at)
      return false;
    const bool is_before =
        &write == &setter || write.at_majority < setter.began ||
        (setup.replicated_within && write.acknowledged < passes - setup.skew);
    // A time that has passed on arrival is postponed to the last write.
    const int64_t latest = std::max(passes, setter.ended + setup.skew);
    return is_before && latest + uncertain < clock &&
           std::ranges::none_of(
               requests_,
               [&](const TtlRequest& other) {
                 return MayRevive(other, setter, passes, setup);
               });
  };
  return HasDefaultPassed(clock, setup) ||
         (setup.majorities_meet && std::ranges::any_of(requests_, ends));
}

std::string TtlHistory::ToString(int64_t epoch) const {
  const auto at = [epoch](int64_t time) {
    return time == kNoEnd ? "never" : absl::StrCat(time - epoch);
  };
  std::string text;
  for (const TtlRequest& one : requests_) {
    if (one.refused) continue;
    absl::StrAppend(&text, "\n  ", at(one.began), " to ", at(one.ended), ":");
    if (one.value) absl::StrAppend(&text, " value ", *one.value);
    if (one.expires) absl::StrAppend(&text, " expires ", at(*one.expires));
    if (one.default_ttl) absl::StrAppend(&text, " default ", *one.default_ttl);
    absl::StrAppend(
        &text, one.offline ? ", offline" : "", one.strict ? ", strict" : "",
        one.at_majority != kNoEnd ? ", at a majority" : "",
        one.expires && !one.changed_time ? ", perhaps in vain" : "");
  }
  return text;
}

}  // namespace dovetail::sim

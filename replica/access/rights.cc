#include "replica/access/rights.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::replica {
namespace {

constexpr std::array<std::pair<absl::string_view, Right>, 7> kNames = {
    {{"read", Right::kRead},
     {"write", Right::kWrite},
     {"delete", Right::kDelete},
     {"list", Right::kList},
     {"buckets", Right::kBuckets},
     {"inspect", Right::kInspect},
     {"backup", Right::kBackup}}};

bool IsAbout(const RightsPlace& place, absl::string_view who) {
  if (place.who == who) return true;
  return absl::EndsWith(place.who, "/*") &&
         absl::StartsWith(
             who, absl::string_view(place.who).substr(0, place.who.size() - 1));
}

absl::Status CheckUserPlace(const RightsPlace& place, absl::string_view name) {
  static_assert(kUserRuleBytesMax == kRightsWhoBytesMax +
                                         crdt::kBucketBytesMax +
                                         kRightsPrefixBytesMax);
  if (place.who.size() + place.bucket.size() + place.prefix.size() >
      kUserRuleBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the user, bucket and prefix of a rule can have at most ",
                     kUserRuleBytesMax, " bytes together (kUserRuleBytesMax)"));
  }
  if (name != "*" && !IsEncodedClaim(name)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the names of users are percent-encoded: use ",
                     kUserPrefix, EncodeClaim(name)));
  }
  if (RefersToClaim(place.bucket) || HasTagWildcard(place.bucket)) {
    return absl::InvalidArgumentError(
        "only the prefix of a rule can refer to a claim, not its bucket");
  }
  return CheckPrefixTemplate(place.prefix);
}

}  // namespace

std::string RightsText(RightsMask rights) {
  std::vector<absl::string_view> names;
  if ((rights & kAllRights) == kAllRights) {
    names.emplace_back("all");
    rights = static_cast<RightsMask>(rights & ~kAllRights);
  }
  for (const auto& [name, right] : kNames) {
    if ((rights & static_cast<RightsMask>(right)) != 0) names.push_back(name);
  }
  return names.empty() ? "none" : absl::StrJoin(names, ",");
}

absl::StatusOr<RightsMask> ParseRights(absl::string_view text) {
  RightsMask rights = 0;
  for (const absl::string_view word : absl::StrSplit(text, ',')) {
    if (word == "all") {
      rights |= kAllRights;
      continue;
    }
    const auto known =
        std::find_if(kNames.begin(), kNames.end(),
                     [word](const auto& one) { return one.first == word; });
    if (known == kNames.end()) {
      return absl::InvalidArgumentError(
          absl::StrCat(crdt::QuoteJson(word),
                       " is not one of read, write, delete, list, buckets, "
                       "inspect, backup, all"));
    }
    rights |= static_cast<RightsMask>(known->second);
  }
  return rights;
}

bool IsAboutUsers(const RightsPlace& place) {
  return absl::StartsWith(place.who, kUserPrefix);
}

TemplateParts PartsOf(const RightsPlace& place) {
  if (!IsAboutUsers(place)) return {place.prefix, std::nullopt};
  return SplitCondition(place.prefix);
}

uint64_t EndOfDenial(const RightsPlace& place) {
  uint64_t ms = 0;
  return place.bucket.empty() && absl::SimpleAtoi(place.prefix, &ms) ? ms : 0;
}

bool IsNamedSet(const std::vector<RightsRule>& rules, absl::string_view bucket,
                absl::string_view key) {
  const absl::string_view name = key.substr(key.find('}') + 1);
  return std::ranges::any_of(rules, [&](const RightsRule& rule) {
    return rule.rights != 0 &&
           (rule.place.bucket == bucket || rule.place.bucket == "*") &&
           PartsOf(rule.place).set == name;
  });
}

bool IsSharingRule(const RightsPlace& place) {
  return IsAboutUsers(place) && HasTagWildcard(place.prefix);
}

absl::Status CheckRightsPlace(const RightsPlace& place) {
  const std::pair<absl::string_view, absl::string_view> who =
      absl::StrSplit(place.who, absl::MaxSplits('/', 1));
  const bool denial = place.bucket.empty();
  const bool of_user = IsAboutUsers(place);
  const bool has_rules =
      of_user || who.first == "client" || who.first == "edge";
  const bool known = has_rules || who.first == "node" || who.first == "admin";
  if (who.second.empty() || (!of_user && absl::StrContains(who.second, '/')) ||
      !known) {
    return absl::InvalidArgumentError(
        absl::StrCat(crdt::QuoteJson(place.who),
                     " is not a valid identity: use client/NAME, edge/NAME, "
                     "user/SUBJECT, or client/* for all clients"));
  }
  if (!denial && !has_rules) {
    return absl::InvalidArgumentError(absl::StrCat(
        place.who, " needs no permissions: nodes and admins have full access"));
  }
  if ((!of_user && place.who.size() > kRightsWhoBytesMax) ||
      place.bucket.size() > crdt::kBucketBytesMax ||
      place.prefix.size() > kRightsPrefixBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("a rule can have at most ", kRightsWhoBytesMax,
                     " bytes for the identity, ", crdt::kBucketBytesMax,
                     " for the bucket and ", kRightsPrefixBytesMax,
                     " for the prefix (kRightsPrefixBytesMax)"));
  }
  return of_user ? CheckUserPlace(place, who.second) : absl::OkStatus();
}

RightsOf::RightsOf(const std::vector<RightsRule>& rules, absl::string_view who,
                   Claims claims) {
  if (absl::string_view name = who; absl::ConsumePrefix(&name, kUserPrefix)) {
    claims_ = std::move(claims);
    claims_["sub"] = {std::string(name)};
  }
  for (const RightsRule& rule : rules) {
    if (!IsAbout(rule.place, who)) continue;
    if (!rule.place.bucket.empty()) {
      rules_.push_back(rule);
      if (claims_.empty()) continue;
      rules_.back().rights &= kUserRights;
      has_conditions_ |= SplitCondition(rule.place.prefix).set.has_value();
    } else if ((rule.rights & static_cast<RightsMask>(Right::kConnect)) == 0) {
      may_connect_ = false;
    }
  }
}

std::vector<std::string> RightsOf::SetsThatGive(Right right,
                                                absl::string_view bucket,
                                                absl::string_view key) const {
  std::vector<std::string> sets;
  if (!has_conditions_) return sets;
  for (const RightsRule& rule : rules_) {
    if (!Concerns(rule, right, bucket)) continue;
    const auto [keys, set] = SplitCondition(rule.place.prefix);
    if (set && MatchesTemplate(keys, claims_, key))
      sets.push_back(absl::StrCat(key.substr(0, key.find('}') + 1), *set));
  }
  return sets;
}

std::set<std::string> DeniedBy(const std::vector<RightsRule>& rules) {
  std::set<std::string> denied;
  for (const RightsRule& rule : rules) {
    if (rule.place.bucket.empty() &&
        (rule.rights & static_cast<RightsMask>(Right::kConnect)) == 0) {
      denied.insert(rule.place.who);
    }
  }
  return denied;
}

bool RightsOf::MayAnywhereIn(absl::string_view bucket) const {
  return std::any_of(rules_.begin(), rules_.end(), [&](const auto& rule) {
    return (rule.rights & kAllRights) != 0 &&
           (rule.place.bucket == bucket || rule.place.bucket == "*");
  });
}

}  // namespace dovetail::replica

#include "replica/access/rule_checks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/text.h"

namespace dovetail::replica {
namespace {

constexpr RightsMask MaskOf(Right right) {
  return static_cast<RightsMask>(right);
}

bool IncludesIdentity(absl::string_view wide, absl::string_view narrow) {
  return wide == narrow ||
         (absl::EndsWith(wide, "/*") &&
          absl::StartsWith(narrow, absl::StripSuffix(wide, "*")));
}

bool ShareBucket(const RightsPlace& a, const RightsPlace& b) {
  return !a.bucket.empty() && !b.bucket.empty() &&
         (a.bucket == b.bucket || a.bucket == "*" || b.bucket == "*");
}

// The keys of `place` as a template, for the identities that it shares with
// `other`.
std::string KeysOf(const RightsPlace& place, const RightsPlace& other) {
  if (!IsAboutUsers(place))
    return absl::StrReplaceAll(place.prefix, {{"$", "$$"}});
  const absl::string_view name = absl::StripPrefix(
      place.who == "user/*" ? other.who : place.who, kUserPrefix);
  const absl::string_view keys = PartsOf(place).keys;
  return name == "*" ? std::string(keys) : WithSubject(keys, name);
}

bool IsFixed(absl::string_view keys) {
  return !RefersToClaim(keys) && !HasTagWildcard(keys);
}

// Whether `wide` has every key of `narrow`, and asks for no other membership.
bool IncludesKeys(const RightsPlace& wide, const RightsPlace& narrow) {
  const auto set = PartsOf(wide).set;
  return (!set || set == PartsOf(narrow).set) &&
         IncludesTemplate(KeysOf(wide, narrow), KeysOf(narrow, wide));
}

bool Includes(const RightsPlace& wide, const RightsPlace& narrow) {
  return IncludesIdentity(wide.who, narrow.who) &&
         (wide.bucket == "*" || wide.bucket == narrow.bucket) &&
         !narrow.bucket.empty() && IncludesKeys(wide, narrow);
}

// A claim or a condition in `revoked` names one reason for access. A rule with
// another reason, such as the owner's beside the members', is not meant.
bool Overlaps(const RightsPlace& rule, const RightsPlace& revoked) {
  if (!ShareBucket(rule, revoked) ||
      !(IncludesIdentity(rule.who, revoked.who) ||
        IncludesIdentity(revoked.who, rule.who)))
    return false;
  if (IncludesKeys(rule, revoked) || IncludesKeys(revoked, rule)) return true;
  if (PartsOf(revoked).set) return false;
  const std::string granted = KeysOf(rule, revoked);
  const std::string taken = KeysOf(revoked, rule);
  return (IsFixed(taken) && MayShareKeys(granted, taken)) ||
         (IsFixed(granted) && MayShareKeys(taken, granted));
}

RightsMask RightsTakenBy(const RightsChange& revocation) {
  // Who revokes `all` means to leave no way to the data.
  const bool is_all = (revocation.rights & kAllRights) == kAllRights;
  return is_all ? revocation.rights | MaskOf(Right::kBackup)
                : revocation.rights;
}

bool MayChangeSetOf(const RightsRule& rule, const RightsRule& other) {
  return (rule.rights & (MaskOf(Right::kWrite) | MaskOf(Right::kDelete))) !=
             0 &&
         other.rights != 0 && IsAboutUsers(rule.place) &&
         IsAboutUsers(other.place) && ShareBucket(rule.place, other.place) &&
         CoversSetOf(rule.place.prefix, other.place.prefix);
}

std::string SetFault(const RightsRule& rule, const RightsRule& other) {
  return absl::StrCat("the rule `", ToString(rule),
                      "` lets members change the set ",
                      crdt::Word(PartsOf(other.place).set.value_or("")),
                      ", which decides access");
}

absl::Status CheckSets(const RightsRule& rule, const RightsRule& other) {
  if (!MayChangeSetOf(rule, other)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      SetFault(rule, other),
      "; use a prefix that excludes the set, such as {l:$*}item/. To let "
      "members invite and remove each other, grant a prefix that ends with the "
      "name of the set"));
}

// With {$sub: beside {u:$sub}, the user `u` owns everybody's keys.
absl::Status CheckTags(const RightsPlace& wide, const RightsPlace& narrow) {
  if (!ReachesTagsOf(wide.prefix, narrow.prefix)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "the prefix ", crdt::Word(PartsOf(wide).keys),
      " also matches tags of the prefix ", crdt::Word(PartsOf(narrow).keys),
      ", so users could reach each other's keys; begin each kind of tag with "
      "its own text, such as {l: or {u:, or give --shared if that is meant"));
}

absl::Status CheckUserGrant(const RightsChange& grant,
                            const std::vector<RightsRule>& rules) {
  if ((grant.rights & kAllRights & ~kUserRights) != 0) {
    return absl::InvalidArgumentError(
        "end users can have only the permissions read, write, delete and list");
  }
  const RightsRule added{grant.place, grant.rights};
  // A shell expands $sub within double quotes, which also leaves such a rule.
  if (!grant.is_shared && grant.place.who == "user/*" &&
      IsFixed(grant.place.prefix)) {
    return absl::InvalidArgumentError(
        "all users would share these keys; to give each their own, use a "
        "prefix such as '{u:$sub}', in single quotes, or give --shared");
  }
  DOVETAIL_RETURN_IF_ERROR(CheckSets(added, added));
  for (const RightsRule& rule : rules) {
    if (rule.rights == 0 || !IsAboutUsers(rule.place) ||
        !ShareBucket(rule.place, added.place))
      continue;
    DOVETAIL_RETURN_IF_ERROR(CheckSets(added, rule));
    DOVETAIL_RETURN_IF_ERROR(CheckSets(rule, added));
    if (grant.is_shared) continue;
    DOVETAIL_RETURN_IF_ERROR(CheckTags(added.place, rule.place));
    DOVETAIL_RETURN_IF_ERROR(CheckTags(rule.place, added.place));
  }
  return absl::OkStatus();
}

}  // namespace

std::string ToString(const RightsRule& rule) {
  std::string text = crdt::Word(rule.place.who);
  if (rule.place.bucket.empty()) {
    if (rule.rights != 0) return text + " may connect";
    text += " is denied: it may not connect";
    const auto end_ms = static_cast<int64_t>(EndOfDenial(rule.place));
    if (end_ms == 0) return text;
    return text + absl::FormatTime(" until %FT%TZ",
                                   absl::FromUnixMillis(end_ms),
                                   absl::UTCTimeZone());
  }
  absl::StrAppend(&text, " ", RightsText(rule.rights), " ",
                  crdt::Word(rule.place.bucket));
  const auto [keys, set] = PartsOf(rule.place);
  if (!keys.empty()) absl::StrAppend(&text, " ", crdt::Word(keys));
  if (set) absl::StrAppend(&text, " --if-member ", crdt::Word(*set));
  return text;
}

absl::Status CheckGrant(const RightsChange& grant,
                        const std::vector<RightsRule>& rules) {
  // A setup script can be run again, whatever was refused since it first ran.
  if (std::ranges::any_of(rules, [&](const RightsRule& rule) {
        return rule.place == grant.place && (grant.rights & ~rule.rights) == 0;
      }))
    return absl::OkStatus();
  if (HasBackup(grant.rights) &&
      (IsAboutUsers(grant.place) || grant.place.bucket != "*" ||
       !grant.place.prefix.empty())) {
    return absl::InvalidArgumentError(
        "a backup has all buckets, so `backup` can be granted only on '*', "
        "without a prefix, and not to end users");
  }
  return IsAboutUsers(grant.place) ? CheckUserGrant(grant, rules)
                                   : absl::OkStatus();
}

absl::StatusOr<std::vector<RightsRule>> PlanRevocation(
    const RightsChange& revocation, const std::vector<RightsRule>& rules) {
  const RightsPlace& place = revocation.place;
  const RightsMask taken = RightsTakenBy(revocation);
  // These are not about the keys of any bucket.
  const RightsMask of_nodes = MaskOf(Right::kInspect) | MaskOf(Right::kBackup);
  const int of_place =
      place.bucket == "*" && place.prefix.empty() ? taken : taken & ~of_nodes;
  const bool names_rule = std::ranges::any_of(
      rules,
      [&](const RightsRule& rule) { return Includes(place, rule.place); });
  std::vector<RightsRule> changed = {{place, 0}};
  for (const RightsRule& rule : rules) {
    const auto left = static_cast<RightsMask>(rule.rights & ~taken);
    if (rule.place == place) {
      changed.front().rights = left;
    } else if (revocation.is_exact || left == rule.rights) {
      continue;
    } else if (Includes(place, rule.place)) {
      changed.push_back({rule.place, left});
    } else if (!names_rule && !Overlaps(rule.place, place) &&
               rule.place.who == place.who &&
               rule.place.bucket == place.bucket) {
      return absl::FailedPreconditionError(absl::StrCat(
          "no rule has that prefix and condition, so nothing was changed; did "
          "you mean `",
          ToString(rule), "`? If not, give --exact"));
    } else if ((rule.rights & of_place) != 0 && Overlaps(rule.place, place)) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the rule `", ToString(rule),
          "` would still allow it, so nothing was changed; revoke that rule "
          "first, or give --exact to change only the rule that you have "
          "named"));
    }
  }
  return changed;
}

absl::Status CheckAdmission(const std::string& who,
                            const std::vector<RightsRule>& rules,
                            uint64_t wall_ms) {
  for (const auto& [place, rights] : rules) {
    if (!place.bucket.empty() || rights != 0 || place.who == who ||
        !IncludesIdentity(place.who, who) || HasEnded(place, wall_ms))
      continue;
    return absl::FailedPreconditionError(
        absl::StrCat(crdt::Word(place.who),
                     " is denied, so nothing was changed; admit that first"));
  }
  return absl::OkStatus();
}

std::vector<std::string> FaultsOfRules(const std::vector<RightsRule>& rules) {
  std::vector<RightsRule> by_tag;
  std::ranges::copy_if(rules, back_inserter(by_tag), IsSharingRule,
                       &RightsRule::place);
  std::vector<std::string> faults;
  for (const RightsRule& rule : by_tag) {
    const auto other = std::ranges::find_if(
        by_tag, [&](const RightsRule& it) { return MayChangeSetOf(rule, it); });
    if (other != by_tag.end()) faults.push_back(SetFault(rule, *other));
  }
  return faults;
}

}  // namespace dovetail::replica

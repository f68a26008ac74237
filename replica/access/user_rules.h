// The prefixes in the rules of end users, which refer to claims of their
// tokens.
//
//   template = { byte | "$$" | claim delimiter | "$*}" } [ "$?" set ]
//   claim    = "$" name | "${" text "}"
//
// A claim stands for any of its values, percent-encoded. The delimiter is a
// byte that no encoded value contains, so `an` cannot reach the keys of `ann`.
//
// `$*` stands for the rest of the tag that begins the key. With `$?`, the rule
// holds only for the members of the rwset whose key is that tag and `set`. The
// condition is part of the prefix, so a program that copies rules keeps it.
#ifndef DOVETAIL_REPLICA_ACCESS_USER_RULES_H_
#define DOVETAIL_REPLICA_ACCESS_USER_RULES_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace dovetail::replica {

// What the names of all end users begin with. Their encoded subject follows.
inline constexpr char kUserPrefix[] = "user/";

// Encoded values, by the name of the claim.
using Claims = std::map<std::string, std::vector<std::string>, std::less<>>;

// Percent-encodes all but the unreserved characters of RFC 3986.
std::string EncodeClaim(absl::string_view value);
// Whether it is a result of EncodeClaim, and not empty.
bool IsEncodedClaim(absl::string_view text);

struct TemplateParts {
  absl::string_view keys;
  std::optional<absl::string_view> set;
};
TemplateParts SplitCondition(absl::string_view prefix);
std::string WithCondition(absl::string_view keys, absl::string_view set);

// Errors: InvalidArgument.
absl::Status CheckPrefixTemplate(absl::string_view prefix);
bool RefersToClaim(absl::string_view prefix);
bool HasTagWildcard(absl::string_view prefix);
// Whether `key` begins with any expansion of `prefix`. Never with a condition.
bool MatchesTemplate(absl::string_view prefix, const Claims& claims,
                     absl::string_view key);
// Whether `prefix` has $*, and includes the set of the conditional rule `other`
// without naming it.
bool CoversSetOf(absl::string_view prefix, absl::string_view other);
// These take templates without a condition.
// Whether `wide` has all keys of `narrow`, for every user.
bool IncludesTemplate(absl::string_view wide, absl::string_view narrow);
// Whether `prefix` may have a key that begins with the expansion of `fixed`,
// which has no claim and no $*.
bool MayShareKeys(absl::string_view prefix, absl::string_view fixed);
// With an encoded subject in place of $sub.
std::string WithSubject(absl::string_view prefix, absl::string_view subject);
// Whether a claim or `$*` at the start of the tag of `prefix` can take the
// place of the fixed text that sets the tags of `other` apart.
bool ReachesTagsOf(absl::string_view prefix, absl::string_view other);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_ACCESS_USER_RULES_H_

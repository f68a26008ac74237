// Who may do what: rules, and what follows from them for one identity.
//
// A rule gives rights to `client/web`, or to all of a role (`client/*`), on the
// keys of a bucket (`*`: of all) that begin with a prefix. What no rule gives
// is not allowed. Nodes and admins need none. For end users (`user/*`), the
// prefix is a template (user_rules.h).
#ifndef DOVETAIL_REPLICA_ACCESS_RIGHTS_H_
#define DOVETAIL_REPLICA_ACCESS_RIGHTS_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/access/user_rules.h"

namespace dovetail::replica {

// Each is a bit. The numbers stand in files and on the wire, for ever.
enum class Right : uint8_t {
  kRead = 1,
  kWrite = 2,
  kDelete = 4,    // of whole objects: delete, clear, reset, expire, persist
  kList = 8,      // which keys there are
  kBuckets = 16,  // what buckets say for requests that leave it unsaid
  kInspect = 32,  // what nodes hold and do, without keys; with bucket `*` only
  kConnect = 64,  // everybody has it until he is denied
  kBackup = 128,  // making backups; with bucket `*` only
};
using RightsMask = uint8_t;
inline constexpr RightsMask kAllRights =
    63;  // what `all` gives, which excludes kBackup
inline constexpr RightsMask kUserRights = 15;  // that it can give to end users

constexpr bool HasBackup(RightsMask rights) {
  return (rights & static_cast<RightsMask>(Right::kBackup)) != 0;
}

// "read,write"; "all"; "none".
std::string RightsText(RightsMask rights);
// Errors: InvalidArgument.
absl::StatusOr<RightsMask> ParseRights(absl::string_view text);

inline constexpr size_t kRightsWhoBytesMax = 72;      // the longest role/name
inline constexpr size_t kRightsPrefixBytesMax = 256;  // longer: one key's own
// The name of an end user may also take the room of the bucket and the prefix.
inline constexpr size_t kUserRuleBytesMax = 584;

struct RightsPlace {
  std::string who;
  std::string bucket;  // empty: this is whether `who` may connect at all
  // Without a bucket: empty, or when the denial ends, in decimal Unix ms.
  std::string prefix;
  friend auto operator<=>(const RightsPlace&, const RightsPlace&) = default;
};
bool IsAboutUsers(const RightsPlace& place);
// Whether it is a rule for end users with $* in its prefix.
bool IsSharingRule(const RightsPlace& place);
// Errors: InvalidArgument (nobody that rules are about), ResourceExhausted.
absl::Status CheckRightsPlace(const RightsPlace& place);

struct RightsRule {
  RightsPlace place;
  RightsMask rights = 0;
  friend bool operator==(const RightsRule&, const RightsRule&) = default;
};

// Its keys and its condition. Only the prefix of a user rule can have one.
TemplateParts PartsOf(const RightsPlace& place);
// Zero unless it is a denial that ends.
uint64_t EndOfDenial(const RightsPlace& place);
inline bool HasEnded(const RightsPlace& place, uint64_t wall_ms) {
  return EndOfDenial(place) != 0 && EndOfDenial(place) <= wall_ms;
}
// Whether the condition of any rule names the rwset with that key.
bool IsNamedSet(const std::vector<RightsRule>& rules, absl::string_view bucket,
                absl::string_view key);

// These are added to one rule, or taken from all rules within its place.
struct RightsChange {
  RightsPlace place;
  RightsMask rights = 0;
  bool give = true;
  bool is_shared = false;  // a grant: users are meant to reach the same keys
  bool is_exact = false;   // a revocation: other rules are to stay as they are
  uint64_t lasts_ms = 0;   // a denial; 0: until it is lifted
  friend bool operator==(const RightsChange&, const RightsChange&) = default;
};

// What rules say of one identity.
class RightsOf {
 public:
  RightsOf() = default;
  // An end user has the claim `sub` even without `claims`.
  RightsOf(const std::vector<RightsRule>& rules, absl::string_view who,
           Claims claims = {});

  bool may_connect() const { return may_connect_; }
  // On `key` of `bucket`; or, for a listing, on all keys that begin with it.
  // Rules with a condition do not count.
  bool May(Right right, absl::string_view bucket, absl::string_view key) const {
    for (const RightsRule& rule : rules_) {
      if (Concerns(rule, right, bucket) &&
          (claims_.empty()
               ? key.substr(0, rule.place.prefix.size()) == rule.place.prefix
               : MatchesTemplate(rule.place.prefix, claims_, key))) {
        return true;
      }
    }
    return false;
  }
  // The keys of the sets in `bucket` whose members may, too.
  std::vector<std::string> SetsThatGive(Right right, absl::string_view bucket,
                                        absl::string_view key) const;
  bool has_conditions() const { return has_conditions_; }
  // At least on some of it.
  bool MayAnywhereIn(absl::string_view bucket) const;

 private:
  static bool Concerns(const RightsRule& rule, Right right,
                       absl::string_view bucket) {
    return (rule.rights & static_cast<RightsMask>(right)) != 0 &&
           (rule.place.bucket == bucket || rule.place.bucket == "*");
  }

  std::vector<RightsRule> rules_;  // that are about it
  Claims claims_;                  // empty unless it is an end user
  bool may_connect_ = true;
  bool has_conditions_ = false;
};

// Those who may not connect at all.
std::set<std::string> DeniedBy(const std::vector<RightsRule>& rules);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_ACCESS_RIGHTS_H_

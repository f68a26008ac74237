#include "net/identity_name.h"

#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "replica/access/user_rules.h"

namespace dovetail::net {
namespace {

constexpr std::array<absl::string_view, 4> kRoles = {"node", "client", "edge",
                                                     "admin"};
constexpr absl::string_view kScheme = "spiffe://";
constexpr size_t kNameBytesMax = 64;

}  // namespace

absl::string_view RoleName(Role role) {
  return role == Role::kUser ? "user" : kRoles[static_cast<size_t>(role)];
}

std::optional<Role> RoleFromName(absl::string_view name) {
  for (size_t i = 0; i < kRoles.size(); ++i) {
    if (kRoles[i] == name) return static_cast<Role>(i);
  }
  return std::nullopt;
}

absl::StatusOr<IdentityName> UserWithSubject(absl::string_view subject) {
  constexpr size_t kSubjectBytesMax = 255;  // as in OpenID Connect
  if (subject.empty() || subject.size() > kSubjectBytesMax)
    return absl::InvalidArgumentError("a subject must have 1 to 255 bytes");
  return IdentityName{"", Role::kUser, replica::EncodeClaim(subject)};
}

std::string ToString(const IdentityName& who) {
  return absl::StrCat(RoleName(who.role), "/", who.name);
}

std::string UriOf(const IdentityName& who) {
  if (who.role == Role::kUser) return ToString(who);
  return absl::StrCat(kScheme, who.cluster, "/", ToString(who));
}

absl::Status CheckIdentityName(absl::string_view name) {
  if (name.empty() || name.size() > kNameBytesMax || name == "." ||
      name == "..") {
    return absl::InvalidArgumentError(
        "a name must have 1 to 64 characters and must not be \".\" or \"..\"");
  }
  for (const char c : name) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '-' &&
        c != '_' && c != '.') {
      return absl::InvalidArgumentError(
          "a name may contain only letters, digits, '-', '_' and '.'");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<IdentityName> ParseIdentityUri(absl::string_view uri) {
  const absl::Status malformed = absl::InvalidArgumentError(
      "the identity URI must have the form spiffe://CLUSTER/ROLE/NAME");
  if (!absl::ConsumePrefix(&uri, kScheme)) return malformed;
  const std::vector<absl::string_view> parts = absl::StrSplit(uri, '/');
  if (parts.size() != 3) return malformed;
  const std::optional<Role> role = RoleFromName(parts[1]);
  if (!role || !CheckIdentityName(parts[0]).ok() ||
      !CheckIdentityName(parts[2]).ok()) {
    return malformed;
  }
  return IdentityName{std::string(parts[0]), *role, std::string(parts[2])};
}

absl::StatusOr<IdentityName> ParseIdentityOrUser(absl::string_view uri) {
  if (absl::ConsumePrefix(&uri, replica::kUserPrefix))
    return IdentityName{"", Role::kUser, std::string(uri)};
  return ParseIdentityUri(uri);
}

}  // namespace dovetail::net

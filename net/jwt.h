// The parts of a JSON Web Token (RFC 7519). Nothing here verifies one.
#ifndef DOVETAIL_NET_JWT_H_
#define DOVETAIL_NET_JWT_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "net/identity_name.h"

namespace dovetail::net {

// Room for the 200 groups that Microsoft Entra ID puts into a token.
inline constexpr size_t kJwtBytesMax = 16 << 10;

inline absl::Status CheckJwtSize(absl::string_view token) {
  if (token.size() <= kJwtBytesMax) return absl::OkStatus();
  return absl::UnauthenticatedError(absl::StrCat(
      "the token has ", token.size(), " bytes; the limit is ", kJwtBytesMax));
}

struct UnverifiedJwt {
  std::string header;  // JSON
  std::string claims;  // JSON
};

// Errors of all: Unauthenticated, which never quotes the token.
absl::StatusOr<UnverifiedJwt> SplitJwt(absl::string_view token);
// The user for whom a token with that subject is.
absl::StatusOr<IdentityName> UserOfToken(absl::string_view subject);
// The user that it claims to be for.
absl::StatusOr<IdentityName> UserIn(const UnverifiedJwt& token);
// It refuses anything else, so that no private key is sent by mistake.
absl::StatusOr<std::string> ReadJwtFile(const std::string& path);
absl::StatusOr<IdentityName> UserInJwtFile(const std::string& path);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_JWT_H_

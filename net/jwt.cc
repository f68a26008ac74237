#include "net/jwt.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "net/tls/identity.h"

namespace dovetail::net {

absl::StatusOr<UnverifiedJwt> SplitJwt(absl::string_view token) {
  if (absl::Status fits = CheckJwtSize(token); !fits.ok()) return fits;
  const bool is_base64url = std::ranges::all_of(token, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  });
  const std::vector<absl::string_view> parts = absl::StrSplit(token, '.');
  UnverifiedJwt split;
  std::string signature;
  if (is_base64url && parts.size() == 3 &&
      absl::WebSafeBase64Unescape(parts[0], &split.header) &&
      absl::WebSafeBase64Unescape(parts[1], &split.claims) &&
      absl::WebSafeBase64Unescape(parts[2], &signature))
    return split;
  return absl::UnauthenticatedError(
      token.empty() ? "the token is empty" : "the token is not a signed JWT");
}

absl::StatusOr<IdentityName> UserOfToken(absl::string_view subject) {
  auto user = UserWithSubject(subject);
  if (user.ok()) return user;
  return absl::UnauthenticatedError(
      "the token needs a subject (sub) of 1 to 255 bytes");
}

absl::StatusOr<IdentityName> UserIn(const UnverifiedJwt& token) {
  const auto claims = crdt::ParsedJson::Parse(token.claims);
  const crdt::JsonValue* const subject =
      claims.ok() ? claims->root().Find("sub") : nullptr;
  return UserOfToken(subject == nullptr ? ""
                                        : subject->AsString().value_or(""));
}

absl::StatusOr<std::string> ReadJwtFile(const std::string& path) {
  if (path.empty()) {
    return absl::UnauthenticatedError(
        "a WebSocket address needs a file with a token as the identity");
  }
  const auto bytes = ReadPublicFile(path, "the token file");
  if (!bytes.ok()) return absl::UnauthenticatedError(bytes.status().message());
  const absl::string_view token = absl::StripAsciiWhitespace(*bytes);
  const absl::Status valid = SplitJwt(token).status();
  if (valid.ok()) return std::string(token);
  return absl::UnauthenticatedError(absl::StrCat(path, ": ", valid.message()));
}

absl::StatusOr<IdentityName> UserInJwtFile(const std::string& path) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string token, ReadJwtFile(path));
  return UserIn(SplitJwt(token).value());
}

}  // namespace dovetail::net

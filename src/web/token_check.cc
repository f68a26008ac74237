#include "src/web/token_check.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "net/io/repeated_log.h"
#include "net/jwt.h"
#include "net/tls/identity.h"
#include "src/web/json_text.h"

namespace dovetail::web {
namespace {

using crdt::JsonValue;

// An issuer's clock may be ahead, and its tokens are used at once.
constexpr absl::Duration kClockLeeway = absl::Minutes(1);
constexpr size_t kClaimDepthMax = 3;
constexpr size_t kClaimNameBytesMax = 256;  // no rule can name a longer one

// The strings and integers of a value, or of an array.
std::vector<std::string> ValuesOf(const JsonValue* claim) {
  std::vector<std::string> values;
  const auto add = [&values](const JsonValue& one) {
    if (auto text = one.AsString()) {
      values.push_back(*std::move(text));
    } else if (crdt::JsonIntegerOf(one.text)) {
      values.emplace_back(one.text);
    }
  };
  if (claim == nullptr || claim->is_object()) return values;
  if (!claim->is_array()) add(*claim);
  for (const JsonValue& element : claim->children) {
    if (element.shape == JsonValue::Shape::kScalar) add(element);
  }
  return values;
}

// Nested claims get names with dots, unless an outer claim has that name.
void AddClaims(const JsonValue& object, const std::string& prefix, size_t depth,
               replica::Claims& claims) {
  for (const JsonValue& member : object.children) {
    const std::string name = absl::StrCat(prefix, member.name);
    std::vector<std::string> values = ValuesOf(&member);
    if (values.empty() || name.size() > kClaimNameBytesMax) continue;
    for (std::string& value : values) value = replica::EncodeClaim(value);
    claims.try_emplace(name, std::move(values));
  }
  for (const JsonValue& member : object.children) {
    if (member.is_object() && depth < kClaimDepthMax)
      AddClaims(member, absl::StrCat(prefix, member.name, "."), depth + 1,
                claims);
  }
}

std::optional<absl::Time> TimeOf(const JsonValue* claim) {
  double seconds = 0;
  if (claim == nullptr || !absl::SimpleAtod(claim->text, &seconds))
    return std::nullopt;
  return absl::UnixEpoch() + absl::Seconds(seconds);
}

// An issuer signs other things with the same keys, such as the notice of a
// logout (RFC 8725, section 3.11).
absl::Status CheckType(const JsonValue& header) {
  if (header.Find("typ") == nullptr) return absl::OkStatus();
  const std::string type = TextOf(header, "typ").value_or("");
  const std::string lower = absl::AsciiStrToLower(type);
  const absl::string_view subtype = absl::StripPrefix(lower, "application/");
  if (subtype == "jwt" || subtype == "at+jwt") return absl::OkStatus();
  return absl::UnauthenticatedError(
      absl::StrCat("the token's type (typ) is ", net::Shown(type),
                   "; a login needs JWT or at+jwt"));
}

absl::StatusOr<Signer> SignerIn(const net::UnverifiedJwt& token) {
  const auto header = crdt::ParsedJson::Parse(token.header);
  if (!header.ok())
    return absl::UnauthenticatedError("the token's header is not JSON");
  if (header->root().Find("crit") != nullptr)
    return absl::UnauthenticatedError(
        "the token needs extensions (crit) that are not supported");
  DOVETAIL_RETURN_IF_ERROR(CheckType(header->root()));
  Signer signer{TextOf(header->root(), "alg").value_or(""),
                TextOf(header->root(), "kid")};
  DOVETAIL_RETURN_IF_ERROR(CheckAlgorithm(signer.algorithm));
  return signer;
}

absl::Status CheckOrigin(const JsonValue& claims, const TokenPolicy& policy) {
  if (const std::string issuer = TextOf(claims, "iss").value_or("");
      !policy.HasIssuer(issuer)) {
    return absl::UnauthenticatedError(absl::StrCat(
        "the token's issuer ", net::Shown(issuer), " differs from jwt_issuer",
        policy.other_issuers.empty() ? "" : " and jwt_other_issuers"));
  }
  const std::string& claim = policy.audience_claim;
  const std::vector<std::string> audiences = ValuesOf(claims.Find(claim));
  if (std::ranges::find_first_of(audiences, policy.audiences) !=
      audiences.end())
    return absl::OkStatus();
  std::string why =
      audiences.empty()
          ? absl::StrCat("the token has no ", claim)
          : absl::StrCat("the token's ", claim == "aud" ? "audience" : claim,
                         " ", net::Shown(audiences.front()),
                         " is not in jwt_audience");
  // Keycloak gives every client the audience "account".
  for (const char* other : {"azp", "client_id"}) {
    const std::optional<std::string> client = TextOf(claims, other);
    if (claim == other || !client) continue;
    absl::StrAppend(&why, "; its ", other, " is ", net::Shown(*client),
                    ", which jwt_audience_claim can select");
    break;
  }
  return absl::UnauthenticatedError(why);
}

absl::StatusOr<absl::Time> CheckLifetime(const JsonValue& claims,
                                         absl::Time now) {
  const std::optional<absl::Time> expires = TimeOf(claims.Find("exp"));
  if (!expires)
    return absl::UnauthenticatedError("the token has no expiry time (exp)");
  if (now >= *expires) {
    return absl::UnauthenticatedError(
        absl::StrCat("the token expired at ", net::ToMinute(*expires)));
  }
  const JsonValue* const not_before = claims.Find("nbf");
  if (not_before != nullptr &&
      TimeOf(not_before).value_or(absl::InfiniteFuture()) >
          now + kClockLeeway) {
    return absl::UnauthenticatedError(
        "the token is not valid yet (nbf); compare the clocks of the node and "
        "the issuer");
  }
  return *expires;
}

}  // namespace

bool TokenPolicy::HasIssuer(const std::string& name) const {
  return name == issuer || std::ranges::count(other_issuers, name) > 0;
}

absl::StatusOr<AcceptedToken> CheckToken(absl::string_view token,
                                         const TokenPolicy& policy,
                                         const KeySet& keys, absl::Time now) {
  DOVETAIL_ASSIGN_OR_RETURN(const net::UnverifiedJwt parts,
                            net::SplitJwt(token));
  DOVETAIL_ASSIGN_OR_RETURN(const Signer signer, SignerIn(parts));
  const auto claims = crdt::ParsedJson::Parse(parts.claims);
  if (!claims.ok())
    return absl::UnauthenticatedError("the token's claims are not JSON");
  net::User user;
  DOVETAIL_RETURN_IF_ERROR(CheckOrigin(claims->root(), policy));
  DOVETAIL_ASSIGN_OR_RETURN(user.expires, CheckLifetime(claims->root(), now));
  DOVETAIL_ASSIGN_OR_RETURN(
      user.name, net::UserOfToken(TextOf(claims->root(), "sub").value_or("")));
  DOVETAIL_ASSIGN_OR_RETURN(UsedKey key, keys.Verify(token, signer));
  AddClaims(claims->root(), "", 1, user.claims);
  return AcceptedToken{std::move(user), std::move(key)};
}

}  // namespace dovetail::web

// Which tokens a node accepts, and what it takes from them.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "net/access/upload_budget.h"
#include "net/jwt.h"
#include "replica/maybe.h"
#include "src/web/token_check.h"
#include "tests/security/token_signer.h"

namespace dovetail::web {
namespace {

absl::StatusOr<net::User> CheckWith(const std::string& key_set,
                                    const std::string& token) {
  const auto accepted = CheckToken(token, {"i", {"other", "a"}},
                                   KeySet::Parse(key_set).value(), absl::Now());
  if (!accepted.ok()) return accepted.status();
  return accepted->user;
}

TokenSigner RsaSigner(size_t bits) {
  return TokenSigner(cjose_jwk_create_RSA_random(bits, nullptr, 0, nullptr));
}

TEST_CASE("Token: each algorithm works with its own kind of key alone") {
  const TokenSigner rsa = RsaSigner(2048);
  const TokenSigner p384(
      cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_384, nullptr));
  const TokenSigner p256;
  const std::pair<const TokenSigner*, const char*> ways[] = {{&rsa, "RS256"},
                                                             {&rsa, "RS512"},
                                                             {&rsa, "PS256"},
                                                             {&p256, "ES256"},
                                                             {&p384, "ES384"}};
  for (const auto& [signer, algorithm] : ways) {
    const std::string token = signer->Sign(ClaimsFor("ann"), algorithm);
    for (const TokenSigner* issuer : {&rsa, &p256, &p384})
      CHECK(CheckWith(issuer->KeySetJson(), token).ok() == (issuer == signer));
  }
}

TEST_CASE("Token: forged, foreign and outdated tokens are refused") {
  const TokenSigner issuer;
  const std::string keys = issuer.KeySetJson();
  const std::string claims = ClaimsFor("ann");
  const std::string valid = issuer.Sign(claims);
  const std::string signature = valid.substr(valid.rfind('.') + 1);
  const std::string jwk = issuer.Jwk();
  const TokenSigner hmac(cjose_jwk_create_oct_spec(
      reinterpret_cast<const uint8_t*>(jwk.data()), jwk.size(), nullptr));
  const auto with = [&](const std::string& members) {
    return issuer.Sign("{" + members + "}");
  };
  const std::string times = R"("exp":9999999999,)";
  const std::vector<std::pair<std::string, const char*>> refused = {
      {"", "empty"},
      {"a.b", "not a signed JWT"},
      {"Bearer " + valid, "not a signed JWT"},
      {valid + std::string(net::kJwtBytesMax, 'A'), "the limit"},
      {Unsigned(R"({"alg":"none"})", claims), "algorithm"},
      {Unsigned(R"({"alg":["ES256"]})", claims) + signature, "algorithm"},
      {Unsigned(R"({"alg":"ES256"})", claims), "signature"},
      {Unsigned(R"({"alg":"ES256"})", claims) + std::string(86, 'A'),
       "signature"},
      {Unsigned(R"({"alg":"ES256","typ":"JWT"})", ClaimsFor("bob")) + signature,
       "signature"},
      {hmac.Sign(claims, "HS256"), "algorithm"},
      {TokenSigner().Sign(claims), "signature"},
      {TokenSigner().Sign(claims, "ES256", "jku", "https://elsewhere.invalid"),
       "signature"},
      {issuer.Sign(claims, "ES256", "crit", "b64"), "crit"},
      {issuer.Sign("[]"), "issuer"},
      {issuer.Sign("{"), "not JSON"},
      {with(times + R"("iss":"i/","aud":"a","sub":"ann")"), "issuer"},
      {with(times + R"("iss":"i","aud":["b","aa"],"sub":"ann")"), "audience"},
      {with(times + R"("iss":"i","sub":"ann")"), "has no aud"},
      {with(times + R"("iss":"i","azp":"a","sub":"ann")"),
       "jwt_audience_claim"},
      {issuer.Sign(claims, "ES256", "typ", "logout+jwt"), "typ"},
      {issuer.Sign(claims, "ES256", "typ", "secevent+jwt"), "typ"},
      {with(times + R"("iss":"i","aud":"a")"), "subject"},
      {with(R"("iss":"i","aud":"a","sub":"ann")"), "expiry"},
      {with(R"("iss":"i","aud":"a","sub":"ann","exp":"9999999999")"), "expiry"},
      {issuer.Sign(ClaimsFor("")), "subject"},
      {issuer.Sign(ClaimsFor(std::string(256, 'a'))), "subject"},
      {issuer.Sign(ClaimsFor("ann", -absl::Seconds(1))), "expired"},
      {issuer.Sign(ClaimsFor("ann", absl::Hours(1), R"("nbf":9999999999,)")),
       "not valid yet"}};
  REQUIRE(CheckWith(keys, valid).ok());
  for (const char* type : {"JWT", "jwt", "at+jwt", "application/AT+JWT"})
    CHECK(CheckWith(keys, issuer.Sign(claims, "ES256", "typ", type)).ok());
  for (const auto& row : refused) {
    const absl::Status status = CheckWith(keys, row.first).status();
    CAPTURE(row.first);
    CHECK(absl::IsUnauthenticated(status));
    CHECK_MESSAGE(absl::StrContains(status.message(), row.second),
                  status.ToString());
  }
}

TEST_CASE("Token: malformed base64 in a signature or a key is refused") {
  const TokenSigner rsa = RsaSigner(2048);
  const TokenSigner p256;
  for (const auto& [signer, algorithm] :
       {std::pair(&rsa, "RS256"), {&rsa, "PS256"}, {&p256, "ES256"}}) {
    std::string token = signer->Sign(ClaimsFor("ann"), algorithm);
    const std::string keys = signer->KeySetJson();
    while (token.back() != '.') {
      token.pop_back();
      CHECK(absl::IsUnauthenticated(CheckWith(keys, token).status()));
    }
  }
  for (const char* bad : {"", "A", "A=AA", "AAAAA", "=", "!"}) {
    for (const char* type : {"RSA", "EC"}) {
      const std::string keys = absl::StrCat(
          R"({"keys":[{"crv":"P-256","kty":")", type, R"(","e":"AQAB","n":")",
          bad, R"(","x":")", bad, R"(","d":")", bad, "\"}]}");
      CHECK(KeySet::Parse(keys).value().size() == 0);
    }
  }
}

TEST_CASE("Token: claims are encoded, and nested ones cannot replace others") {
  const TokenSigner issuer;
  const auto user = CheckWith(
      issuer.KeySetJson(),
      issuer.Sign(ClaimsFor(
          "auth0|1", absl::Hours(1),
          R"("teams":["a}",7,null,["x"]],"a":{"b":"in","c":"c"},"a.b":"out",)")));
  REQUIRE(user.ok());
  using Values = std::vector<std::string>;
  CHECK(ToString(user->name) == "user/auth0%7C1");
  CHECK(user->claims.at("teams") == Values{"a%7D", "7"});
  CHECK(user->claims.at("a.b") == Values{"out"});
  CHECK(user->claims.at("a.c") == Values{"c"});
}

TEST_CASE("Token: a key is used only as its set describes it") {
  const TokenSigner issuer;
  const std::string token = issuer.Sign(ClaimsFor("ann"), "ES256", "kid", "1");
  const auto check = [&](const std::string& more) {
    return CheckWith(absl::StrCat("\xEF\xBB\xBF", R"({"keys":[{"kty":"OKP"},)",
                                  TokenSigner().Jwk(R"("kid":"0",)"), ",",
                                  issuer.Jwk(more), "]}"),
                     token)
        .status();
  };
  CHECK(check(R"("kid":"1","use":"sig","alg":"ES256",)").ok());
  CHECK(check(R"("key_ops":["verify"],)").ok());
  for (const char* more : {R"("kid":"2",)", R"("use":"enc",)",
                           R"("key_ops":["encrypt"],)", R"("alg":"ES384",)"})
    CHECK(absl::IsNotFound(check(more)));
}

TEST_CASE("Token: a key set without a usable key is empty, not malformed") {
  const std::string unusable[] = {
      R"({"keys":[]})", R"({"keys":[{"kty":"OKP","crv":"Ed25519","x":"AA"}]})",
      R"({"keys":[{"kty":"oct","k":"c2VjcmV0"}]})",
      RsaSigner(1024).KeySetJson()};
  for (const std::string& keys : unusable) {
    CAPTURE(keys);
    CHECK(KeySet::Parse(keys).value().size() == 0);
  }
  for (const char* malformed :
       {"", "<html>", "{}", R"({"keys":{}})", R"({"keys":[)"})
    CHECK_FALSE(KeySet::Parse(malformed).ok());
}

TEST_CASE("Token: its key stays listed while a set would accept the token") {
  const TokenSigner issuer;
  const TokenSigner other;
  const auto set_of = [](const std::string& jwks) {
    return KeySet::Parse(absl::StrCat(R"({"keys":[)", jwks, "]}")).value();
  };
  const std::string first = issuer.Jwk(R"("kid":"1",)");
  const std::string token = issuer.Sign(ClaimsFor("ann"), "ES256", "kid", "1");
  const UsedKey used = set_of(first).Verify(token, {"ES256", "1"}).value();
  const struct {
    std::string jwks;
    bool is_listed;
  } rows[] = {{first, true},
              {absl::StrCat(other.Jwk(R"("kid":"2",)"), ",", first), true},
              {issuer.Jwk(R"("kid":"1","alg":"ES256","use":"sig",)"), true},
              {issuer.Jwk(), true},
              {"", false},
              {other.Jwk(R"("kid":"1",)"), false},
              {other.Jwk(), false},
              {issuer.Jwk(R"("kid":"2",)"), false},
              {issuer.Jwk(R"("kid":"1","alg":"ES384",)"), false},
              {issuer.Jwk(R"("kid":"1","use":"enc",)"), false}};
  for (const auto& row : rows) {
    CAPTURE(row.jwks);
    const KeySet keys = set_of(row.jwks);
    CHECK(keys.Lists(used) == row.is_listed);
    CHECK(keys.Verify(token, used.signer).ok() == row.is_listed);
  }
}

TEST_CASE("Token: no certificate can name an end user") {
  CHECK_FALSE(net::ParseIdentityUri("spiffe://shop/user/ann").ok());
  CHECK_FALSE(net::ParseIdentityUri("user/ann").ok());
}

TEST_CASE("UploadBudget: it refills over a day, and leaves writes pending") {
  net::UploadBudget budget(2400);
  const auto at = [](int hour) { return absl::Hours(100 + hour); };
  CHECK(budget.Charge("ann", 2400, at(0)).ok());
  budget.Sweep(at(0));
  const absl::Status refused = budget.Charge("ann", 100, at(0));
  CHECK(absl::IsResourceExhausted(refused));
  CHECK_FALSE(replica::IsRefusedWrite(refused));
  CHECK(budget.Charge("bob", 5000, at(0)).ok());
  CHECK(budget.Charge("ann", 100, at(1)).ok());
  CHECK_FALSE(budget.Charge("ann", 100, at(1)).ok());
}

}  // namespace
}  // namespace dovetail::web

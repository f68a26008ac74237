#include "src/web/key_set.h"

#include <cjose/cjose.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "net/io/repeated_log.h"
#include "src/web/json_text.h"

namespace dovetail::web {
namespace {

constexpr size_t kRsaBitsMin = 2048;
// Larger keys make a forged token expensive to refuse.
constexpr size_t kRsaBitsMax = 8192;
// For a token without a key ID.
constexpr size_t kKeysTriedMax = 4;

// With the type or curve of the key that each needs.
constexpr std::pair<absl::string_view, absl::string_view> kAlgorithms[] = {
    {"RS256", "RSA"},     {"RS384", "RSA"},      {"RS512", "RSA"},
    {"PS256", "RSA"},     {"PS384", "RSA"},      {"PS512", "RSA"},
    {"ES256", "P-256"},   {"ES384", "P-384"},    {"ES512", "P-521"},
    {"EdDSA", "Ed25519"}, {"Ed25519", "Ed25519"}};

// Empty for any other algorithm.
absl::string_view KindOfKeyFor(absl::string_view algorithm) {
  for (const auto& [name, kind] : kAlgorithms) {
    if (name == algorithm) return kind;
  }
  return "";
}

using Jwk = std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)>;
using Jws = std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)>;

// Null if it is invalid. cjose aborts on some malformed base64, so it gets only
// the public members, encoded anew.
Jwk ImportPublicKey(const crdt::JsonValue& key) {
  std::vector<std::string> members;
  const auto add = [&members](absl::string_view name, absl::string_view text) {
    members.push_back(absl::StrCat("\"", name, "\":", crdt::QuoteJson(text)));
  };
  for (const char* name : {"kty", "crv"})
    add(name, TextOf(key, name).value_or(""));
  for (const char* name : {"n", "e", "x", "y"}) {
    const std::string text = TextOf(key, name).value_or("");
    std::string bytes;
    const bool is_base64 = absl::WebSafeBase64Unescape(text, &bytes) ||
                           absl::Base64Unescape(text, &bytes);
    if (is_base64 && !bytes.empty())
      add(name, absl::WebSafeBase64Escape(bytes));
  }
  const std::string json = absl::StrCat("{", absl::StrJoin(members, ","), "}");
  return {cjose_jwk_import(json.data(), json.size(), nullptr),
          cjose_jwk_release};
}

// Some issuers list only the operation of the private key.
bool IsForSignatures(const crdt::JsonValue& key) {
  const crdt::JsonValue* const operations = key.Find("key_ops");
  return TextOf(key, "use").value_or("sig") == "sig" &&
         (operations == nullptr || operations->children.empty() ||
          std::ranges::any_of(operations->children, [](const auto& one) {
            return one.AsString() == "verify" || one.AsString() == "sign";
          }));
}

// The same text however the issuer spells the key. Empty if it is invalid.
std::string ExportPublicKey(const Jwk& jwk) {
  const std::unique_ptr<char, cjose_dealloc_fn_t> text(
      cjose_jwk_to_json(jwk.get(), false, nullptr), cjose_get_dealloc());
  return text == nullptr ? std::string() : std::string(text.get());
}

// Empty if it is no Ed25519 key (RFC 8037), which cjose does not know.
std::string RawEd25519KeyOf(const crdt::JsonValue& key) {
  constexpr size_t kKeyBytes = 32;
  std::string bytes;
  const bool is_valid =
      TextOf(key, "kty") == "OKP" && TextOf(key, "crv") == "Ed25519" &&
      absl::WebSafeBase64Unescape(TextOf(key, "x").value_or(""), &bytes) &&
      bytes.size() == kKeyBytes;
  return is_valid ? bytes : "";
}

bool VerifyEd25519(absl::string_view token, absl::string_view raw_key) {
  const auto bytes = [](absl::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
  };
  const size_t dot = token.rfind('.');
  std::string signature;
  if (dot == absl::string_view::npos ||
      !absl::WebSafeBase64Unescape(token.substr(dot + 1), &signature))
    return false;
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, bytes(raw_key),
                                  raw_key.size()),
      EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(
      EVP_MD_CTX_new(), EVP_MD_CTX_free);
  return key != nullptr && context != nullptr &&
         EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr,
                              key.get()) == 1 &&
         EVP_DigestVerify(context.get(), bytes(signature), signature.size(),
                          bytes(token), dot) == 1;
}

bool VerifyWithCjose(absl::string_view token, const Signer& signer,
                     const Jwk& key) {
  const Jws jws(cjose_jws_import(token.data(), token.size(), nullptr),
                cjose_jws_release);
  // The library reads the header again, and must find the same algorithm.
  const char* const algorithm =
      jws == nullptr ? nullptr
                     : cjose_header_get(cjose_jws_get_protected(jws.get()),
                                        CJOSE_HDR_ALG, nullptr);
  return algorithm != nullptr && algorithm == signer.algorithm &&
         cjose_jws_verify(jws.get(), key.get(), nullptr);
}

}  // namespace

struct KeySet::Key {
  Jwk jwk;  // null for Ed25519
  std::string public_key;
  std::string kind;
  std::optional<std::string> id;
  std::optional<std::string> algorithm;

  bool Fits(const Signer& signer) const {
    return kind == KindOfKeyFor(signer.algorithm) &&
           (!algorithm || algorithm == signer.algorithm) &&
           (!id || !signer.key_id || id == signer.key_id);
  }
};

absl::Status CheckAlgorithm(absl::string_view algorithm) {
  if (!KindOfKeyFor(algorithm).empty()) return absl::OkStatus();
  return absl::UnauthenticatedError(absl::StrCat(
      "the token's algorithm ", net::Shown(algorithm),
      " is not accepted; use RSA, ECDSA or EdDSA, such as RS256 or ES256"));
}

absl::StatusOr<KeySet> KeySet::Parse(absl::string_view json) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto parsed, ParseJsonFile(json));
  const crdt::JsonValue* const keys = parsed.root().Find("keys");
  if (keys == nullptr || !keys->is_array())
    return absl::InvalidArgumentError(
        "it is not a JWK set: \"keys\" is missing");
  KeySet set;
  for (const crdt::JsonValue& key : keys->children) {
    const std::string type = TextOf(key, "kty").value_or("");
    if (!IsForSignatures(key)) continue;
    if (std::string raw = RawEd25519KeyOf(key); !raw.empty()) {
      set.keys_.push_back(
          std::make_shared<Key>(Key{{nullptr, cjose_jwk_release},
                                    std::move(raw),
                                    "Ed25519",
                                    TextOf(key, "kid"),
                                    TextOf(key, "alg")}));
    }
    if (type != "RSA" && type != "EC") continue;
    Jwk jwk = ImportPublicKey(key);
    if (jwk == nullptr) continue;
    const size_t bits = cjose_jwk_get_keysize(jwk.get(), nullptr);
    if (type == "RSA" && (bits < kRsaBitsMin || bits > kRsaBitsMax)) continue;
    std::string public_key = ExportPublicKey(jwk);
    if (public_key.empty()) continue;
    set.keys_.push_back(std::make_shared<Key>(
        Key{std::move(jwk), std::move(public_key),
            type == "RSA" ? type : TextOf(key, "crv").value_or(""),
            TextOf(key, "kid"), TextOf(key, "alg")}));
  }
  ERR_clear_error();
  return set;
}

absl::StatusOr<UsedKey> KeySet::Verify(absl::string_view token,
                                       const Signer& signer) const {
  DOVETAIL_RETURN_IF_ERROR(CheckAlgorithm(signer.algorithm));
  size_t tried = 0;
  for (const auto& key : keys_) {
    if (!key->Fits(signer) || ++tried > kKeysTriedMax) continue;
    const bool is_valid = key->jwk == nullptr
                              ? VerifyEd25519(token, key->public_key)
                              : VerifyWithCjose(token, signer, key->jwk);
    ERR_clear_error();
    if (is_valid) return UsedKey{signer, key->public_key};
  }
  if (tried > 0)
    return absl::UnauthenticatedError("the token's signature is invalid");
  return absl::NotFoundError(
      absl::StrCat("the token is signed with the ", signer.algorithm, " key ",
                   net::Shown(signer.key_id.value_or("")),
                   ", which the issuer does not list"));
}

bool KeySet::Lists(const UsedKey& used) const {
  return std::ranges::any_of(keys_, [&used](const auto& key) {
    return key->public_key == used.public_key && key->Fits(used.signer);
  });
}

}  // namespace dovetail::web

// The public keys of an issuer (RFC 7517), and the signatures that they verify.
// cjose does the cryptography, or for Ed25519 OpenSSL.
#ifndef DOVETAIL_SRC_WEB_KEY_SET_H_
#define DOVETAIL_SRC_WEB_KEY_SET_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::web {

inline constexpr size_t kKeySetBytesMax = 256 << 10;

// From the header of a token.
struct Signer {
  std::string algorithm;
  std::optional<std::string> key_id;
};

// The key that has verified a token. Its ID does not identify it, because an
// issuer may omit or reuse IDs.
struct UsedKey {
  Signer signer;
  std::string public_key;
};

// Unauthenticated unless it is an RSA, ECDSA or EdDSA signature algorithm.
absl::Status CheckAlgorithm(absl::string_view algorithm);

class KeySet {
 public:
  // Skips keys that are symmetric, weak, for encryption or of unknown types
  // (RFC 7517, section 5), so the result may be empty. Errors: InvalidArgument.
  static absl::StatusOr<KeySet> Parse(absl::string_view json);

  // Errors: NotFound if it has no such key; Unauthenticated.
  absl::StatusOr<UsedKey> Verify(absl::string_view token,
                                 const Signer& signer) const;
  // Whether it lists that key for the same use, whichever set it came from.
  bool Lists(const UsedKey& used) const;
  size_t size() const { return keys_.size(); }

 private:
  struct Key;
  std::vector<std::shared_ptr<const Key>> keys_;
};

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_KEY_SET_H_

#include "net/tls/session_owner.h"

#include <array>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

#ifdef __wasm__
#include <sha2.h>  // of libmd
#else
#include "net/tls/openssl.h"
#endif

namespace dovetail::net {

crdt::ActorId SessionOf(const IdentityName& owner, absl::string_view secret) {
  // No URI has a space.
  const std::string text =
      absl::StrCat("dovetail session ", UriOf(owner), " ", secret);
  std::array<unsigned char, 32> digest{};
#ifdef __wasm__
  SHA2_CTX context;
  SHA256Init(&context);
  SHA256Update(&context, reinterpret_cast<const uint8_t*>(text.data()),
               text.size());
  SHA256Final(digest.data(), &context);
#else
  size_t size = digest.size();
  DOVETAIL_CHECK(EVP_Q_digest(nullptr, "SHA256", nullptr, text.data(),
                              text.size(), digest.data(), &size) == 1);
#endif
  uint64_t bits = 0;
  for (size_t i = 0; i < sizeof bits; ++i) bits = bits << 8 | digest[i];
  return crdt::MakeActorId(crdt::ActorKind::kSession, bits);
}

}  // namespace dovetail::net

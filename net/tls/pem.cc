#include "net/tls/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::net {
namespace {

// OpenSSL would ask for a password on the terminal.
int NoPassword(char*, int, int, void*) { return -1; }

OpenSslPtr<BIO> Reader(absl::string_view pem) {
  return OpenSslPtr<BIO>(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

}  // namespace

OpenSslPtr<EVP_PKEY> KeyIn(absl::string_view pem) {
  const OpenSslPtr<BIO> in = Reader(pem);
  OpenSslPtr<EVP_PKEY> key(
      PEM_read_bio_PrivateKey(in.get(), nullptr, NoPassword, nullptr));
  ERR_clear_error();
  return key;
}

absl::StatusOr<std::vector<OpenSslPtr<X509>>> CertificatesIn(
    absl::string_view pem) {
  std::vector<OpenSslPtr<X509>> found;
  const OpenSslPtr<BIO> in = Reader(pem);
  while (true) {
    ERR_clear_error();
    OpenSslPtr<X509> next(
        PEM_read_bio_X509(in.get(), nullptr, NoPassword, nullptr));
    if (next == nullptr) break;
    found.push_back(std::move(next));
  }
  const int reason = ERR_GET_REASON(ERR_peek_last_error());
  ERR_clear_error();
  if (reason == PEM_R_NO_START_LINE) return found;
  return absl::InvalidArgumentError(
      absl::StrCat("certificate number ", found.size() + 1, " is malformed"));
}

}  // namespace dovetail::net

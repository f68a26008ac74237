#include "net/tls/tls_context.h"

#include <openssl/err.h>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::net {
namespace {

// A curve that the other end has to be asked again for, or a large one, makes a
// handshake several times as dear.
constexpr char kGroups[] = "X25519:P-256";
constexpr char kSignatures[] = "ECDSA+SHA256:ed25519";
constexpr char kSuites[] =
    "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:"
    "TLS_AES_128_GCM_SHA256";

absl::Status Failed(absl::string_view what) {
  return absl::InvalidArgumentError(OpenSslError(what));
}

// What openssl.cnf may have set is set anew or cleared.
bool SetProtocol(SSL_CTX* context) {
  SSL_CTX_clear_options(context, SSL_CTX_get_options(context));
  // Each connection proves anew who is there; tickets would outlive a denial.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
                                   SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_security_level(context, 2);
  return SSL_CTX_set_num_tickets(context, 0) == 1 &&
         SSL_CTX_set_max_early_data(context, 0) == 1 &&
         SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
         SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) == 1 &&
         SSL_CTX_set_ciphersuites(context, kSuites) == 1 &&
         SSL_CTX_set1_groups_list(context, kGroups) == 1 &&
         SSL_CTX_set1_sigalgs_list(context, kSignatures) == 1 &&
         SSL_CTX_set1_client_sigalgs_list(context, kSignatures) == 1;
}

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Make(
    Identity identity) {
  ERR_clear_error();
  OpenSslPtr<SSL_CTX> context(SSL_CTX_new(TLS_method()));
  if (context == nullptr || !SetProtocol(context.get())) {
    return Failed("OpenSSL cannot be set up for TLS 1.3");
  }
  if (SSL_CTX_use_certificate(context.get(), identity.certificate.get()) != 1 ||
      SSL_CTX_use_PrivateKey(context.get(), identity.key.get()) != 1) {
    return Failed("the key or the certificate cannot be used");
  }
  for (const auto& link : identity.links) {
    if (SSL_CTX_add1_chain_cert(context.get(), link.get()) != 1) {
      return Failed("cannot load an intermediate CA certificate");
    }
  }
  OpenSslPtr<X509_STORE> trusted(X509_STORE_new());
  for (const auto& authority : identity.authorities) {
    if (X509_STORE_add_cert(trusted.get(), authority.get()) != 1) {
      return Failed("cannot load a CA certificate");
    }
  }
  SSL_CTX_set_cert_store(context.get(), trusted.release());
  return std::shared_ptr<const TlsContext>(
      new TlsContext(std::move(identity.name),
                     EndOf(identity.certificate.get()), std::move(context)));
}

bool TlsContext::Trusts(X509* certificate, STACK_OF(X509) * chain) const {
  const OpenSslPtr<X509_STORE_CTX> check(X509_STORE_CTX_new());
  const bool trusted =
      check != nullptr &&
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(get()),
                          certificate, chain) == 1 &&
      X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  return trusted;
}

absl::StatusOr<std::shared_ptr<Trust>> Trust::Open(std::string file) {
  DOVETAIL_ASSIGN_OR_RETURN(Identity identity, ReadIdentity(file));
  DOVETAIL_ASSIGN_OR_RETURN(std::shared_ptr<const TlsContext> context,
                            TlsContext::Make(std::move(identity)));
  return std::shared_ptr<Trust>(new Trust(std::move(file), std::move(context)));
}

absl::Status Trust::Reload() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::shared_ptr<Trust> fresh, Open(file_));
  const IdentityName& name = fresh->context()->name();
  if (name != context_->name()) {
    return absl::InvalidArgumentError(absl::StrCat(
        file_, " now contains the identity ", UriOf(name), ", not ",
        UriOf(context_->name()), "; changing the identity requires a restart"));
  }
  context_ = fresh->context();
  return absl::OkStatus();
}

}  // namespace dovetail::net

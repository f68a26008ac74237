#include "net/tls/tls_context.h"

#include <openssl/err.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "net/tls/pem.h"

namespace dovetail::net {
namespace {

// A curve that the other end has to be asked again for, or a large one, makes a
// handshake several times as dear.
constexpr char kGroups[] = "X25519:P-256";
// Not Ed448, which many clients do not offer.
constexpr char kSignatures[] =
    "ECDSA+SHA256:ed25519:ECDSA+SHA384:ECDSA+SHA512:"
    "rsa_pss_rsae_sha256:rsa_pss_rsae_sha384:rsa_pss_rsae_sha512:"
    "rsa_pss_pss_sha256:rsa_pss_pss_sha384:rsa_pss_pss_sha512:"
    "RSA+SHA256:RSA+SHA384:RSA+SHA512";  // these only sign certificates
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

// Runs a handshake with itself in memory, so that OpenSSL applies all its rules
// on key types, key sizes and key usage. Only nodes are verified as servers.
absl::Status CheckHandshake(const TlsContext& context) {
  constexpr int kRoundTrips = 2;
  const OpenSslPtr<SSL> client(SSL_new(context.get()));
  const OpenSslPtr<SSL> server(SSL_new(context.get()));
  BIO* near = nullptr;
  BIO* far = nullptr;
  if (client == nullptr || server == nullptr ||
      BIO_new_bio_pair(&near, kIdentityBytesMax, &far, kIdentityBytesMax) !=
          1) {
    return Failed("cannot start a test handshake");
  }
  SSL_set_bio(client.get(), near, near);
  SSL_set_bio(server.get(), far, far);
  SSL_set_connect_state(client.get());
  SSL_set_accept_state(server.get());
  SSL_set_verify(server.get(),
                 SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  for (int step = 0; step < 2 * kRoundTrips; ++step) {
    SSL* const side = step % 2 == 0 ? client.get() : server.get();
    const int error = SSL_get_error(side, SSL_do_handshake(side));
    const long verified = SSL_get_verify_result(side);
    if (verified != X509_V_OK &&
        (side == server.get() || context.name().role == Role::kNode)) {
      ERR_clear_error();
      return absl::InvalidArgumentError(
          X509_verify_cert_error_string(verified));
    }
    if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ) break;
  }
  return SSL_is_init_finished(server.get()) == 1
             ? absl::OkStatus()
             : Failed("a test handshake failed");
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
  X509_STORE_set_flags(trusted.get(), X509_V_FLAG_PARTIAL_CHAIN);
  for (const auto& authority : identity.authorities) {
    if (X509_STORE_add_cert(trusted.get(), authority.get()) != 1) {
      return Failed("cannot load a CA certificate");
    }
  }
  SSL_CTX_set_cert_store(context.get(), trusted.release());
  return std::shared_ptr<const TlsContext>(new TlsContext(
      std::move(identity.name), identity.ends, std::move(context)));
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::ForWebServer(
    absl::string_view pem) {
  DOVETAIL_ASSIGN_OR_RETURN(auto chain, CertificatesIn(pem));
  Identity identity;
  identity.key = KeyIn(pem);
  if (identity.key == nullptr || chain.empty()) {
    return absl::InvalidArgumentError(
        "it needs a certificate, and a private key without a password");
  }
  if (X509_check_private_key(chain.front().get(), identity.key.get()) != 1)
    return Failed("the first certificate does not match the private key");
  identity.ends = EndOf(chain.front().get());
  identity.certificate = std::move(chain.front());
  chain.erase(chain.begin());
  identity.links = std::move(chain);
  return Make(std::move(identity));
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::ForWebClient() {
  ERR_clear_error();
  OpenSslPtr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  // Many proxies and issuers have only TLS 1.2. Each handshake makes a key for
  // the first group, which must not be a slow one from openssl.cnf.
  if (context == nullptr ||
      SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) != 1 ||
      SSL_CTX_set1_groups_list(context.get(), "X25519:P-256:P-384") != 1 ||
      SSL_CTX_set_default_verify_paths(context.get()) != 1) {
    return Failed("OpenSSL cannot be set up");
  }
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  return std::shared_ptr<const TlsContext>(
      new TlsContext({}, absl::InfiniteFuture(), std::move(context)));
}

absl::Duration TlsContext::lifetime() const {
  const X509* const certificate = SSL_CTX_get0_certificate(get());
  return EndOf(certificate) - BeginOf(certificate);
}

bool TlsContext::IsFromBuiltInCa() const {
  char issuer[sizeof kBuiltInAuthority] = {};  // a longer name is truncated
  X509_NAME_get_text_by_NID(
      X509_get_issuer_name(SSL_CTX_get0_certificate(get())), NID_commonName,
      issuer, sizeof issuer);
  return absl::string_view(issuer) == kBuiltInAuthority;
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
  auto context = TlsContext::Make(std::move(identity));
  const absl::Status usable =
      context.ok() ? CheckHandshake(**context) : context.status();
  if (!usable.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(file, " cannot be used for TLS 1.3: ", usable.message(),
                     ". Keys must be RSA (2048 bits or more), P-256, P-384, "
                     "P-521 or Ed25519, and the certificate must allow "
                     "clientAuth and, for a node, serverAuth"));
  }
  return std::shared_ptr<Trust>(
      new Trust(std::move(file), *std::move(context)));
}

absl::StatusOr<std::shared_ptr<Trust>> Trust::OpenForWeb(std::string file) {
  std::string pem;
  for (const std::string& path : IdentityFiles(file)) {
    constexpr char kWhat[] = "the certificate file";
    auto part = ReadPublicFile(path, kWhat);
    if (part.ok() && absl::StrContains(*part, "PRIVATE KEY"))
      part = ReadSecretFile(path, kWhat, "a private key");
    DOVETAIL_RETURN_IF_ERROR(part.status());
    absl::StrAppend(&pem, *part, "\n");
  }
  auto context = TlsContext::ForWebServer(pem);
  if (!context.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot use ", file, ": ", context.status().message()));
  }
  return std::shared_ptr<Trust>(
      new Trust(std::move(file), *std::move(context)));
}

absl::Status Trust::Reload() {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::shared_ptr<Trust> fresh,
      context_->is_for_web() ? OpenForWeb(file_) : Open(file_));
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

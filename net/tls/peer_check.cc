#include "net/tls/peer_check.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace dovetail::net {
namespace {

// Each reaches the other end as another alert (ssl_x509err2alert of OpenSSL),
// which ExplainTls turns into words there.
constexpr int kStrangerToCluster = X509_V_ERR_CERT_REJECTED;
constexpr int kWrongRole = X509_V_ERR_INVALID_PURPOSE;

// The certificate that is refused may name whom it likes: that is text of
// strangers, but of a few letters only.
std::string WhoIn(const X509* certificate) {
  if (X509_check_ca(const_cast<X509*>(certificate)) != 0) return "a CA";
  const auto name = NameIn(certificate);
  return name.ok() ? ToString(*name) : std::string("an unidentified peer");
}

}  // namespace

bool PeerCheck::OnCertificate(bool valid, X509_STORE_CTX* chain) {
  const X509* const certificate = X509_STORE_CTX_get_current_cert(chain);
  const int error = X509_STORE_CTX_get_error(chain);
  if (!valid) {
    if (error == X509_V_ERR_CERT_HAS_EXPIRED && certificate != nullptr) {
      refusal_ = absl::StrCat("the certificate of ", WhoIn(certificate),
                              " expired on ", ToMinute(EndOf(certificate)));
    } else if (error == X509_V_ERR_CERT_NOT_YET_VALID &&
               certificate != nullptr) {
      // By itself it would look like a name that does not fit.
      X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_HAS_EXPIRED);
      refusal_ =
          absl::StrCat("the certificate of ", WhoIn(certificate),
                       " is not valid before ", ToMinute(BeginOf(certificate)),
                       "; compare the clocks of the two machines");
    } else {
      // One reason for all of these: two authorities may have the same name.
      X509_STORE_CTX_set_error(chain, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT);
      refusal_ =
          absl::StrCat("the remote certificate is not signed by a trusted CA: ",
                       X509_verify_cert_error_string(error));
    }
    return false;
  }
  ends_ = std::min(ends_, EndOf(certificate));
  if (X509_STORE_CTX_get_error_depth(chain) > 0) return true;  // an authority
  const int judged = Judge(certificate);
  if (judged != X509_V_OK) X509_STORE_CTX_set_error(chain, judged);
  return judged == X509_V_OK;
}

int PeerCheck::Judge(const X509* certificate) {
  auto name = NameIn(certificate);
  if (!name.ok()) {
    refusal_ = absl::StrCat("the remote certificate is not a valid identity: ",
                            name.status().message());
    return kStrangerToCluster;
  }
  if (name->cluster != cluster_) {
    refusal_ = absl::StrCat(ToString(*name), " belongs to cluster ",
                            name->cluster, ", not ", cluster_);
    return kStrangerToCluster;
  }
  const std::vector<Role>& roles = expected_.roles;
  if (!roles.empty() &&
      std::find(roles.begin(), roles.end(), name->role) == roles.end()) {
    refusal_ = absl::StrCat(ToString(*name), " does not have the role ",
                            RoleName(roles[0]));
    return kWrongRole;
  }
  if (expected_.name && name->name != *expected_.name) {
    refusal_ = absl::StrCat("the remote identity is ", ToString(*name),
                            ", expected ", *expected_.name);
    return kStrangerToCluster;
  }
  if (expected_.denied && IsDenied(*expected_.denied, *name)) {
    refusal_ = absl::StrCat(ToString(*name), " was denied by an admin");
    return X509_V_ERR_CERT_REVOKED;
  }
  who_ = *std::move(name);
  return X509_V_OK;
}

bool IsDenied(const Denied& denied, const IdentityName& who) {
  return denied.contains(ToString(who)) ||
         denied.contains(absl::StrCat(RoleName(who.role), "/*"));
}

std::string ExplainTls(int reason) {
  switch (reason) {
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "the server requires a client certificate: set an identity file";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return "the remote end rejected this certificate: expired or not yet "
             "valid by the remote clock";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "the remote end rejected this certificate: issued by an untrusted "
             "CA";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
      return "the remote end rejected this certificate: wrong name or cluster";
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return "the remote end rejected this certificate: wrong role for this "
             "port (peer_listen is for nodes, listen for clients)";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      return "the remote end rejected this certificate: denied by an admin";
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_WRONG_VERSION_NUMBER:
      return "the remote end does not support TLS 1.3";
    default:
      break;
  }
  const char* const text =
      ERR_reason_error_string(ERR_PACK(ERR_LIB_SSL, 0, reason));
  return text == nullptr ? absl::StrCat("TLS failed (", reason, ")")
                         : absl::StrCat("TLS failed: ", text);
}

}  // namespace dovetail::net

#include "net/tls/identity.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "net/byte_order_mark.h"
#include "net/tls/pem.h"

namespace dovetail::net {
namespace {

constexpr char kNotYetValid[] = "dovetail/not-yet-valid";

struct NamesFree {
  void operator()(GENERAL_NAMES* names) const { GENERAL_NAMES_free(names); }
};

// The subject alternative names of one type, which is stored as a string.
std::vector<std::string> AlternativeNames(const X509* certificate, int type) {
  const std::unique_ptr<GENERAL_NAMES, NamesFree> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(
          certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> found;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != type) continue;
    const auto* const text =
        static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, nullptr));
    found.emplace_back(
        reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
        static_cast<size_t>(ASN1_STRING_length(text)));
  }
  return found;
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return absl::InfinitePast();
  return absl::FromTimeT(::timegm(&parts));
}

absl::Status ChainError(X509_STORE_CTX* check) {
  const int error = X509_STORE_CTX_get_error(check);
  const X509* const culprit = X509_STORE_CTX_get_current_cert(check);
  const bool leaf = X509_STORE_CTX_get_error_depth(check) == 0;
  const char* const which = leaf ? "its certificate" : "its CA certificate";
  if (error == X509_V_ERR_CERT_HAS_EXPIRED) {
    return absl::InvalidArgumentError(
        absl::StrCat(which, " expired on ", ToMinute(EndOf(culprit)),
                     leaf ? "; renew it with `dovetail ca renew`"
                          : "; replace it with `dovetail ca rotate`"));
  }
  if (error == X509_V_ERR_CERT_NOT_YET_VALID) {
    absl::Status early = absl::InvalidArgumentError(
        absl::StrCat(which, " is not valid before ", ToMinute(BeginOf(culprit)),
                     "; check this machine's clock"));
    early.SetPayload(kNotYetValid, absl::Cord());
    return early;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("its certificate cannot be verified by any CA in the file: ",
                   X509_verify_cert_error_string(error)));
}

// Whether an authority of the file has signed the certificate, and it is valid
// today: with any other, each connection would fail for a reason that only the
// other end knows. Returns when the chain expires.
absl::StatusOr<absl::Time> CheckChain(const Identity& identity) {
  const OpenSslPtr<X509_STORE> trusted(X509_STORE_new());
  X509_STORE_set_flags(trusted.get(), X509_V_FLAG_PARTIAL_CHAIN);
  for (const auto& authority : identity.authorities) {
    X509_STORE_add_cert(trusted.get(), authority.get());
  }
  const OpenSslPtr<STACK_OF(X509)> links(sk_X509_new_null());
  for (const auto& link : identity.links) {
    sk_X509_push(links.get(), link.get());
  }
  const OpenSslPtr<X509_STORE_CTX> check(X509_STORE_CTX_new());
  X509_STORE_CTX_init(check.get(), trusted.get(), identity.certificate.get(),
                      links.get());
  if (X509_verify_cert(check.get()) != 1) return ChainError(check.get());
  const auto* const chain = X509_STORE_CTX_get0_chain(check.get());
  absl::Time ends = absl::InfiniteFuture();
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    ends = std::min(ends, EndOf(sk_X509_value(chain, i)));
  }
  return ends;
}

// Who may read it besides its owner.
absl::Status CheckMode(const std::string& path, const struct stat& file,
                       absl::string_view holds) {
  const mode_t others = file.st_mode & 0077;
  const bool of_root = file.st_uid == 0 && (others & ~0040u) == 0;
  if (others == 0 || of_root) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrFormat("%s contains %s but is accessible to other users (mode "
                      "%04o): run `chmod 600 %s`",
                      path, holds, file.st_mode & 07777, path));
}

// Reads identities, certificates, tokens and passwords as editors save them.
absl::StatusOr<std::string> ReadTextFile(const std::string& path,
                                         absl::string_view what,
                                         struct stat& file) {
  const auto failed = [&](absl::string_view why) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot read ", what, " ", path, ": ", why));
  };
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return failed(std::strerror(errno));
  std::string bytes(kIdentityBytesMax + 1, '\0');
  size_t size = 0;
  ssize_t got = ::fstat(fd, &file) == 0 ? 1 : -1;
  const bool regular = S_ISREG(file.st_mode);
  while (regular && got > 0 && size < bytes.size()) {
    got = ::read(fd, bytes.data() + size, bytes.size() - size);
    if (got > 0) size += static_cast<size_t>(got);
  }
  const int error = errno;
  ::close(fd);
  if (got < 0) return failed(std::strerror(error));
  if (!regular) return failed("not a regular file");
  if (size > kIdentityBytesMax) {
    return failed(absl::StrCat("it is larger than ", kIdentityBytesMax,
                               " bytes (kIdentityBytesMax)"));
  }
  // Erasing before resizing leaves no part of a secret behind the end.
  if (absl::StartsWith(bytes, kByteOrderMark)) {
    bytes.erase(0, kByteOrderMark.size());
    size -= kByteOrderMark.size();
  }
  bytes.resize(size);
  return bytes;
}

}  // namespace

std::string ToMinute(absl::Time time) {
  return absl::FormatTime("%Y-%m-%d %H:%M UTC", time, absl::UTCTimeZone());
}

absl::StatusOr<IdentityName> NameIn(const X509* certificate) {
  // A field of it is filled in on demand.
  auto* const mutable_certificate = const_cast<X509*>(certificate);
  if (X509_check_ca(mutable_certificate) != 0) {
    return absl::InvalidArgumentError("the certificate is a CA certificate");
  }
  const std::vector<std::string> uris = AlternativeNames(certificate, GEN_URI);
  if (uris.size() != 1) {
    return absl::InvalidArgumentError(
        "the certificate must have exactly one URI among its subject "
        "alternative names, spiffe://CLUSTER/ROLE/NAME; a host name is not an "
        "identity");
  }
  return ParseIdentityUri(uris.front());
}

std::vector<std::string> HostsIn(const X509* certificate) {
  std::vector<std::string> hosts = AlternativeNames(certificate, GEN_DNS);
  for (const std::string& bytes : AlternativeNames(certificate, GEN_IPADD)) {
    const bool v4 = bytes.size() == sizeof(in_addr);
    if (!v4 && bytes.size() != sizeof(in6_addr)) continue;
    std::array<char, INET6_ADDRSTRLEN> text{};
    hosts.emplace_back(::inet_ntop(v4 ? AF_INET : AF_INET6, bytes.data(),
                                   text.data(), text.size()));
  }
  return hosts;
}

absl::Time BeginOf(const X509* certificate) {
  return TimeOf(X509_get0_notBefore(certificate));
}

absl::Time EndOf(const X509* certificate) {
  return TimeOf(X509_get0_notAfter(certificate));
}

absl::StatusOr<Identity> ParseIdentity(absl::string_view pem, size_t roots) {
  Identity identity;
  identity.key = KeyIn(pem);
  if (identity.key == nullptr) {
    return absl::InvalidArgumentError(
        "the private key is missing or password-protected");
  }
  DOVETAIL_ASSIGN_OR_RETURN(std::vector<OpenSslPtr<X509>> certificates,
                            CertificatesIn(pem));
  if (certificates.size() < 2) {
    return absl::InvalidArgumentError(
        "it must contain a certificate followed by a CA certificate");
  }
  identity.certificate = std::move(certificates.front());
  for (size_t i = 1; i < certificates.size(); ++i) {
    if (X509_check_ca(certificates[i].get()) != 1) {
      return absl::InvalidArgumentError(
          "all certificates after the first must be CA certificates");
    }
    const bool signs_itself =
        (X509_get_extension_flags(certificates[i].get()) & EXFLAG_SS) != 0;
    const bool trusted =
        roots == 0 ? signs_itself : i + roots >= certificates.size();
    (trusted ? identity.authorities : identity.links)
        .push_back(std::move(certificates[i]));
  }
  if (identity.authorities.empty()) {
    // It is still sent: the peer may trust only the root above it.
    X509_up_ref(identity.links.back().get());
    identity.authorities.emplace_back(identity.links.back().get());
  }
  if (X509_check_private_key(identity.certificate.get(), identity.key.get()) !=
      1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(
        "the first certificate does not match the private key");
  }
  DOVETAIL_ASSIGN_OR_RETURN(identity.name, NameIn(identity.certificate.get()));
  DOVETAIL_ASSIGN_OR_RETURN(identity.ends, CheckChain(identity));
  return identity;
}

absl::StatusOr<std::string> ReadSecretFile(const std::string& path,
                                           absl::string_view what,
                                           absl::string_view holds) {
  struct stat file{};
  DOVETAIL_ASSIGN_OR_RETURN(std::string bytes, ReadTextFile(path, what, file));
  DOVETAIL_RETURN_IF_ERROR(CheckMode(path, file, holds));
  return bytes;
}

absl::StatusOr<std::string> ReadPublicFile(const std::string& path,
                                           absl::string_view what) {
  struct stat file{};
  return ReadTextFile(path, what, file);
}

std::vector<std::string> IdentityFiles(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return {path};
  return absl::StrSplit(path, ',');
}

absl::StatusOr<Identity> ReadIdentity(const std::string& path) {
  std::string pem;
  pem.reserve(kIdentityBytesMax);  // growing would leave copies of the key
  const absl::Cleanup wipe = [&] { OPENSSL_cleanse(pem.data(), pem.size()); };
  constexpr size_t kFilesBeforeRoots = 2;
  size_t files = 0;
  size_t roots = 0;
  for (const std::string& name : IdentityFiles(path)) {
    struct stat file{};
    DOVETAIL_ASSIGN_OR_RETURN(std::string part,
                              ReadTextFile(name, "the identity file", file));
    const bool secret = absl::StrContains(part, "PRIVATE KEY");
    absl::StrAppend(&pem, part, "\n");
    if (++files > kFilesBeforeRoots) {
      const auto trusted = CertificatesIn(part);
      if (!trusted.ok() || trusted->empty()) {
        return absl::InvalidArgumentError(
            absl::StrCat(name,
                         " does not contain CA certificates in PEM format; the "
                         "order is KEY,CHAIN,ROOTS"));
      }
      roots += trusted->size();
    }
    OPENSSL_cleanse(part.data(), part.size());
    if (secret)
      DOVETAIL_RETURN_IF_ERROR(CheckMode(name, file, "a private key"));
  }
  auto identity = ParseIdentity(pem, roots);
  if (identity.ok()) return identity;
  absl::Status invalid = absl::InvalidArgumentError(absl::StrCat(
      path, " is not a valid identity file: ", identity.status().message()));
  if (IsNotYetValid(identity.status())) {
    invalid.SetPayload(kNotYetValid, absl::Cord());
  }
  return invalid;
}

bool IsNotYetValid(const absl::Status& error) {
  return error.GetPayload(kNotYetValid).has_value();
}

}  // namespace dovetail::net

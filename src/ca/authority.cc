#include "src/ca/authority.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "net/tls/pem.h"
#include "src/files/files.h"

namespace dovetail::ca {
namespace {

using net::IdentityName;
using net::OpenSslPtr;
using net::Role;

// Clocks of machines that meet for the first time differ.
constexpr absl::Duration kClocksDiffer = absl::Hours(1);
constexpr size_t kSerialBytes = 16;
// Of whom every cluster has one: admin.pem.
constexpr char kAdmin[] = "admin";

absl::Status Failed(absl::string_view what) {
  return absl::FailedPreconditionError(
      net::OpenSslError(absl::StrCat("OpenSSL cannot ", what)));
}

uint32_t DrawBits() {
  uint32_t bits = 0;
  RAND_bytes(reinterpret_cast<unsigned char*>(&bits), sizeof(bits));
  return bits;
}

// Two authorities of one cluster must not look like one.
std::string DrawName() {
  return absl::StrFormat("%s %08x", net::kBuiltInAuthority, DrawBits());
}

struct Extension {
  int kind;
  std::string value;  // as in openssl.cnf; our names have no letter that counts
};

bool SetNames(X509* certificate, const std::string& cluster,
              const std::string& name) {
  X509_NAME* const subject = X509_get_subject_name(certificate);
  for (const auto& [field, text] :
       {std::pair("O", &cluster), std::pair("CN", &name)}) {
    if (X509_NAME_add_entry_by_txt(
            subject, field, MBSTRING_UTF8,
            reinterpret_cast<const unsigned char*>(text->data()),
            static_cast<int>(text->size()), -1, 0) != 1) {
      return false;
    }
  }
  return true;
}

std::string TextIn(const X509* certificate, int field) {
  std::array<char, 65> text{};
  const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate),
                                             field, text.data(), text.size());
  return size <= 0 ? std::string() : std::string(text.data());
}

bool SetSerial(X509* certificate) {
  std::array<unsigned char, kSerialBytes> bytes;
  if (RAND_bytes(bytes.data(), kSerialBytes) != 1) return false;
  bytes[0] &= 0x7f;  // a positive number
  bytes[0] |= 0x40;  // of one length
  BIGNUM* const number = BN_bin2bn(bytes.data(), kSerialBytes, nullptr);
  const bool set =
      number != nullptr &&
      BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != nullptr;
  BN_free(number);
  return set;
}

// A certificate for `key`, signed by `issuer` with `issuer_key`; null `issuer`:
// by itself.
absl::StatusOr<OpenSslPtr<X509>> Sign(
    EVP_PKEY* key, X509* issuer, EVP_PKEY* issuer_key,
    const std::string& cluster, const std::string& name, absl::Time begins,
    absl::Time ends, const std::vector<Extension>& extensions) {
  OpenSslPtr<X509> made(X509_new());
  X509* const certificate = made.get();
  if (certificate == nullptr || X509_set_version(certificate, 2) != 1 ||
      !SetSerial(certificate) || !SetNames(certificate, cluster, name) ||
      ASN1_TIME_set(X509_getm_notBefore(certificate), absl::ToTimeT(begins)) ==
          nullptr ||
      ASN1_TIME_set(X509_getm_notAfter(certificate), absl::ToTimeT(ends)) ==
          nullptr ||
      X509_set_pubkey(certificate, key) != 1) {
    return Failed("create a certificate");
  }
  if (issuer == nullptr) issuer = certificate;
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const Extension& extension : extensions) {
    X509_EXTENSION* const one = X509V3_EXT_conf_nid(
        nullptr, &context, extension.kind, extension.value.c_str());
    const bool added =
        one != nullptr && X509_add_ext(certificate, one, -1) == 1;
    X509_EXTENSION_free(one);
    if (!added) return Failed("add a certificate extension");
  }
  if (X509_sign(certificate, issuer_key, EVP_sha256()) == 0) {
    return Failed("sign a certificate");
  }
  return made;
}

// `key` and `first`, unless they are null, then `certificates`.
absl::StatusOr<std::string> PemOf(
    EVP_PKEY* key, const X509* first,
    const std::vector<OpenSslPtr<X509>>& certificates) {
  const OpenSslPtr<BIO> out(BIO_new(BIO_s_mem()));
  bool written = out != nullptr &&
                 (key == nullptr ||
                  PEM_write_bio_PrivateKey(out.get(), key, nullptr, nullptr, 0,
                                           nullptr, nullptr) == 1);
  if (first != nullptr) {
    written = written && PEM_write_bio_X509(out.get(), first) == 1;
  }
  for (const auto& certificate : certificates) {
    written = written && PEM_write_bio_X509(out.get(), certificate.get()) == 1;
  }
  if (!written) return Failed("write a key");
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

// Nodes are met most often, so they have the short names.
std::string FileOf(const IdentityName& who) {
  const bool is_admin = who.role == Role::kAdmin && who.name == kAdmin;
  if (is_admin || (who.role == Role::kNode && who.name != kAdmin)) {
    return absl::StrCat(who.name, ".pem");
  }
  return absl::StrCat(net::RoleName(who.role), "-", who.name, ".pem");
}

struct Root {
  OpenSslPtr<EVP_PKEY> key;
  OpenSslPtr<X509> certificate;
};

// Of an authority for one more key below it: its own next one.
absl::StatusOr<Root> MakeRoot(const std::string& cluster) {
  Root root;
  root.key.reset(EVP_EC_gen("P-256"));
  if (root.key == nullptr) return Failed("generate a key");
  const absl::Time now = absl::Now();
  DOVETAIL_ASSIGN_OR_RETURN(
      root.certificate,
      Sign(root.key.get(), nullptr, root.key.get(), cluster, DrawName(),
           now - kClocksDiffer, now + kAuthorityLives,
           {{NID_basic_constraints, "critical,CA:TRUE,pathlen:1"},
            {NID_key_usage, "critical,keyCertSign"},
            {NID_subject_key_identifier, "hash"}}));
  return root;
}

bool IsDnsLabel(absl::string_view label) {
  constexpr size_t kLabelBytesMax = 63;
  return !label.empty() && label.size() <= kLabelBytesMax &&
         std::ranges::all_of(label, [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '-' || c == '_';
         });
}

// In the syntax of openssl.cnf, where a comma would start another name.
absl::StatusOr<std::string> AlternativeName(const std::string& host) {
  constexpr size_t kHostBytesMax = 253;
  in6_addr address{};
  for (const int family : {AF_INET, AF_INET6}) {
    if (::inet_pton(family, host.c_str(), &address) == 1) return "IP:" + host;
  }
  const std::vector<absl::string_view> labels =
      absl::StrSplit(absl::StripPrefix(host, "*."), '.');
  if (host.size() <= kHostBytesMax && std::ranges::all_of(labels, IsDnsLabel) &&
      !std::ranges::all_of(labels.back(), absl::ascii_isdigit)) {
    return "DNS:" + host;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("invalid host \"", host,
                   "\": expected a DNS name or an IP address, without a port"));
}

// Also of a file that has expired. Nullopt: it holds no identity.
std::optional<Issued> IssuedIn(const std::string& file) {
  const auto pem = files::ReadFile(file);
  if (!pem.ok()) return std::nullopt;
  const auto chain = net::CertificatesIn(*pem);
  if (!chain.ok() || chain->empty()) return std::nullopt;
  const X509* const leaf = chain->front().get();
  auto name = net::NameIn(leaf);
  if (!name.ok()) return std::nullopt;
  const absl::Time ca_ends = chain->size() > 1 ? net::EndOf((*chain)[1].get())
                                               : absl::InfiniteFuture();
  return Issued{file, *std::move(name), std::min(net::EndOf(leaf), ca_ends),
                ca_ends <= net::EndOf(leaf), net::HostsIn(leaf)};
}

absl::Duration DrawSpread() {
  return absl::Seconds(DrawBits() % absl::ToInt64Seconds(kIdentitySpread));
}

}  // namespace

absl::StatusOr<Authority> Authority::Create(const std::string& directory,
                                            const std::string& cluster) {
  const absl::Status name = net::CheckIdentityName(cluster);
  if (!name.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "invalid cluster name \"", cluster, "\": ", name.message()));
  }
  DOVETAIL_ASSIGN_OR_RETURN(Root root, MakeRoot(cluster));
  std::vector<OpenSslPtr<X509>> certificates;
  certificates.push_back(std::move(root.certificate));
  Authority made(directory, cluster, std::move(root.key),
                 std::move(certificates));
  DOVETAIL_RETURN_IF_ERROR(files::MakeDirectory(directory));
  DOVETAIL_RETURN_IF_ERROR(made.Save());
  return made;
}

absl::Status Authority::Save() const {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string pem,
                            PemOf(key_.get(), nullptr, certificates_));
  DOVETAIL_RETURN_IF_ERROR(
      files::WriteFile(absl::StrCat(directory_, "/", kKeyFile), pem));
  return SaveCertificates();
}

absl::Status Authority::SaveCertificates() const {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string pem,
                            PemOf(nullptr, nullptr, certificates_));
  return files::WriteFile(absl::StrCat(directory_, "/", kCertificateFile), pem);
}

absl::StatusOr<std::vector<Issued>> Authority::ReissueAll() const {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Issued> all, List());
  std::vector<Issued> issued;
  for (const Issued& one : all) {
    DOVETAIL_ASSIGN_OR_RETURN(issued.emplace_back(),
                              Issue(one.name.role, one.name.name));
  }
  return issued;
}

absl::StatusOr<std::vector<Issued>> Authority::Rotate() {
  if (certificates_.size() > 1) {
    return absl::FailedPreconditionError(
        "a key rotation is already in progress; once all nodes and clients "
        "have their new identity files, run `dovetail ca rotate --finish`");
  }
  DOVETAIL_ASSIGN_OR_RETURN(Root next, MakeRoot(cluster_));
  X509* const old = certificates_[0].get();
  // For those who know the old key alone. It has the new one's name, so that it
  // can stand in its place.
  DOVETAIL_ASSIGN_OR_RETURN(
      OpenSslPtr<X509> link,
      Sign(next.key.get(), old, key_.get(), cluster_,
           TextIn(next.certificate.get(), NID_commonName),
           absl::Now() - kClocksDiffer, net::EndOf(old),
           {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
            {NID_key_usage, "critical,keyCertSign"},
            {NID_subject_key_identifier, "hash"},
            {NID_authority_key_identifier, "keyid"}}));
  certificates_.insert(certificates_.begin(), std::move(link));
  certificates_.insert(certificates_.begin(), std::move(next.certificate));
  key_ = std::move(next.key);
  DOVETAIL_RETURN_IF_ERROR(Save());
  return ReissueAll();
}

absl::StatusOr<std::vector<Issued>> Authority::ForgetOldKey() {
  if (certificates_.size() == 1) {
    return absl::FailedPreconditionError(
        "no key rotation is in progress; start one with `dovetail ca rotate`");
  }
  certificates_.resize(1);
  DOVETAIL_RETURN_IF_ERROR(Save());
  return ReissueAll();
}

absl::StatusOr<Authority> Authority::Open(const std::string& directory) {
  const std::string path = absl::StrCat(directory, "/", kKeyFile);
  DOVETAIL_ASSIGN_OR_RETURN(const std::string pem, files::ReadFile(path));
  OpenSslPtr<EVP_PKEY> key = net::KeyIn(pem);
  auto certificates = net::CertificatesIn(pem);
  if (!certificates.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": ", certificates.status().message()));
  }
  if (key == nullptr || certificates->empty() ||
      X509_check_private_key(certificates->front().get(), key.get()) != 1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is not a valid CA key file"));
  }
  std::string cluster =
      TextIn(certificates->front().get(), NID_organizationName);
  return Authority(directory, std::move(cluster), std::move(key),
                   *std::move(certificates));
}

absl::StatusOr<std::string> Authority::MakeIdentity(
    const IdentityName& who, absl::Time begins, absl::Time ends,
    const std::vector<std::string>& hosts) const {
  // Without DNS names, TLS libraries take the common name for a host name.
  const std::string common_name =
      who.role == Role::kNode ? who.name
                              : net::ToString(who).substr(0, ub_common_name);
  std::string names = absl::StrCat("URI:", net::UriOf(who));
  for (const std::string& host : hosts) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string name, AlternativeName(host));
    absl::StrAppend(&names, ",", name);
  }
  const OpenSslPtr<EVP_PKEY> key(EVP_EC_gen("P-256"));
  if (key == nullptr) return Failed("generate a key");
  DOVETAIL_ASSIGN_OR_RETURN(const OpenSslPtr<X509> certificate,
                            Sign(key.get(), certificates_[0].get(), key_.get(),
                                 who.cluster, common_name, begins, ends,
                                 {{NID_basic_constraints, "critical,CA:FALSE"},
                                  {NID_key_usage, "critical,digitalSignature"},
                                  {NID_ext_key_usage, "serverAuth,clientAuth"},
                                  {NID_subject_alt_name, names},
                                  {NID_subject_key_identifier, "hash"},
                                  {NID_authority_key_identifier, "keyid"}}));
  return PemOf(key.get(), certificate.get(), certificates_);
}

absl::StatusOr<Issued> Authority::Issue(Role role, const std::string& name,
                                        std::vector<std::string> hosts) const {
  const absl::Status good = net::CheckIdentityName(name);
  if (!good.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("invalid identity name \"", name, "\": ", good.message()));
  }
  Issued issued{"", {cluster_, role, name}, {}};
  issued.file = absl::StrCat(directory_, "/", FileOf(issued.name));
  if (role != Role::kNode && !hosts.empty()) {
    return absl::InvalidArgumentError("only a node can have host names");
  }
  const std::optional<Issued> there = IssuedIn(issued.file);
  if (there && there->name != issued.name) {
    return absl::FailedPreconditionError(
        absl::StrCat(issued.file, " already belongs to ",
                     net::ToString(there->name), "; choose another name"));
  }
  issued.hosts = std::move(hosts);
  if (there && issued.hosts.empty()) issued.hosts = there->hosts;
  const absl::Time now = absl::Now();
  const absl::Time ca_ends = net::EndOf(certificates_[0].get());
  if (ca_ends <= now) {
    return absl::FailedPreconditionError(
        absl::StrCat("the CA expired on ", net::ToMinute(ca_ends),
                     "; replace it with `dovetail ca rotate`"));
  }
  issued.ends = std::min(now + kIdentityLives - DrawSpread(), ca_ends);
  issued.ends_with_ca = issued.ends == ca_ends;
  DOVETAIL_ASSIGN_OR_RETURN(const std::string pem,
                            MakeIdentity(issued.name, now - kClocksDiffer,
                                         issued.ends, issued.hosts));
  // The directory of an earlier release lacks it.
  if (!issued.hosts.empty()) DOVETAIL_RETURN_IF_ERROR(SaveCertificates());
  DOVETAIL_RETURN_IF_ERROR(files::WriteFile(issued.file, pem));
  return issued;
}

absl::StatusOr<std::vector<Issued>> Authority::List() const {
  std::vector<Issued> found;
  std::error_code error;
  for (const auto& entry :
       std::filesystem::directory_iterator(directory_, error)) {
    if (entry.path().extension() != ".pem") continue;
    std::optional<Issued> one = IssuedIn(entry.path().string());
    if (one && one->name.cluster == cluster_) found.push_back(*std::move(one));
  }
  if (error) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot list ", directory_, ": ", error.message()));
  }
  std::sort(found.begin(), found.end(),
            [](const Issued& a, const Issued& b) { return a.file < b.file; });
  return found;
}

}  // namespace dovetail::ca

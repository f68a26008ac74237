// The authority of a cluster: a folder with its key, `ca.key`, and a file for
// each identity that it has issued. Nodes never see the key; whoever has it can
// be anybody in the cluster.
#ifndef DOVETAIL_SRC_CA_AUTHORITY_H_
#define DOVETAIL_SRC_CA_AUTHORITY_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/tls/identity.h"

namespace dovetail::ca {

inline constexpr char kKeyFile[] = "ca.key";
// The CA certificates without the key, for other TLS clients.
inline constexpr char kCertificateFile[] = "ca.crt";

// How long what is issued is valid. Identities end up to two months apart, so
// that those of one day do not all end on one day.
inline constexpr absl::Duration kAuthorityLives = absl::Hours(24 * 3650);
inline constexpr absl::Duration kIdentityLives = absl::Hours(24 * 365);
inline constexpr absl::Duration kIdentitySpread = absl::Hours(24 * 60);

struct Issued {
  std::string file;
  net::IdentityName name;
  absl::Time ends;  // no later than its CA
  bool ends_with_ca = false;
  std::vector<std::string> hosts = {};
};

class Authority {
 public:
  // Makes the folder, which must not exist, and the key. Errors:
  // InvalidArgument (the cluster's name), FailedPrecondition.
  static absl::StatusOr<Authority> Create(const std::string& directory,
                                          const std::string& cluster);
  // Errors: FailedPrecondition, InvalidArgument if the key is damaged.
  static absl::StatusOr<Authority> Open(const std::string& directory);

  const std::string& cluster() const { return cluster_; }

  // Takes a new key, and issues every identity of the folder anew. Old and new
  // files understand each other, so they may be replaced one by one, in any
  // order. Errors: FailedPrecondition if that has begun already.
  absl::StatusOr<std::vector<Issued>> Rotate();
  // Ends that: what is issued from now on trusts the new key alone. Errors:
  // FailedPrecondition if it has not begun.
  absl::StatusOr<std::vector<Issued>> ForgetOldKey();

  // Issues an identity into a file of its own, in place of one that it may have
  // already. Without `hosts` (DNS names and IP addresses) it keeps those that
  // it had. Errors: InvalidArgument (the name, a host), FailedPrecondition.
  absl::StatusOr<Issued> Issue(net::Role role, const std::string& name,
                               std::vector<std::string> hosts = {}) const;
  // The same as text, with times of one's own.
  absl::StatusOr<std::string> MakeIdentity(
      const net::IdentityName& who, absl::Time begins, absl::Time ends,
      const std::vector<std::string>& hosts = {}) const;
  // What is in the folder, by file name. Files that are no identities are left
  // out.
  absl::StatusOr<std::vector<Issued>> List() const;

 private:
  Authority(std::string directory, std::string cluster,
            net::OpenSslPtr<EVP_PKEY> key,
            std::vector<net::OpenSslPtr<X509>> certificates)
      : directory_(std::move(directory)),
        cluster_(std::move(cluster)),
        key_(std::move(key)),
        certificates_(std::move(certificates)) {}

  absl::Status Save() const;
  absl::Status SaveCertificates() const;
  absl::StatusOr<std::vector<Issued>> ReissueAll() const;

  std::string directory_;
  std::string cluster_;
  net::OpenSslPtr<EVP_PKEY> key_;
  // Its own first. While it changes its key, then the new one as signed by the
  // old one, and the old one's.
  std::vector<net::OpenSslPtr<X509>> certificates_;
};

}  // namespace dovetail::ca

#endif  // DOVETAIL_SRC_CA_AUTHORITY_H_

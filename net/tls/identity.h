// Who a node, a program or a person is, and the file that proves it.
//
// A certificate names exactly one of them, as the URI
// spiffe://CLUSTER/ROLE/NAME. It may also have host names and addresses, for
// other TLS clients to verify; Dovetail ignores them.
//
// An identity file holds, in PEM and in this order of certificates: a private
// key, its certificate, and CA certificates. The self-signed ones are trusted,
// or the last one if none is. The others are sent to the peer: intermediates,
// and during a key rotation the new key signed by the old one. These parts may
// be spread over several files, given as "KEY,CHAIN,ROOTS"; then exactly ROOTS
// is trusted.
#ifndef DOVETAIL_NET_TLS_IDENTITY_H_
#define DOVETAIL_NET_TLS_IDENTITY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/identity_name.h"
#include "net/tls/openssl.h"

namespace dovetail::net {

// Whom a certificate names. Errors: InvalidArgument if that is not exactly one,
// or if it is the certificate of an authority.
absl::StatusOr<IdentityName> NameIn(const X509* certificate);
// Its DNS names and IP addresses.
std::vector<std::string> HostsIn(const X509* certificate);
absl::Time BeginOf(const X509* certificate);
absl::Time EndOf(const X509* certificate);
// For people: "2027-03-01 12:00 UTC".
std::string ToMinute(absl::Time time);
// From when on people are told that a certificate will end.
// Automatic renewal usually leaves a third of the lifetime. A lifetime of 0 is
// unknown.
inline absl::Duration WarnBeforeEnd(absl::Duration lifetime) {
  constexpr absl::Duration kMax = absl::Hours(24 * 30);
  return lifetime == absl::ZeroDuration() ? kMax : std::min(kMax, lifetime / 4);
}
// How the common names of the authorities of `dovetail ca` begin.
inline constexpr char kBuiltInAuthority[] = "dovetail authority";

struct Identity {
  IdentityName name;
  OpenSslPtr<EVP_PKEY> key;
  OpenSslPtr<X509> certificate;
  std::vector<OpenSslPtr<X509>> authorities;  // at least one
  std::vector<OpenSslPtr<X509>> links;        // from one to the next, to show
  // The earliest expiry in its chain, up to and including the root.
  absl::Time ends = absl::InfiniteFuture();
};

// Far above a key and a hundred authorities.
inline constexpr size_t kIdentityBytesMax = 256 << 10;

// Errors: InvalidArgument with what is wrong, such as a certificate that has
// expired, or that belongs to another key. Unless `roots` is 0, exactly the
// last so many certificates are trusted.
absl::StatusOr<Identity> ParseIdentity(absl::string_view pem, size_t roots = 0);
// Errors: as above, and FailedPrecondition if the file cannot be read or others
// than its owner can read it. A group may read the file of root: that is how
// secrets are mounted.
absl::StatusOr<Identity> ReadIdentity(const std::string& path);
// Whether an error of these two will pass once the clock has advanced.
bool IsNotYetValid(const absl::Status& error);
// The files that `path` lists. The name of an existing file is never split.
std::vector<std::string> IdentityFiles(const std::string& path);
// The bytes of that or another file with secrets, by the same rules and with
// the same limit. `what` it is and what it `holds` are for errors.
absl::StatusOr<std::string> ReadSecretFile(const std::string& path,
                                           absl::string_view what,
                                           absl::string_view holds);
// The same, whoever else can read it.
absl::StatusOr<std::string> ReadPublicFile(const std::string& path,
                                           absl::string_view what);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_TLS_IDENTITY_H_

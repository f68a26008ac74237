// The name of a node or a program, as its certificate has it.
#ifndef DOVETAIL_NET_IDENTITY_NAME_H_
#define DOVETAIL_NET_IDENTITY_NAME_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::net {

enum class Role : uint8_t { kNode, kClient, kEdge, kAdmin };
absl::string_view RoleName(Role role);
std::optional<Role> RoleFromName(absl::string_view name);

struct IdentityName {
  std::string cluster;
  Role role = Role::kClient;
  std::string name;
  friend bool operator==(const IdentityName&, const IdentityName&) = default;
};

// "node/a", for people who know the cluster.
std::string ToString(const IdentityName& who);
// "spiffe://shop/node/a"
std::string UriOf(const IdentityName& who);
// Errors: InvalidArgument.
absl::StatusOr<IdentityName> ParseIdentityUri(absl::string_view uri);
// Of a cluster or of who belongs to it: 1 to 64 letters, digits, '-', '_' and
// '.', but not "." nor "..", since files are named after it.
absl::Status CheckIdentityName(absl::string_view name);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IDENTITY_NAME_H_

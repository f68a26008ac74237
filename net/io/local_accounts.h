// Which accounts of this machine may connect without an identity. The kernel
// knows who owns the other end of a loopback connection.
#ifndef DOVETAIL_NET_IO_LOCAL_ACCOUNTS_H_
#define DOVETAIL_NET_IO_LOCAL_ACCOUNTS_H_

#include <string>

#include "absl/status/status.h"
#include "net/io/socket.h"

namespace dovetail::net {

// OK for root, for the account of this process, for the members of `group`, and
// for a connection between two addresses that are no loopback ones. Errors:
// PermissionDenied, which names the account; others if it cannot be told.
absl::Status CheckLocalAccount(const Socket& accepted,
                               const std::string& group);

// Errors: InvalidArgument if there is no such group.
absl::Status CheckLocalGroup(const std::string& group);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_LOCAL_ACCOUNTS_H_

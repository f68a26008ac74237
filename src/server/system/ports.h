// The ports of a node, before it opens them.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_PORTS_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_PORTS_H_

#include "absl/status/status.h"
#include "src/server/settings/config.h"
#include "src/server/system/process.h"

namespace dovetail::server {

// Whether all can be opened: a node that cannot listen must not have claimed
// its data directory. Errors: of Listener::Open.
absl::Status CheckPorts(const Config& config);

// Raises the limit of descriptors, and warns if it is low all the same.
// `client_connections` are those of each port for clients.
DescriptorShares ShareOutDescriptors(const Config& config);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_PORTS_H_

// Opens a cluster for clients of Redis, which is for ever. On the loop's
// thread.
#ifndef DOVETAIL_NET_ADMIN_REDIS_ADMIN_H_
#define DOVETAIL_NET_ADMIN_REDIS_ADMIN_H_

#include <functional>

#include "absl/status/status.h"
#include "net/access/command_port.h"
#include "net/peer/cluster_driver.h"

namespace dovetail::net {

// `done` runs once, unless `port` goes first; `cluster` must outlive that.
// Errors: FailedPrecondition, which names a node that may not know it, or a
// database that is in use as an ordinary bucket; those of a listing.
void OpenForRedis(ClusterDriver& cluster, CommandPort& port,
                  std::function<void(absl::Status)> done);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_REDIS_ADMIN_H_

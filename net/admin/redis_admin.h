// Enables Redis support in the cluster, permanently. That places the keys of
// the Redis databases by hash slot, and no key can take its history to another
// partition, so all members must confirm that those buckets are empty. On the
// loop's thread.
#ifndef DOVETAIL_NET_ADMIN_REDIS_ADMIN_H_
#define DOVETAIL_NET_ADMIN_REDIS_ADMIN_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/access/command_port.h"
#include "net/io/event_loop.h"
#include "net/peer/cluster_driver.h"

namespace dovetail::net {

class RedisAdmin : public std::enable_shared_from_this<RedisAdmin> {
 public:
  // The references must outlive it.
  RedisAdmin(EventLoop& loop, ClusterDriver& cluster, CommandPort& port)
      : loop_(loop), cluster_(cluster), port_(port) {}

  // Tries until `deadline`, by the driver's clock. `done` is not called once
  // this object is gone. Errors:
  // FailedPrecondition for a database that is in use as an ordinary bucket;
  // Unavailable while a member is down or cannot list them.
  void Enable(absl::Duration deadline, std::function<void(absl::Status)> done);
  // For a node with a Redis port: tries until it is enabled, and tells the port
  // what stands in the way.
  void KeepTrying();

 private:
  void TryOnce(std::function<void(absl::Status)> done);
  void Retry(const absl::Status& failure, std::function<void()> task);
  absl::Status EnableIfUnused(const absl::StatusOr<std::string>& in_use);

  EventLoop& loop_;
  ClusterDriver& cluster_;
  CommandPort& port_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_REDIS_ADMIN_H_

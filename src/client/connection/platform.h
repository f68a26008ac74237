// What the client and the edge need of the world: time, timers and connections.
// Sockets (socket_platform.h), JavaScript and the simulator each provide it.
// No function calls back before it has returned.
#ifndef DOVETAIL_SRC_CLIENT_CONNECTION_PLATFORM_H_
#define DOVETAIL_SRC_CLIENT_CONNECTION_PLATFORM_H_

#include <capnp/any.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "replica/ids.h"

namespace dovetail::internal {

// Remote procedure calls to one node.
class Connection {
 public:
  struct Events {
    // At most once; no other callback runs after it. It must not destroy the
    // connection.
    std::function<void(absl::Status)> lost;
    std::function<void()> heartbeat;
    // An end user has logged in again, possibly with other claims.
    std::function<void()> new_login = [] {};
  };
  // The ordinals of dovetail.capnp.
  enum class Method : uint16_t {
    kHello,
    kExecute,
    kList,
    kStatus,
    kDigest,
    kCluster,
    kClusterAdmin,
    kBuckets,
    kBackup,
    kFarewell,
    kRights,
    kFollow,
    kEdges,
    kInspect,
    kMaintain,
    kLogin,
    kRendezvous,  // the only method of that interface
  };
  using Fill = absl::FunctionRef<void(capnp::AnyPointer::Builder)>;
  using OnReply =
      std::function<void(const absl::StatusOr<capnp::AnyPointer::Reader>&)>;

  virtual ~Connection() = default;
  // Before anything else.
  virtual void Start(Events events) = 0;
  // `bytes` is a hint of the size of the parameters.
  virtual void Call(Method method, size_t bytes, Fill fill, OnReply done) = 0;
  // Runs `task` soon, as if it were a reply.
  virtual void Defer(std::function<void()> task) = 0;
  // Of a reply that is on its way in.
  virtual size_t unfinished_bytes() const = 0;
  // Closes it, and calls `lost` at once.
  virtual void Drop(absl::Status reason) = 0;
};

class Platform {
 public:
  using OnDialed =
      std::function<void(absl::StatusOr<std::unique_ptr<Connection>>)>;

  virtual ~Platform() = default;
  virtual replica::Now Now() = 0;
  virtual void After(absl::Duration delay, std::function<void()> task) = 0;
  // Errors: as of net::DialChannel.
  virtual void Dial(const net::Endpoint& node, absl::Duration timeout,
                    OnDialed done) = 0;
  // What callers are told if their connection is lost, or none can be made.
  virtual absl::Status Unreachable(absl::string_view why) {
    return absl::UnavailableError(why);
  }
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CONNECTION_PLATFORM_H_

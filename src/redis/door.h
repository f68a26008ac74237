// Where clients of Redis connect. It takes TLS and plain connections as the
// node's own port does, and an identity has the same rights and limits at both.
// On the thread of the node's loop.
#ifndef DOVETAIL_SRC_REDIS_DOOR_H_
#define DOVETAIL_SRC_REDIS_DOOR_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/node.h"
#include "net/tls/tls_context.h"
#include "src/redis/state/warnings.h"

namespace dovetail::redis {

struct DoorOptions {
  net::Endpoint listen;
  // For clients of Redis Cluster; it is what they are told, too.
  std::optional<net::Endpoint> cluster_listen;
  std::optional<net::Endpoint> cluster_advertise =
      std::nullopt;  // if it differs
  // Empty: there are none (passwords.h). Else who has no certificate needs one.
  std::string password_file;
  std::string cluster;
  replica::NodeId node{};
  std::shared_ptr<net::Trust> trust;  // null: all connections are plain
  size_t connections_max = 10'000;
  // Of one identity, with those at the node's own port.
  size_t identity_connections_max = 2'000;
  // Of commands and answers in all connections. Beyond it the client with most
  // loses its largest connection.
  size_t bytes_max = 512 << 20;
  std::string local_group = {};  // as in EntranceOptions, without passwords
  bool may_flush = false;
  bool receipts = false;  // Backend::KeepsReceipts
  std::string version;
  std::function<void(absl::string_view)> log;
  std::function<void(absl::string_view)> warn = nullptr;
  // For INFO; either may be left out. The storage must outlive the listener.
  std::function<uint64_t()> memory_used = nullptr;
  replica::Storage* storage = nullptr;
};

class Door {
 public:
  // `loop` and `node` must outlive it, and the node must not be stopped before
  // it goes. Errors: of Listener::Open and Passwords::Read.
  static absl::StatusOr<std::unique_ptr<Door>> Open(net::EventLoop& loop,
                                                    net::Node& node,
                                                    DoorOptions options);
  // Closes all connections.
  ~Door();
  Door(const Door&) = delete;
  Door& operator=(const Door&) = delete;

  // Takes no more connections, and ends each when what it has begun is
  // answered. `done` runs once: when all have ended, or after `max`.
  void Drain(absl::Duration max, std::function<void()> done);

  const net::Endpoint& endpoint() const;
  const Warnings& warnings() const;

 private:
  class Impl;
  explicit Door(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_DOOR_H_

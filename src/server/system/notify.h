// Tells the service manager that started this process how it is doing: systemd
// waits for READY=1 before it starts what depends on the node, and shows STATUS
// to whoever asks for the state of the service.
//
// One datagram to the socket that $NOTIFY_SOCKET names; no library is needed.
// Source: sd_notify(3).
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_NOTIFY_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_NOTIFY_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace dovetail::server {

enum class ServiceState {
  kStarting,
  kReady,  // it serves clients
  kStopping,
};

class ServiceManager {
 public:
  // `socket`: what $NOTIFY_SOCKET says, the path of a socket or '@' and an
  // abstract name; empty if nobody wants to be told.
  explicit ServiceManager(std::string socket) : socket_(std::move(socket)) {}

  // `status` is shown to people, on one line. Errors: InvalidArgument (no name
  // of a socket), Unavailable (nobody listens there). Then a service manager
  // that waits for READY=1 gives up on this process, and its log must say why.
  absl::Status Tell(ServiceState state, absl::string_view status) const;

 private:
  const std::string socket_;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_NOTIFY_H_

// TCP sockets on an EventLoop: connect to an endpoint with a timeout, listen on
// one. The only place that sockets open; TLS belongs here.
//
// All of them have TCP_NODELAY (what is written is coalesced here already) and
// are found out when the other machine has vanished without a word: by probes,
// in two minutes, while nothing is sent; else as the system gives up sending.
#ifndef DOVETAIL_NET_IO_SOCKET_H_
#define DOVETAIL_NET_IO_SOCKET_H_

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"

namespace dovetail::net {

using Socket = boost::asio::ip::tcp::socket;

// Whether the other end is on this machine.
bool IsFromLoopback(const Socket& socket);

// Looks the host up unless it is an address, and connects. `done` runs once on
// the loop's thread, never inside the call; it is destroyed unrun if the loop
// is.
// Errors: Unavailable (no such name, refused, unreachable), DeadlineExceeded.
void Dial(EventLoop& loop, const Endpoint& endpoint, absl::Duration timeout,
          std::function<void(absl::StatusOr<Socket>)> done);

// Accepts connections until destroyed. When this process has no descriptor left
// for one, it is accepted and closed at once, so that who dialled goes on to
// another node instead of waiting, and it accepts again when there is one.
class Listener {
 public:
  using OnAccept = std::function<void(Socket)>;
  // One connection could not be taken: why.
  using OnRefuse = std::function<void(absl::string_view why)>;

  // `loop` must outlive it. Errors: InvalidArgument (the host is no address),
  // Unavailable (the port is taken, no such address here).
  static absl::StatusOr<std::unique_ptr<Listener>> Open(
      EventLoop& loop, const Endpoint& endpoint, OnAccept on_accept,
      OnRefuse on_refuse = nullptr);
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // Where it really listens: port 0 has become a number.
  const Endpoint& endpoint() const { return endpoint_; }

 private:
  struct State;
  Listener(std::shared_ptr<State> state, Endpoint endpoint);
  std::shared_ptr<State> state_;
  Endpoint endpoint_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_SOCKET_H_

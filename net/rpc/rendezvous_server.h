// The client port of a node that waits to create a cluster
// (replica/cluster/rendezvous.h).
#ifndef DOVETAIL_NET_RPC_RENDEZVOUS_SERVER_H_
#define DOVETAIL_NET_RPC_RENDEZVOUS_SERVER_H_

#include <functional>
#include <list>
#include <memory>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "net/io/endpoint.h"
#include "net/io/entrance.h"
#include "net/io/event_loop.h"
#include "net/io/repeated_log.h"
#include "replica/cluster/rendezvous.h"

namespace dovetail::net {

class RendezvousServer {
 public:
  struct Backend {
    std::function<replica::RendezvousMessage(const replica::RendezvousMessage&)>
        exchange;
    // What clients are told.
    std::function<absl::Status()> why_waiting;
    std::function<void(absl::string_view)> log;
  };

  // `loop` must outlive it.
  RendezvousServer(EventLoop& loop, std::shared_ptr<Trust> trust,
                   Backend backend);
  ~RendezvousServer();
  RendezvousServer(const RendezvousServer&) = delete;
  RendezvousServer& operator=(const RendezvousServer&) = delete;

  // Errors: of Listener::Open.
  absl::Status Listen(const Endpoint& endpoint);

 private:
  struct Connection;
  void OnChannel(Channel channel);

  EventLoop& loop_;
  const Backend backend_;
  RepeatedLog log_{loop_, backend_.log};
  std::list<std::unique_ptr<Connection>> connections_;  // oldest first
  Entrance entrance_;
  std::unique_ptr<Listener> listener_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_RENDEZVOUS_SERVER_H_

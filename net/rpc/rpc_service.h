// The calls of a client, from bytes to what the node does and back: the
// interface of net/wire/dovetail.capnp. Each passes the gate here.
#ifndef DOVETAIL_NET_RPC_RPC_SERVICE_H_
#define DOVETAIL_NET_RPC_RPC_SERVICE_H_

#include <kj/async.h>

#include <cstddef>
#include <memory>
#include <string>

#include "net/access/client_share.h"
#include "net/access/gate.h"
#include "net/access/memory_budget.h"
#include "net/access/upload_budget.h"
#include "net/io/repeated_log.h"
#include "net/rpc/client_calls.h"
#include "net/rpc/edge_registry.h"
#include "net/rpc/follow_calls.h"
#include "net/rpc/rpc_server.h"
#include "net/wire/dovetail.capnp.h"

namespace dovetail::net {

// What the services of all connections share.
struct Serving {
  const RpcServerOptions options;
  const RpcServer::Backend backend;
  ClientCalls calls;
  MemoryBudget memory;
  ClientRates rates;
  EventLoop& loop;
  bool drains = false;  // new calls are refused
  FollowCalls follows{backend.follow};
  EdgeRegistry edges = {};
  RepeatedLog log{loop, backend.log};
  ClientRates user_rates{options.users.rate, "user"};
  UploadBudget uploads{options.users.upload_bytes_per_day};
  UserNumbers users = {};
  size_t user_requests = 0;  // in progress, of LocalClients

  size_t user_places() const { return users.connections + user_requests; }
  void OnLoginRefused(const std::string& address, const absl::Status& why);
};

// What a connection owes, and whether its client ends it by itself.
struct Owed {
  std::string client;  // as it calls itself
  std::string address;
  size_t calls = 0;        // unanswered
  size_t frame_bytes = 0;  // of what came last: about a call that begins
  bool leaves = false;
  std::shared_ptr<const EdgeInfo> edge_info;  // as last told; null: no edge
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> farewell;
  bool closed = false;
};

// What a node that drains says to a call: it had no effect.
absl::Status Stopping();

// One for each connection. `serving` must outlive it.
kj::Own<wire::Dovetail::Server> MakeService(Serving& serving,
                                            std::shared_ptr<Owed> owed,
                                            std::shared_ptr<ClientShare> share,
                                            std::shared_ptr<Gate> gate);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_RPC_SERVICE_H_

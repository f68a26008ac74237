// One connection of the RPC server: its stream, its service, and its place in
// the lists by which the server decides whom to close.
#ifndef DOVETAIL_NET_RPC_CLIENT_CONNECTION_H_
#define DOVETAIL_NET_RPC_CLIENT_CONNECTION_H_

#include <capnp/rpc-twoparty.h>
#include <capnp/rpc.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "net/io/message_stream.h"
#include "net/rpc/rpc_screen.h"
#include "net/rpc/rpc_service.h"

namespace dovetail::net {

struct ClientConnection;

// The connections that are open.
struct ConnectionLists {
  std::list<ClientConnection*> by_silence;      // the one silent longest first
  std::list<ClientConnection*> awaiting_login;  // of those; the oldest first
  // Those of each end user, ordered like `by_silence`.
  std::map<const ClientShare*, std::list<ClientConnection*>> by_user;
};

struct ClientConnection {
  using Clock = std::chrono::steady_clock;
  using NewService =
      absl::FunctionRef<kj::Own<wire::Dovetail::Server>(ClientConnection&)>;

  // The references must outlive it.
  ClientConnection(Serving& its_serving, ConnectionLists& its_lists,
                   Channel channel, std::shared_ptr<ClientShare> its_share,
                   NewService new_service);
  ~ClientConnection();
  KJ_DISALLOW_COPY(ClientConnection);

  // Makes a WebSocket that has logged in count as that user's.
  void AssignToUser(std::shared_ptr<ClientShare> its_share,
                    std::shared_ptr<Gate> gate);

  // What lies here until the client does something about it. A frame on its way
  // counts once it is slow, or memory is short.
  size_t LeftBytes() const;
  // Why it may not go on; empty: it may. `trust` may be null.
  std::string Objection(const Trust* trust, absl::Time now);
  // Says goodbye once nothing is owed, twice in a row: an answer may be on its
  // way from the call to the stream. Who is told to leave does so by itself.
  void EndIfQuiet();
  // Its descriptor is free at once; what else there is of it goes soon.
  void GiveUpPlace(absl::string_view why);

  Serving& serving;
  ConnectionLists& lists;
  const bool is_web;
  std::shared_ptr<ClientShare> share;
  std::shared_ptr<Gate> user_gate;  // null until a WebSocket has logged in
  const std::shared_ptr<Owed> owed = std::make_shared<Owed>();
  bool has_place = true;
  size_t unfinished_at_sweep = 0;
  absl::Duration time_in_frame;  // for which sweeps have found the same one
  Clock::time_point heard_at = Clock::now();
  std::string objection;  // as the last sweep found it
  Clock::time_point leave_by;
  SocketMessageStream stream;
  capnp::TwoPartyVatNetwork network;

 private:
  using Place = std::list<ClientConnection*>::iterator;

  absl::Status Screen(capnp::MessageReader& message);
  void OnFrame(size_t bytes);
  void OnFirstTimeout();
  void AnswerFarewell();
  // False if it has left before.
  bool LeavePlace();
  void LogClosed(absl::string_view why);

  const Place place_;                 // in by_silence
  std::optional<Place> login_place_;  // in awaiting_login
  std::optional<Place> user_place_;   // in by_user
  uint64_t frames_ = 0;
  bool was_quiet_ = false;
  bool ended_ = false;
  RpcScreen screen_;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc_;
  kj::Promise<void> end_ = kj::READY_NOW;
  // Last, so first to go: what a timer holds on to.
  const std::shared_ptr<ClientConnection*> self_ =
      std::make_shared<ClientConnection*>(this);
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_CLIENT_CONNECTION_H_

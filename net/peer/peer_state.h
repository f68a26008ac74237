// What net/peer/peer_link.cc knows of each node, and of each connection that
// another one has dialled.
#ifndef DOVETAIL_NET_PEER_PEER_STATE_H_
#define DOVETAIL_NET_PEER_PEER_STATE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "crdt/dot.h"
#include "net/peer/outgoing_link.h"
#include "net/peer/peer_connection.h"
#include "net/peer/peer_link.h"
#include "net/wire/compression.h"
#include "net/wire/frame.h"
#include "net/wire/peer_codec.h"
#include "replica/ids.h"

namespace dovetail::net {

// Of a connection on which compressed frames come.
struct Expansion {
  Expander expander;
  FrameParser parser{kPeerFrameBytesMax};
};

struct Peer {
  replica::NodeId id{};
  std::string name;
  std::shared_ptr<OutgoingLink> outgoing;
  // What they dialled, after their hello, and what that said.
  std::shared_ptr<PeerConnection> incoming;
  crdt::ActorId incoming_incarnation{};
  uint64_t disk = 0;
  std::string peer_address;
  uint64_t heard_at = 0;        // in ticks
  uint64_t objected_since = 0;  // in ticks; 0: it may go on
  // The one before, while frames may still be on their way there.
  std::shared_ptr<PeerConnection> replaced;
  uint64_t replaced_at = 0;  // in ticks
  // As it said last.
  std::string client_address;
  std::string redis_address;
  crdt::ActorId incarnation{};
  std::optional<HealthReport> health;
  // Why the process of `incoming_incarnation` is refused; OK if it is not.
  absl::Status refusal;
  PeerLinkStats stats;
};

// A connection that somebody has dialled.
struct Arrival {
  PeerConnection* connection = nullptr;  // which owns this
  std::optional<replica::NodeId> who;    // after a hello that fits
  std::unique_ptr<Expansion> expansion;
};

// One whose hello has not come yet.
struct Newcomer {
  std::shared_ptr<PeerConnection> connection;
  uint64_t since = 0;   // in ticks
  uint64_t number = 0;  // of those that came
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_PEER_PEER_STATE_H_

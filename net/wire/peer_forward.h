// Decodes a client's request that a peer has forwarded, and the reply to one.
#ifndef DOVETAIL_NET_WIRE_PEER_FORWARD_H_
#define DOVETAIL_NET_WIRE_PEER_FORWARD_H_

#include "absl/status/statusor.h"
#include "net/wire/peer.capnp.h"
#include "net/wire/peer_codec.h"

namespace dovetail::net {

absl::StatusOr<replica::Forward> DecodeForward(
    peer_wire::PeerMessage::Forward::Reader in);
absl::StatusOr<replica::Forwarded> DecodeForwarded(
    peer_wire::PeerMessage::Forwarded::Reader in);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_PEER_FORWARD_H_

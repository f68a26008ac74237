// The hello of a node, in and out of its place in a frame.
#ifndef DOVETAIL_NET_WIRE_PEER_HELLO_H_
#define DOVETAIL_NET_WIRE_PEER_HELLO_H_

#include "absl/status/statusor.h"
#include "net/wire/peer.capnp.h"
#include "net/wire/peer_codec.h"

namespace dovetail::net::peer_parts {

void EncodeHello(const PeerHello& hello, peer_wire::Hello::Builder out);
// Errors: InvalidArgument. May throw, as all readers of a frame.
absl::StatusOr<PeerHello> DecodeHello(peer_wire::Hello::Reader in);

}  // namespace dovetail::net::peer_parts

#endif  // DOVETAIL_NET_WIRE_PEER_HELLO_H_

// Roll calls (replica/protocol/roll_message.h) in frames between nodes: a part
// of peer_codec.
#ifndef DOVETAIL_NET_WIRE_PEER_ROLLS_H_
#define DOVETAIL_NET_WIRE_PEER_ROLLS_H_

#include "absl/status/statusor.h"
#include "net/wire/peer.capnp.h"
#include "replica/protocol/roll_message.h"

namespace dovetail::net {

void EncodeRollQuestion(const replica::RollQuestion& question,
                        peer_wire::PeerMessage::RollQuestion::Builder out);
void EncodeRollAnswer(const replica::RollAnswer& answer,
                      peer_wire::PeerMessage::RollAnswer::Builder out);

// As the decoders of peer_parts.h. InvalidArgument: more of something than any
// node sends, or what is none.
absl::StatusOr<replica::RollQuestion> DecodeRollQuestion(
    peer_wire::PeerMessage::RollQuestion::Reader in);
absl::StatusOr<replica::RollAnswer> DecodeRollAnswer(
    peer_wire::PeerMessage::RollAnswer::Reader in);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_PEER_ROLLS_H_

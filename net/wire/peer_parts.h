// What frames between nodes are made of, decoded: the small things that most
// messages have. For peer_codec_decode.cc, which says what may be thrown here
// and who catches it.
#ifndef DOVETAIL_NET_WIRE_PEER_PARTS_H_
#define DOVETAIL_NET_WIRE_PEER_PARTS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "crdt/operation.h"
#include "crdt/type.h"
#include "net/wire/peer.capnp.h"
#include "net/wire/peer_codec.h"
#include "replica/protocol/message.h"

namespace dovetail::net::peer_parts {

// InvalidArgument.
absl::Status Malformed(absl::string_view what);

absl::string_view AsView(capnp::Data::Reader data);
absl::StatusOr<std::string> DecodeBytes(capnp::Data::Reader data,
                                        absl::string_view what,
                                        size_t bytes_max);
absl::StatusOr<std::string> DecodeText(capnp::Text::Reader text,
                                       absl::string_view what,
                                       size_t bytes_max);
absl::StatusOr<crdt::ActorId> DecodeActor(uint64_t bits);
absl::StatusOr<crdt::DotRun> DecodeRun(peer_wire::DotRun::Reader in);
absl::StatusOr<crdt::Dot> DecodeDot(peer_wire::DotRun::Reader in);
// The result is no StatusOr<Status>: in that, an error would be a value.
absl::Status DecodeStatus(peer_wire::Status::Reader in, absl::Status& out);
absl::StatusOr<crdt::EventSet> DecodeEvents(capnp::Data::Reader in);
absl::StatusOr<replica::ReadTicket> DecodeTicket(
    peer_wire::ReadTicket::Reader in);
absl::StatusOr<crdt::Type> DecodeType(uint8_t byte);
absl::StatusOr<crdt::ObjectId> DecodeObject(peer_wire::Object::Reader in);

// No bytes: none.
absl::StatusOr<crdt::EventSet> DecodeSeals(capnp::Data::Reader data);

// Returns what it has in place of E.
absl::StatusOr<crdt::EventSet> DecodeAbridged(peer_wire::Abridged::Reader in,
                                              replica::Abridgement& out);
template <class Body>
absl::StatusOr<crdt::EventSet> DecodeApplied(
    Body in, std::optional<replica::Abridgement>& abridged) {
  if (!in.hasAbridged()) return DecodeEvents(in.getApplied());
  return DecodeAbridged(in.getAbridged(), abridged.emplace());
}
absl::StatusOr<replica::BaseUnknown> DecodeBaseUnknown(
    peer_wire::PeerMessage::BaseUnknown::Reader in);
absl::StatusOr<std::string> DecodeDelta(capnp::Data::Reader in);
absl::StatusOr<replica::Replicate> DecodeReplicate(
    peer_wire::PeerMessage::Replicate::Reader in);
absl::StatusOr<std::vector<crdt::ObservedToken>> DecodeConflicts(
    peer_wire::PeerMessage::Ack::Reader in);
absl::StatusOr<replica::Refuse> DecodeRefuse(
    peer_wire::PeerMessage::Refuse::Reader in);
absl::StatusOr<replica::FoldMessage> DecodeFolds(
    peer_wire::PeerMessage::Folds::Reader in);

// What these two carry stays bytes here.
absl::StatusOr<replica::FollowQuery> DecodeFollowQuery(
    peer_wire::PeerMessage::FollowQuery::Reader in);
absl::StatusOr<replica::FollowQueryAnswer> DecodeFollowAnswer(
    peer_wire::PeerMessage::FollowAnswer::Reader in);

absl::StatusOr<Publication> DecodePublication(
    peer_wire::Publication::Reader in);
absl::StatusOr<PeerQuery> DecodePeerQuery(peer_wire::Query::Reader in);

}  // namespace dovetail::net::peer_parts

#endif  // DOVETAIL_NET_WIRE_PEER_PARTS_H_

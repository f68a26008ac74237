#include "net/wire/peer_parts.h"

#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/codec.h"
#include "crdt/delta.h"
#include "crdt/limits.h"
#include "net/wire/peer_codec.h"
#include "replica/causality/seal.h"
#include "replica/cluster/ring.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::net::peer_parts {

absl::Status Malformed(absl::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat("peer frame: ", what));
}

absl::string_view AsView(capnp::Data::Reader data) {
  return absl::string_view(reinterpret_cast<const char*>(data.begin()),
                           data.size());
}

absl::StatusOr<std::string> DecodeBytes(capnp::Data::Reader data,
                                        absl::string_view what,
                                        size_t bytes_max) {
  if (data.size() > bytes_max) {
    return Malformed(absl::StrCat(what, " of ", data.size(),
                                  " bytes; the limit is ", bytes_max));
  }
  return std::string(AsView(data));
}

absl::StatusOr<std::string> DecodeText(capnp::Text::Reader text,
                                       absl::string_view what,
                                       size_t bytes_max) {
  return DecodeBytes(text.asBytes(), what, bytes_max);
}

absl::StatusOr<crdt::ActorId> DecodeActor(uint64_t bits) {
  if ((bits >> 62) > static_cast<uint64_t>(crdt::ActorKind::kSession)) {
    return Malformed("an actor of an unknown kind");
  }
  return crdt::ActorId{bits};
}

absl::Status DecodeStatus(peer_wire::Status::Reader in, absl::Status& out) {
  const auto code = static_cast<absl::StatusCode>(in.getCode());
  DOVETAIL_ASSIGN_OR_RETURN(
      std::string text,
      DecodeText(in.getText(), "a status message", kStatusBytesMax));
  switch (code) {
    case absl::StatusCode::kOk:
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kResourceExhausted:
    case absl::StatusCode::kPermissionDenied:
      out = absl::Status(code, text);
      return absl::OkStatus();
    default:  // the codes that are not ours, and numbers that are no code
      return Malformed(absl::StrCat("unknown status code ", in.getCode()));
  }
}

absl::StatusOr<crdt::EventSet> DecodeEvents(capnp::Data::Reader in) {
  auto events = crdt::EventSet::Decode(AsView(in));
  if (!events.ok()) return Malformed(events.status().message());
  return events;
}

absl::StatusOr<replica::ReadTicket> DecodeTicket(
    peer_wire::ReadTicket::Reader in) {
  replica::ReadTicket ticket;
  DOVETAIL_ASSIGN_OR_RETURN(ticket.incarnation,
                            DecodeActor(in.getIncarnation()));
  ticket.sequence = in.getSequence();
  return ticket;
}

absl::StatusOr<crdt::Type> DecodeType(uint8_t byte) {
  const auto type = crdt::TypeFromByte(byte);
  if (!type) return Malformed(absl::StrCat("unknown type ", byte));
  return *type;
}

absl::StatusOr<crdt::ObjectId> DecodeObject(peer_wire::Object::Reader in) {
  crdt::ObjectId object;
  DOVETAIL_ASSIGN_OR_RETURN(
      object.bucket,
      DecodeBytes(in.getBucket(), "a bucket", crdt::kBucketBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      object.key, DecodeBytes(in.getKey(), "a key", crdt::kKeyBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(object.type, DecodeType(in.getType()));
  return object;
}

absl::StatusOr<crdt::EventSet> DecodeSeals(capnp::Data::Reader data) {
  if (data.size() == 0) return crdt::EventSet();
  DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet seals, DecodeEvents(data));
  if (!replica::AreAllSeals(seals))
    return Malformed("invalid session token checkpoints");
  return seals;
}

absl::StatusOr<crdt::EventSet> DecodeAbridged(peer_wire::Abridged::Reader in,
                                              replica::Abridgement& out) {
  DOVETAIL_ASSIGN_OR_RETURN(out.process, DecodeActor(in.getProcess()));
  out.base = in.getBase();
  out.becomes = in.getBecomes();
  DOVETAIL_ASSIGN_OR_RETURN(out.gone, DecodeEvents(in.getGone()));
  return DecodeEvents(in.getMore());
}

absl::StatusOr<replica::BaseUnknown> DecodeBaseUnknown(
    peer_wire::PeerMessage::BaseUnknown::Reader in) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::ActorId process,
                            DecodeActor(in.getProcess()));
  return replica::BaseUnknown{process, in.getBase()};
}

absl::StatusOr<replica::FollowQuery> DecodeFollowQuery(
    peer_wire::PeerMessage::FollowQuery::Reader in) {
  replica::FollowQuery query;
  DOVETAIL_ASSIGN_OR_RETURN(query.ticket, DecodeTicket(in.getTicket()));
  query.follower = in.getFollower();
  DOVETAIL_ASSIGN_OR_RETURN(
      query.ask, DecodeBytes(in.getAsk(), "a call", replica::kFollowBytesMax));
  return query;
}

absl::StatusOr<replica::FollowQueryAnswer> DecodeFollowAnswer(
    peer_wire::PeerMessage::FollowAnswer::Reader in) {
  replica::FollowQueryAnswer answer;
  DOVETAIL_ASSIGN_OR_RETURN(answer.ticket, DecodeTicket(in.getTicket()));
  DOVETAIL_RETURN_IF_ERROR(DecodeStatus(in.getStatus(), answer.status));
  DOVETAIL_ASSIGN_OR_RETURN(
      answer.answer,
      DecodeBytes(in.getAnswer(), "an answer", replica::kFollowBytesMax));
  return answer;
}

absl::StatusOr<Publication> DecodePublication(
    peer_wire::Publication::Reader in) {
  Publication out;
  DOVETAIL_ASSIGN_OR_RETURN(
      out.channel, DecodeBytes(in.getChannel(), "a channel", kChannelBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      out.message,
      DecodeBytes(in.getMessage(), "a message", kPublishedBytesMax));
  return out;
}

absl::StatusOr<PeerQuery> DecodePeerQuery(peer_wire::Query::Reader in) {
  PeerQuery out{in.getId(), in.getReply()};
  size_t bytes = 0;
  for (const capnp::Data::Reader word : in.getWords()) {
    bytes += word.size() + 16;
    if (bytes > kPeerQueryBytesMax) return Malformed("the query is too large");
    out.words.emplace_back(AsView(word));
  }
  return out;
}

absl::StatusOr<crdt::DotRun> DecodeRun(peer_wire::DotRun::Reader in) {
  crdt::DotRun run;
  DOVETAIL_ASSIGN_OR_RETURN(run.actor, DecodeActor(in.getActor()));
  run.first = in.getFirst();
  run.count = in.getCount();
  if (run.first == 0 || run.count == 0 ||
      run.count - 1 > std::numeric_limits<uint64_t>::max() - run.first) {
    return Malformed("event range is empty or overflows");
  }
  return run;
}

absl::StatusOr<std::string> DecodeDelta(capnp::Data::Reader in) {
  if (in.size() == 0) return Malformed("an empty delta");
  return DecodeBytes(in, "a delta", crdt::kSentDeltaBytesMax);
}

absl::StatusOr<replica::Replicate> DecodeReplicate(
    peer_wire::PeerMessage::Replicate::Reader in) {
  replica::Replicate replicate;
  DOVETAIL_ASSIGN_OR_RETURN(replicate.delta, DecodeDelta(in.getDelta()));
  replicate.sync = in.getSync();
  replicate.wants_conflicts = in.getWantsConflicts();
  if (in.getRelayed())
    replicate.coordinator = replica::NodeId{in.getCoordinator()};
  if (!in.hasRelayTo()) return replicate;
  const auto nodes = in.getRelayTo();
  if (nodes.size() > replica::kReplicasMax)
    return absl::InvalidArgumentError("a write is relayed to too many nodes");
  for (const uint64_t node : nodes)
    replicate.relay_to.push_back(replica::NodeId{node});
  return replicate;
}

absl::StatusOr<std::vector<crdt::ObservedToken>> DecodeConflicts(
    peer_wire::PeerMessage::Ack::Reader in) {
  std::vector<crdt::ObservedToken> conflicts;
  if (!in.hasConflicts()) return conflicts;
  if (in.getConflicts().size() > crdt::kOperationsPerBatchMax)
    return Malformed("an acknowledgement has conflicts of too many objects");
  for (const capnp::Data::Reader bytes : in.getConflicts()) {
    DOVETAIL_ASSIGN_OR_RETURN(conflicts.emplace_back(),
                              crdt::ObservedToken::Decode(AsView(bytes)));
  }
  return conflicts;
}

absl::StatusOr<replica::Refuse> DecodeRefuse(
    peer_wire::PeerMessage::Refuse::Reader in) {
  replica::Refuse refuse;
  DOVETAIL_ASSIGN_OR_RETURN(refuse.events, DecodeRun(in.getEvents()));
  DOVETAIL_RETURN_IF_ERROR(DecodeStatus(in.getReason(), refuse.reason));
  if (refuse.reason.ok()) return Malformed("a refusal without a reason");
  return refuse;
}

absl::StatusOr<crdt::Dot> DecodeDot(peer_wire::DotRun::Reader in) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::DotRun run, DecodeRun(in));
  if (run.count != 1) return Malformed("several events in place of one");
  return crdt::Dot{run.actor, run.first};
}

absl::StatusOr<replica::FoldMessage> DecodeFolds(
    peer_wire::PeerMessage::Folds::Reader in) {
  replica::FoldMessage message;
  DOVETAIL_ASSIGN_OR_RETURN(message.wanted, DecodeEvents(in.getWanted()));
  for (const auto one : in.getFolds()) {
    replica::Fold& fold = message.folds.emplace_back();
    DOVETAIL_ASSIGN_OR_RETURN(fold.name, DecodeDot(one.getName()));
    DOVETAIL_ASSIGN_OR_RETURN(fold.events, DecodeEvents(one.getEvents()));
    const size_t runs = fold.events.interval_count();
    if (!replica::IsFold(fold.name) || runs > replica::kFoldRunsMax ||
        runs != fold.events.client_interval_count()) {
      return Malformed("invalid fold");
    }
  }
  return message;
}

}  // namespace dovetail::net::peer_parts

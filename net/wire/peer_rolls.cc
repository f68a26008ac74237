#include "net/wire/peer_rolls.h"

#include <set>

#include "crdt/dot.h"
#include "net/wire/peer_parts.h"
#include "net/wire/wire_data.h"
#include "replica/ids.h"

namespace dovetail::net {
namespace {

using peer_parts::DecodeActor;
using peer_parts::DecodeEvents;
using peer_parts::Malformed;
using Actors = std::set<crdt::ActorId>;

template <class Message>
void EncodeRoll(const Message& message, peer_wire::Roll::Builder out) {
  out.setAsker(crdt::ActorBits(message.asker));
  out.setCall(message.call);
  out.setAgain(message.again);
}

template <class Message>
absl::Status DecodeRoll(peer_wire::Roll::Reader in, Message& message) {
  DOVETAIL_ASSIGN_OR_RETURN(message.asker, DecodeActor(in.getAsker()));
  message.call = in.getCall();
  message.again = in.getAgain();
  return absl::OkStatus();
}

unsigned Count(const Actors& actors) {
  return static_cast<unsigned>(actors.size());
}

void EncodeActors(const Actors& actors, capnp::List<uint64_t>::Builder out) {
  unsigned at = 0;
  for (const crdt::ActorId actor : actors) {
    out.set(at++, crdt::ActorBits(actor));
  }
}

absl::StatusOr<Actors> DecodeActors(capnp::List<uint64_t>::Reader in) {
  if (in.size() > replica::kRollProcessesMax) {
    return Malformed("too many processes in an actor retirement round");
  }
  Actors actors;
  for (const uint64_t bits : in) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::ActorId actor, DecodeActor(bits));
    actors.insert(actor);
  }
  return actors;
}

}  // namespace

void EncodeRollQuestion(const replica::RollQuestion& question,
                        peer_wire::PeerMessage::RollQuestion::Builder out) {
  EncodeRoll(question, out.initRoll());
  out.setEpoch(question.ring.epoch);
  out.setRingHigh(question.ring.digest.high);
  out.setRingLow(question.ring.digest.low);
  auto members =
      out.initMembers(static_cast<unsigned>(question.members.size()));
  unsigned at = 0;
  for (const auto& [node, process] : question.members) {
    members[at].setNode(replica::Index(node));
    members[at].setActor(crdt::ActorBits(process));
    ++at;
  }
  EncodeActors(question.about, out.initAbout(Count(question.about)));
}

void EncodeRollAnswer(const replica::RollAnswer& answer,
                      peer_wire::PeerMessage::RollAnswer::Builder out) {
  EncodeRoll(answer, out.initRoll());
  out.setLinked(answer.linked);
  out.setEvents(AsData(answer.events.Encode()));
  EncodeActors(answer.alive, out.initAlive(Count(answer.alive)));
  EncodeActors(answer.of_members, out.initOfMembers(Count(answer.of_members)));
}

absl::StatusOr<replica::RollQuestion> DecodeRollQuestion(
    peer_wire::PeerMessage::RollQuestion::Reader in) {
  replica::RollQuestion question;
  DOVETAIL_RETURN_IF_ERROR(DecodeRoll(in.getRoll(), question));
  question.ring = {in.getEpoch(), {in.getRingHigh(), in.getRingLow()}};
  if (in.getMembers().size() > replica::kMembersMax) {
    return Malformed("number of ring members exceeds the limit");
  }
  for (const auto member : in.getMembers()) {
    DOVETAIL_ASSIGN_OR_RETURN(
        question.members[replica::NodeId{member.getNode()}],
        DecodeActor(member.getActor()));
  }
  DOVETAIL_ASSIGN_OR_RETURN(question.about, DecodeActors(in.getAbout()));
  return question;
}

absl::StatusOr<replica::RollAnswer> DecodeRollAnswer(
    peer_wire::PeerMessage::RollAnswer::Reader in) {
  replica::RollAnswer answer;
  DOVETAIL_RETURN_IF_ERROR(DecodeRoll(in.getRoll(), answer));
  answer.linked = in.getLinked();
  DOVETAIL_ASSIGN_OR_RETURN(answer.alive, DecodeActors(in.getAlive()));
  DOVETAIL_ASSIGN_OR_RETURN(answer.of_members, DecodeActors(in.getOfMembers()));
  DOVETAIL_ASSIGN_OR_RETURN(answer.events, DecodeEvents(in.getEvents()));
  return answer;
}

}  // namespace dovetail::net

#include "net/wire/peer_forward.h"

#include <utility>
#include <variant>
#include <vector>

#include "crdt/check.h"
#include "crdt/limits.h"
#include "net/wire/client_codec.h"
#include "net/wire/peer_parts.h"

namespace dovetail::net {

using peer_parts::DecodeActor;
using peer_parts::DecodeBytes;
using peer_parts::DecodeTicket;
using peer_parts::Malformed;

absl::StatusOr<replica::Forward> DecodeForward(
    peer_wire::PeerMessage::Forward::Reader in) {
  replica::Forward forward;
  DOVETAIL_ASSIGN_OR_RETURN(forward.ticket, DecodeTicket(in.getTicket()));
  forward.number = in.getNumber();
  DOVETAIL_ASSIGN_OR_RETURN(forward.receiver, DecodeActor(in.getReceiver()));
  DOVETAIL_ASSIGN_OR_RETURN(ExecuteCall call, DecodeExecute(in.getRequest()));
  if (forward.number == 0 || call.operations.size() != 1) {
    return Malformed(
        "forwarded request must have a nonzero number and exactly one "
        "operation");
  }
  DOVETAIL_ASSIGN_OR_RETURN(ClientOperation operation,
                            std::move(call.operations.front()));
  if (auto* write = std::get_if<replica::WriteRequest>(&operation)) {
    write->author = replica::AuthorId{in.getAuthor()};
    write->hops = in.getHops();
    write->pipeline = in.getPipeline();
    forward.after = in.getAfter();
    DOVETAIL_ASSIGN_OR_RETURN(
        write->subject,
        DecodeBytes(in.getSubject(), "a subject", crdt::kKeyBytesMax));
    for (const auto sets : in.getGuards()) {
      replica::MemberGuard& guard = write->guards.emplace_back();
      for (const auto set : sets) {
        DOVETAIL_ASSIGN_OR_RETURN(crdt::ObjectId object,
                                  peer_parts::DecodeObject(set));
        DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget(object, {}));
        guard.push_back(std::move(object));
      }
    }
  }
  forward.options = call.options;
  forward.body = std::move(operation);
  return forward;
}

absl::StatusOr<replica::Forwarded> DecodeForwarded(
    peer_wire::PeerMessage::Forwarded::Reader in) {
  replica::Forwarded forwarded;
  DOVETAIL_ASSIGN_OR_RETURN(forwarded.ticket, DecodeTicket(in.getTicket()));
  DOVETAIL_ASSIGN_OR_RETURN(std::vector<ClientResult> results,
                            DecodeResults(in.getReply()));
  if (results.size() != 1)
    return Malformed("forwarded reply must have exactly one result");
  forwarded.reply = std::move(results.front());
  return forwarded;
}

}  // namespace dovetail::net

// What nodes say to each other about homes and commands. It travels as the
// bytes of a CommandMessage (replica/protocol/message.h); the grammar is in
// docs/formats.md. Each may be lost, come twice, or come late.
#ifndef DOVETAIL_REPLICA_COMMANDS_COMMAND_MESSAGE_H_
#define DOVETAIL_REPLICA_COMMANDS_COMMAND_MESSAGE_H_

#include <compare>
#include <cstdint>
#include <optional>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/codec.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/ownership/standing.h"
#include "replica/protocol/command_request.h"
#include "replica/protocol/message.h"

namespace dovetail::replica {

// One process's time as the home of a partition, by one ring.
struct Term {
  uint64_t number = 0;  // 0: there has been none
  NodeId node{};
  crdt::ActorId process{};
  friend auto operator<=>(const Term&, const Term&) = default;
};
void AppendTerm(crdt::Writer& out, const Term& term);
Term ReadTerm(crdt::Reader& in);

// Home, or who wants to be → the other owners: "grant me this term". Sent to
// take over, after each turn that wrote, and to keep the lease. Lost: sent
// again.
struct HomeCall {
  Term term;
  RingStamp ring;
  crdt::ActorId receiver{};  // the process that `needs` was worked out for
  uint64_t round = 0;        // grows with each call
  absl::Duration sent;       // by the caller's steady clock
  // It takes over, and wants to hear what the owner has applied.
  bool claims = false;
  // Else: to be answered once these events are applied there.
  crdt::EventSet needs = {};
  // Of the promise, beyond home_lease; in an answer, as granted.
  absl::Duration extension = absl::ZeroDuration();
  friend bool operator==(const HomeCall&, const HomeCall&) = default;
};

// Owner → caller, after the commit that has the term on stable storage.
struct HomeAnswer {
  enum class Kind : uint8_t {
    kGranted = 0,
    kOutbid,     // it has granted a greater term
    kPromised,   // to the node of `granted`, whose lease runs
    kOtherRing,  // than that of the call
    kFilling,    // it lacks events, and will for a while
    kLeaving,    // unsolicited: the process `call.receiver` is shutting down
  };
  HomeCall call;  // that is answered
  Kind kind = Kind::kGranted;
  Term granted = {};  // the greatest
  // To a claim: its E, and whether a restart may have cost it some of that.
  crdt::EventSet applied = {};
  bool doubts = false;
  // Also to a claim, under a voted ring that names its disk.
  std::optional<Standing> standing = std::nullopt;
  friend bool operator==(const HomeAnswer&, const HomeAnswer&) = default;
};

// Any node → whom it takes for the home: "run these". Numbered as a Forward is,
// so that nothing runs twice. Lost: sent again under the same number.
struct PassedCommands {
  ReadTicket ticket;
  uint64_t number = 0;
  crdt::ActorId receiver{};
  uint8_t hops = 0;  // this one included
  absl::Duration timeout;
  CommandBatch batch;
  friend bool operator==(const PassedCommands&,
                         const PassedCommands&) = default;
};

// The way back. Lost: the client is told that a write may have taken effect.
struct CommandsDone {
  ReadTicket ticket;
  bool goes_on = false;  // no answers yet, but they are being worked on
  NodeId home{};         // where they ran, or were given up
  CommandAnswers answers = {};
  OwnWrites own_writes = {};
  friend bool operator==(const CommandsDone&, const CommandsDone&) = default;
};

// Owner → owner: what the sender knows of the
// receiver's past (doubts.h). Lost: sent again with a claim.
struct Attestation {
  crdt::ActorId receiver{};
  // The process of that node that the sender met before; 0: it knows of none.
  crdt::ActorId predecessor{};
  // The sender met `receiver` before it used this ring. Epoch 0: it did not.
  RingStamp ring;
  friend bool operator==(const Attestation&, const Attestation&) = default;
};

using CommandWord = std::variant<HomeCall, HomeAnswer, PassedCommands,
                                 CommandsDone, Attestation>;

CommandMessage Encode(const CommandWord& word);
// Errors: InvalidArgument.
absl::StatusOr<CommandWord> Decode(const CommandMessage& message);
// Whether a request of the receiver waits for it.
bool IsAnswer(const CommandMessage& message);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_COMMAND_MESSAGE_H_

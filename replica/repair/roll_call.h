// Which processes of nodes are over, so that nothing can be added any more to
// what they counted? A counter's entry that is wholly reset may be taken away
// once somebody has every addition to it (crdt/types/counter.h); what a process
// that has ended had added may lie anywhere.
//
//   asks      a complete owner that has a link to every member: first those
//             that own nothing of the partition, and only when all of them have
//             answered the other owners. What the former hold they hand to the
//             latter and forget: asked the other way round, both might have had
//             nothing when they were asked
//   answers   a member whose links are to the very processes that the question
//             names: nothing comes any more from those before them
//   over      who has minted here, was a member's process, and is linked to
//             nobody; if the asker has all that anybody has of them. Else it
//             gets that by the next sync, and asks again
//   stranger  nobody knows whose process it was. A node that is no member yet
//             takes writes while it is cut off, so what it counted stays
//
// No clock, no time-out and no failure detector says that a process is over:
// while a member is away the call waits. What no member's disk holds counts as
// lost. The knowledge is of the disk as it is: it goes with a restart, with a
// turn that fails, and with the ring.
#ifndef DOVETAIL_REPLICA_REPAIR_ROLL_CALL_H_
#define DOVETAIL_REPLICA_REPAIR_ROLL_CALL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/protocol/roll_message.h"

namespace dovetail::replica {

// What a member goes by when it answers.
struct RollCalled {
  RingStamp ring;
  Processes links;  // its own, with itself among them
  // Processes that are or ever were members'.
  const std::set<crdt::ActorId>& of_members;
  // Of the partition: its events, and what its rows show beyond them.
  const crdt::EventSet& applied;
  const crdt::EventSet& shown;
};
// Cost: O(intervals of nodes' events).
RollAnswer AnswerRoll(const RollQuestion& question, const RollCalled& member);

// The processes of nodes that have minted events of `events`.
std::set<crdt::ActorId> NodesOf(const crdt::EventSet& events);

// One call for one partition, at the asker.
class RollCall {
 public:
  struct Roll {
    NodeId self{};
    // What is asked. Requires: it has every member of the ring, and nobody that
    // the asker is linked to is in question.
    RollQuestion question;
    std::set<NodeId> owners;  // of the partition
    // Of those in question, as far as the asker knows, and hears.
    std::set<crdt::ActorId> of_members;
  };
  explicit RollCall(Roll roll) : roll_(std::move(roll)) {}

  // Whom to ask now, and what: again as long as they have not answered. Nobody
  // once all have.
  std::vector<NodeId> ToAsk() const;
  RollQuestion QuestionFor(NodeId member) const;

  // Whether there is something new to ask, of the same member or of others.
  bool OnAnswer(NodeId from, const RollAnswer& answer);

  bool answered() const { return ToAsk().empty(); }
  const RollQuestion& question() const { return roll_.question; }

  // What came of it, for who has applied `applied` and whose rows show `shown`
  // beyond that. Requires: answered().
  struct Outcome {
    std::set<crdt::ActorId> over;
    std::set<crdt::ActorId> strangers;
    // Else: who has something of them that this node lacks.
    std::optional<NodeId> ahead;
  };
  Outcome Conclude(const crdt::EventSet& applied,
                   const crdt::EventSet& shown) const;

 private:
  enum class Stage : uint8_t { kToBeLinked, kToBeHeard, kHeard };
  struct Member {
    Stage stage = Stage::kToBeLinked;
    crdt::EventSet events;
  };
  Stage StageOf(NodeId member) const;

  Roll roll_;
  std::map<NodeId, Member> heard_;
  std::set<crdt::ActorId> alive_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_ROLL_CALL_H_

// What nodes ask one another to find out whose processes are over
// (roll_call.h).
#ifndef DOVETAIL_REPLICA_PROTOCOL_ROLL_MESSAGE_H_
#define DOVETAIL_REPLICA_PROTOCOL_ROLL_MESSAGE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

// The process that each node is, or was when somebody was linked to it.
using Processes = std::map<NodeId, crdt::ActorId>;

// So many processes at a time: 8 KB of them. What is left has its own call.
inline constexpr size_t kRollProcessesMax = 1'000;

// Complete owner → member: "these are all of us. What do you have of those that
// were before us?" Lost: asked again.
struct RollQuestion {
  crdt::ActorId asker{};  // the process
  uint64_t call = 0;      // of it
  // The member has said that its links are those. What came by older ones may
  // have waited in a line then: it stands before this question.
  bool again = false;
  RingStamp ring;
  Processes members;  // the asker too
  std::set<crdt::ActorId> about;
};

// Member → asker. Lost: as RollQuestion.
struct RollAnswer {
  crdt::ActorId asker{};
  uint64_t call = 0;
  bool again = false;
  // Its ring and its links are those of the question. Else the rest says
  // nothing, and it is asked again.
  bool linked = false;
  // Of those in question: what of them is applied here, or shown by rows; who
  // of them it is linked to, or is itself; and who are or were members'.
  crdt::EventSet events;
  std::set<crdt::ActorId> alive;
  std::set<crdt::ActorId> of_members;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_ROLL_MESSAGE_H_

// Calls rolls (roll_call.h), and answers those of others: the shard's part in
// finding out which processes are over.
//
//   OnPeerUp    a process that connects is not over
//   Round       once a second: asks again who has not answered
//   Call        begins one for a partition, if every member is in reach and
//               knows the question
//   OnQuestion  answers
//   OnAnswer    asks the next ones, or comes to an end
//   OnPlacement nothing of what was found out holds by another ring
#ifndef DOVETAIL_REPLICA_REPAIR_ROLL_CALLER_H_
#define DOVETAIL_REPLICA_REPAIR_ROLL_CALLER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "replica/repair/roll_call.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Calls of a shard at a time: each is a question to each member and its answer,
// twice.
inline constexpr size_t kRollsAtOnce = 16;

class RollCaller {
 public:
  explicit RollCaller(ShardCore& core) : core_(core) {}

  void OnPeerUp(NodeId peer);
  void Round();
  // Requires: this node has all of the partition. True: nobody is left of whom
  // it is not known, and EntryNotes::over has those who are.
  bool Call(Partition& partition);
  void OnQuestion(NodeId from, PartitionId partition,
                  const RollQuestion& question);
  // True: as Call.
  bool OnAnswer(NodeId from, PartitionId partition, const RollAnswer& answer);
  void OnPlacement();

  // Whether nobody else has to be asked.
  bool IsAlone() const;
  // Whether this node is linked to the process, or is it.
  bool IsAlive(crdt::ActorId process) const;
  // Whether a call has found nobody who knows whose it was.
  bool IsStranger(PartitionId partition, crdt::ActorId process) const;

 private:
  // All members, if they are in reach and can be asked.
  std::optional<Processes> Present() const;
  absl::Status LoadMembers();
  void Ask(PartitionId partition, const RollCall& call);
  bool Conclude(Partition& partition, const RollCall& call);

  ShardCore& core_;
  std::map<PartitionId, RollCall> calls_;
  uint64_t last_call_ = 0;
  std::map<PartitionId, std::set<crdt::ActorId>> strangers_;
  // The processes that have run on this disk. Only its own disk proves that a
  // process has ended: a former member may be cut off and still incrementing.
  std::set<crdt::ActorId> of_members_;
  bool members_loaded_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_ROLL_CALLER_H_

// The grantor's side of the lease protocol (homes.h). It answers each HomeCall
// with a HomeAnswer, as an acceptor does in Paxos.
//
// Invariant: the terms that an owner grants for a partition never decrease, and
// its promises to different nodes never overlap in time.
//
//  - It grants a term unless it has granted a higher one, and syncs the term to
//    disk before it answers.
//  - Each grant is a promise to grant no other node a term for the length of a
//    lease (lease_times.h). A restarted node does not know when it last
//    promised, so it first waits that long.
//  - It confirms a call once it has applied all events that the call names.
//  - Each grant says whether the owner may have lost writes (doubts.h).
#ifndef DOVETAIL_REPLICA_COMMANDS_GRANTS_H_
#define DOVETAIL_REPLICA_COMMANDS_GRANTS_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/event_set.h"
#include "replica/commands/command_message.h"
#include "replica/commands/doubts.h"
#include "replica/commands/lease_times.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Asks a peer for what this node lacks of a partition.
using PullFrom = std::function<void(NodeId, PartitionId)>;

class Grants {
 public:
  Grants(ShardCore& core, Doubts& doubts, PullFrom pull)
      : core_(core), doubts_(doubts), pull_(std::move(pull)) {}

  // Errors: of the storage; DataLoss.
  absl::Status Open();

  const Term& granted(PartitionId partition) const;
  // Whether `term` could be granted now, or why not.
  HomeAnswer::Kind Judge(PartitionId partition, const Term& term) const;
  // Whether this process has promised another node, and that still holds.
  bool IsBound(PartitionId partition) const;
  // Requires: Judge says so.
  void Grant(PartitionId partition, const Term& term, absl::Duration extension);
  absl::Duration PromisedUntil(PartitionId partition) const;

  // Answers it, at once or when the events have come. `own`: the term that this
  // node is claiming, if any. Returns whether the caller's is granted.
  bool OnCall(NodeId from, PartitionId partition, HomeCall call,
              const Term& own);
  void OnApplied(PartitionId partition);
  void OnTurnCommitted() { stored_in_turn_.clear(); }
  // Returns the partitions whose terms are not on disk after all.
  std::vector<PartitionId> OnTurnFailed();

 private:
  struct Promise {
    Term term;
    bool stored = true;
    absl::Duration until;
    // Calls whose events have not all come: the oldest, so that one is answered
    // however quickly others follow, and the newest.
    std::vector<HomeCall> unmet;
  };

  bool IsStored(PartitionId partition, const Term& term) const;
  void Confirm(PartitionId partition, HomeCall call);
  void Send(NodeId to, PartitionId partition, HomeAnswer answer);

  ShardCore& core_;
  Doubts& doubts_;
  const PullFrom pull_;
  const LeaseTimes times_{core_};
  std::map<PartitionId, Promise> promises_;
  std::vector<PartitionId> stored_in_turn_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_GRANTS_H_

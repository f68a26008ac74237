// One write in flight: how it makes its deltas, whom it sends them to, and
// whose acknowledgements count. write_coordinator.h decides when each step
// runs.
#ifndef DOVETAIL_REPLICA_REQUESTS_WRITE_JOB_H_
#define DOVETAIL_REPLICA_REQUESTS_WRITE_JOB_H_

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "crdt/dot.h"
#include "crdt/operation.h"
#include "crdt/path.h"
#include "crdt/session.h"
#include "replica/partition/partition.h"
#include "replica/requests/alarms.h"
#include "replica/requests/conflicts.h"
#include "replica/requests/quorum.h"
#include "replica/requests/relay.h"
#include "replica/requests/replica_set.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

struct WriteJob {
  explicit WriteJob(ReplicaSet who) : set(std::move(who)) {}

  void Take(WriteRequest& request);
  // Runs the operations, the next part of them if they take several.
  absl::StatusOr<MutateOutcome> Mutate(ShardCore& core, RequestId id, Now now);
  void NoteMinted(const crdt::DotRun& minted);

  void SendDelta(ShardCore& core, NodeId node) const;
  // For a write that has no delta of its own; anti-entropy covers their loss.
  void SendCorrections(ShardCore& core) const;
  // Sends it to the next stand-in, if one is left.
  void AskStandIn(ShardCore& core);
  // Unless nobody waits for `absent`.
  void AskStandInFor(ShardCore& core, NodeId absent);
  // Sends it directly to the silent targets of that relay, if it is one.
  void BypassRelay(ShardCore& core, NodeId relay);
  // The same for all relays. Returns whether the write waits for any target.
  bool BypassRelays(ShardCore& core);

  Verdict CountAck(const ShardCore& core, NodeId from);
  Verdict CountFailure(NodeId from);
  // Counts `early_stand_ins`, unless the owners may still do without them.
  Verdict CountStandIns();

  void SetReceipt(const ShardCore& core, const std::vector<NodeId>& nodes);
  absl::Status TooLate() const;

  // The first event of the delta under way.
  crdt::Dot waiting_for() const { return {events.actor, events.first}; }
  bool has_delta() const { return events.count > 0; }
  bool wants_conflicts() const {
    return observation.overwrites == Observation::Overwrites::kReported &&
           !is_rewrite;
  }

  ReplicaSet set;
  PartitionId partition{};
  RequestOptions options;
  Durability durability = Durability::kFsync;
  Patience patience;
  std::vector<crdt::Operation> operations;
  ExpiryCheck expiry;
  bool is_upload = false;
  std::optional<crdt::OperationId> once;
  std::optional<OfflineInfo> offline;
  LostEdits lost_edits = LostEdits::kRefuse;
  AuthorId author = AuthorId::kTrusted;
  std::string subject;
  EventSearch search = EventSearch::kNone;
  Observation observation;
  WriteReply reply;
  bool more = false;
  crdt::Path resume_after;
  crdt::Path expired_after;  // MutateOutcome
  crdt::DotRun events;       // of the delta under way
  std::string delta;         // that one
  // Sent ahead of it, so that whoever acknowledges it has them.
  std::vector<std::string> corrections;
  int waits = 0;  // for a busy link
  Relays relays;
  size_t stand_ins_asked = 0;
  bool stood_in = false;  // for those that were slow
  bool owners_are_late = false;
  std::vector<NodeId> early_stand_ins;  // acknowledged, and not yet counted
  bool awaits_fence = false;
  Tally tally;
  Conflicts conflicts;
  bool is_rewrite = false;
  // Conflicting writes that this one has replaced. They share its outcome.
  std::vector<RequestId> replaced;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_WRITE_JOB_H_

// Writes in flight, in path order:
//
//   Start     mutate the local replica; the delta goes to every other owner
//             (relay.h), and to a stand-in for each that cannot be reached
//   OnAck     count; at W, reply, queue the next part of a long clear, or
//             write once more if the replicas report conflicts (conflicts.h)
//   OnRefuse  count against, and ask a stand-in; when W cannot be met any more,
//             say so. A peer that goes down counts like one that refused
//   OnTimers  mint the next parts of long clears, one a turn; ask stand-ins
//             for owners that are slow; send the delta again to who stays
//             silent, each time after twice as long, for deltas and
//             acknowledgements may get lost; past the deadline: an error that
//             says the write may still take effect
//
// A write with a client's operation id may be a retry of what is applied here;
// it is sent and counted like the first time, since who else has it is not
// known. Several requests may then wait for one delta.
//
// The local write counts as acknowledged at once, since no output leaves the
// shard before the turn is committed; but see deferred_acks.h. Who counts for
// what: replica_set.h.
#ifndef DOVETAIL_REPLICA_REQUESTS_WRITE_COORDINATOR_H_
#define DOVETAIL_REPLICA_REQUESTS_WRITE_COORDINATOR_H_

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/dot.h"
#include "replica/requests/ack_flow.h"
#include "replica/requests/alarms.h"
#include "replica/requests/deferred_acks.h"
#include "replica/requests/no_op_check.h"
#include "replica/requests/replica_set.h"
#include "replica/requests/sealer.h"
#include "replica/requests/write_job.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class WriteCoordinator final : public ShardPart {
 public:
  using ConfirmNoOp = std::function<void(NoOpCheck::Write)>;
  WriteCoordinator(ShardCore& core, Sealer& sealer, DeferredAcks& acks,
                   ConfirmNoOp confirm_no_op)
      : core_(core),
        sealer_(sealer),
        acks_(acks),
        confirm_no_op_(std::move(confirm_no_op)) {}

  // `partition` is that of all operations.
  void Start(RequestId id, const RequestOptions& options, PartitionId partition,
             WriteRequest request, Now now);
  // Who would count for it. Errors: why Start would refuse it now.
  absl::StatusOr<ReplicaSet> Admit(const RequestOptions& options,
                                   PartitionId partition,
                                   const WriteRequest& request) const;
  // For a write that is applied here already: replicates it, and replies.
  void Finish(RequestId id, const RequestOptions& options,
              PartitionId partition, const WriteRequest& request,
              MutateOutcome outcome, Now now);
  // Whether that write is under way and has more to do at this replica.
  bool GoesOn(RequestId id) const {
    const auto job = jobs_.find(id);
    return job != jobs_.end() && job->second.more;
  }
  // Whether an acknowledgement without conflicts may still cause a second
  // write.
  bool has_conflicts() const { return !conflicted_.empty(); }
  void OnAck(NodeId from, PartitionId partition, const Ack& ack);
  void OnRefuse(NodeId from, PartitionId partition, const Refuse& refuse);
  // Its acknowledgements will not come.
  void OnPeerDown(NodeId peer, Now now) override;
  void OnTimers(Now now) override;
  // What ran in this turn and still waits fails.
  void OnTurnFailed(const FailedTurn& why) override;
  void OnTurnCommitted() { ran_in_turn_.clear(); }
  // If this turn wrote for `id`, or looked for something to write, a reply of
  // success vouches for it. What to say instead when its commit failed for
  // `why`.
  std::optional<absl::Status> FailureOf(RequestId id,
                                        const absl::Status& why) const;

  // Others may have to have it: what waits is sent again.
  void OnRing(Now now) override;

  absl::Duration next_deadline() const override {
    return to_continue_.empty() ? alarms_.next() : absl::ZeroDuration();
  }
  size_t in_flight() const override { return jobs_.size(); }

 private:
  using Job = WriteJob;
  using Jobs = std::map<RequestId, Job>;
  // A delta under way, by partition and first event.
  using DeltaName = std::pair<PartitionId, crdt::Dot>;

  Jobs::iterator NewJob(RequestId id, ReplicaSet set,
                        const RequestOptions& options, PartitionId partition,
                        const WriteRequest& request, Now now);
  // After Mint or Publish.
  void Proceed(Jobs::iterator job, bool waits);
  // Mutates and sends; false if the job ended (it has been replied to).
  bool Mint(RequestId id, Job& job, Now now);
  // The second half of that.
  bool Publish(RequestId id, Job& job, MutateOutcome outcome, Now now);
  void ReplyUnchanged(RequestId id, Job& job, Now now);
  void AddToSession(Job& job,
                    const std::optional<MutateOutcome::Minted>& minted);
  // Sends the delta that was minted to everybody concerned.
  void Spread(RequestId id, Job& job, std::string delta, Now now);
  // The receipt names this node. True: an Ack from it is still to come. It is
  // asked again at the end, since the copy may have been dropped and come back.
  bool AwaitOwnFsync(const Job& job);
  // Some are silent: asks stand-ins for them; after that, them again.
  void GoOn(RequestId id, Job& job, Now now);
  void OnVerdict(Jobs::iterator job, Verdict verdict,
                 const absl::Status& refusal);
  // At W. Returns false if the conflicts leave nothing to do.
  bool ResolveConflicts(Jobs::iterator job);
  // Of the delta with that event; jobs_.end() if it has been answered.
  Jobs::iterator JobOf(PartitionId partition, crdt::Dot event);
  // The job waits for no acknowledgement any more.
  void ForgetDelta(Jobs::iterator job);
  void Succeed(Jobs::iterator job);
  void End(Jobs::iterator job);
  void ContinueOne(Now now);
  // Those that wait for this delta.
  std::vector<RequestId> Waiting(PartitionId partition,
                                 const crdt::DotRun& events) const;

  ShardCore& core_;
  Sealer& sealer_;
  DeferredAcks& acks_;
  const ConfirmNoOp confirm_no_op_;
  AckFlow remote_acks_;
  Jobs jobs_;
  std::set<std::pair<DeltaName, RequestId>> by_delta_;
  std::set<RequestId> conflicted_;
  Alarms<RequestId> alarms_;
  // Long clears whose last part has met its W.
  std::vector<RequestId> to_continue_;
  struct Ran {
    RequestId id{};
    bool sent_before = false;  // so others may have it, whatever happens here
    absl::Status Failed(const absl::Status& why) const;
  };
  // Also those that have been replied to; long clears perhaps twice.
  std::vector<Ran> ran_in_turn_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_WRITE_COORDINATOR_H_

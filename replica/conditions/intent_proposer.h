// The conditional batches and the linearizable Redis writes of one partition,
// at its leaseholder. As in Multi-Paxos, nothing is applied before a majority
// has it as an intent. Each step ends when a majority confirms the term and the
// step's events (homes.h):
//
//   verify   In a new term, or after a failure. Then the greatest intent that
//            was here before is proposed again if its events are here too. All
//            others, and one that lacks events, were never confirmed.
//   propose  Plans the waiting batches and commands, and writes their deltas as
//            one intent. Failed conditions are answered when this ends.
//   apply    Applies the deltas. Each write is answered at its own W.
//
// The next intent replaces this one, so it waits for the end of `apply`.
//
// Each `verify` begins a new writer for the deltas, and the next intent holds
// the last word (crdt/last_word.h) of the one before. Otherwise its counter
// entries would stay after they were reset.
#ifndef DOVETAIL_REPLICA_CONDITIONS_INTENT_PROPOSER_H_
#define DOVETAIL_REPLICA_CONDITIONS_INTENT_PROPOSER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/commands/command_runner.h"
#include "replica/commands/homes.h"
#include "replica/commands/intent.h"
#include "replica/conditions/batch_planner.h"
#include "replica/requests/write_coordinator.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

struct HeldBatch {
  HeldBatch(ClientRequest its_request, absl::Duration now);

  WriteRequest& write() { return std::get<WriteRequest>(request.body); }
  // With the time that is left.
  ClientRequest Release(absl::Duration now);

  ClientRequest request;
  absl::Duration came;
  // Before its timeout, so that "nothing was written" gets back in time.
  absl::Duration gives_up_at;
};

class IntentProposer {
 public:
  // The references must outlive the lane.
  struct Setup {
    ShardCore& core;
    Homes& homes;
    WriteCoordinator& writes;
    CommandRunner& commands;
    // As for a peer's delta.
    std::function<absl::StatusOr<ApplyOutcome>(PartitionId, const crdt::Delta&,
                                               absl::string_view)>
        apply;
  };
  IntentProposer(const Setup& setup, PartitionId partition);

  void Add(HeldBatch batch) { queue_.push_back(std::move(batch)); }
  // Whether the record holds more than one empty intent, or its proposer is out
  // of reach: that may hold a later one, which nothing has outbid.
  absl::StatusOr<bool> IsUnfinished();
  // The objects that an intent may still write. Errors: Unavailable if any may.
  absl::StatusOr<std::set<crdt::ObjectId>> FindPendingObjects();
  // Completes or drops those, also if no batch comes.
  void Tidy() { wants_tidy_ = true; }

  // Before the commit. Returns the batches that need another leaseholder.
  std::deque<HeldBatch> Advance();
  // Answers the batches whose time is over.
  void Expire();
  bool is_busy() const { return step_ != Step::kNone || !queue_.empty(); }
  size_t in_flight() const { return queue_.size() + planned_.size(); }

  static PartitionId PartitionOfWrite(RequestId id) {
    return static_cast<PartitionId>(static_cast<uint64_t>(id) >> 32);
  }
  void OnIntentWritten(RequestId id, const absl::Status& status);
  void OnTurnFailed(const absl::Status& why);
  void OnTurnEnded() { began_in_turn_ = false; }

 private:
  enum class Step : uint8_t { kNone, kVerify, kPropose, kApply };
  struct Planned {
    HeldBatch batch;
    absl::StatusOr<MutateOutcome> outcome;
  };

  Partition& partition() const { return core_.Get(partition_); }
  bool HasCommands() const {
    return !setup_.commands.queues().waiting(partition_).empty();
  }
  bool IsProposerGone(const std::vector<StoredIntent>& stored) const;
  absl::Status Begin();
  absl::Status Verify(const std::vector<StoredIntent>& stored);
  absl::Status AddLastWords(const std::vector<StoredIntent>& stored);
  void PlanQueued();
  void PlanBatches(BatchPlanner& planner);
  absl::Status Propose(crdt::EventSet events,
                       Durability durability = Durability::kFsync);
  absl::Status Apply();
  absl::StatusOr<crdt::EventSet> ApplyDeltas();
  crdt::Timestamp Stamp(crdt::Timestamp observed);
  absl::Status OnConfirmed();
  void Await(Step step, crdt::EventSet events);
  void EndCycle();
  // `in_doubt`: the intent may still be completed.
  void Abort(const absl::Status& why, bool in_doubt);
  void Fail(const Planned& planned, const absl::Status& why, bool in_doubt);
  absl::Status Unconfirmed() const;

  const Setup& setup_;
  ShardCore& core_;
  const PartitionId partition_;
  const crdt::ObjectId record_;

  std::deque<HeldBatch> queue_;
  bool wants_tidy_ = false;
  bool commands_go_first_ = false;

  // Since the last `verify`; without a term it needs another.
  IntentBallot ballot_;
  std::vector<crdt::Dot> found_;  // the intents that were here
  crdt::Dot next_event_;
  crdt::EventSet confirmed_;  // E, as a majority has it

  Step step_ = Step::kNone;
  Homes::Mark mark_;
  crdt::EventSet at_mark_;  // E
  absl::Duration deadline_;
  bool began_in_turn_ = false;
  uint32_t intents_written_ = 0;
  std::optional<RequestId> intent_write_;
  std::vector<std::string> deltas_;
  std::vector<Planned> planned_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CONDITIONS_INTENT_PROPOSER_H_

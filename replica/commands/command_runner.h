// Runs commands at the home of their partition.
//
// A command is planned over the rows, and the next command sees its operations.
// A batch is answered when its writes have met their W and the owners have
// confirmed the home (homes.h); one that wrote nothing, at the end of its turn.
//
// In a linearizable database, the commands that write wait for the partition's
// next intent (conditions/intent_proposer.h), which has them planned together.
// A home that fails then leaves no write behind that could merge in later.
// Other writes, and those too large for an intent, are applied in the turn in
// which they are planned.
//
// Reads run at once, as if before the pending intent. They wait for a
// predecessor's intent, which may have been shown already. And one that finds a
// key expired waits until no intent can extend it.
//
// A write that takes several deltas takes several turns. Other commands on its
// keys wait until it is done, and those on other keys do not.
//
// A command that waits for its key to change has its answer already, and is
// *parked* with it. It holds nothing meanwhile.
//
// How much a command reads and writes does not show in its words, so it is
// counted here: a batch ends early when it has done enough, and others wait
// when a turn has, or when many bytes are on their way to the owners.
#ifndef DOVETAIL_REPLICA_COMMANDS_COMMAND_RUNNER_H_
#define DOVETAIL_REPLICA_COMMANDS_COMMAND_RUNNER_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replica/commands/homes.h"
#include "replica/commands/intent_queues.h"
#include "replica/commands/working_state.h"
#include "replica/protocol/command_request.h"
#include "replica/requests/alarms.h"
#include "replica/requests/bucket_defaults.h"
#include "replica/requests/write_coordinator.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class CommandRunner final : public ShardPart {
 public:
  CommandRunner(ShardCore& core, Homes& homes, WriteCoordinator& writes)
      : core_(core), homes_(homes), writes_(writes) {}

  // Requires: `id` is new; all keys lie in `partition`; `options` say all.
  void Start(uint64_t id, PartitionId partition, CommandBatch batch,
             const CommandOptions& options);
  // What Homes says of the partition has changed.
  void OnHomeChanged(PartitionId partition);
  // Before the commit: goes on with what has waited for a write.
  void GoOn();
  struct Done {
    uint64_t id = 0;
    CommandAnswers answers;
    OwnWrites own_writes;
    // The lease ended before its first command ran.
    std::optional<CommandBatch> unrun;
  };
  // After it: takes the replies to its writes, and returns the
  // batches that are done.
  std::vector<Done> Finish(const std::vector<ClientReply>& written);
  bool HasWork() const { return !to_go_on_.empty() || !to_look_at_.empty(); }
  // Whether a command is under way that writes in several turns.
  bool HasLongWrite() const { return !held_.empty(); }

  // --- For the partition's IntentProposer ---

  IntentQueues& queues() { return queues_; }
  // Adds the deltas of as many waiting commands as fit.
  void PlanWaiting(PartitionId partition, IntentBuilder& intent);
  // Of the deltas that OnIntentApplied will replicate.
  crdt::EventSet ProposedEvents(PartitionId partition);
  void OnIntentApplied(PartitionId partition, const Term& term);
  // `in_doubt`: it may still be completed.
  void OnIntentAborted(PartitionId partition, const absl::Status& why,
                       bool in_doubt);
  // They try again in the next turn.
  void ResumeWaiting(PartitionId partition);
  void FailWaiting(PartitionId partition, const absl::Status& why);

  void OnTimers(Now now) override;
  void OnTurnFailed(const FailedTurn& why) override;
  absl::Duration next_deadline() const override { return alarms_.next(); }

 private:
  // Commands that are written together: one, or all of a transaction.
  struct Span {
    size_t first = 0;
    size_t end = 0;
  };
  struct ProposedWrite {
    Span span;
    MutateOutcome outcome;
  };
  // What keeps a job's next span out of an intent.
  enum class Obstacle : uint8_t {
    kNone,
    kTooLarge,      // by its operations, so it is checked again
    kOverLimit,     // by its delta; the direct write may fail too
    kLacksOrder,    // an intent would take back the steps that build it
    kLargeExpired,  // deleting that object would fill many intents
  };
  struct Job {
    PartitionId partition{};
    CommandBatch batch;
    CommandOptions options;
    CommandAnswers answers;
    size_t answer_bytes = 0;
    size_t work = 0;   // as WorkingState counts it
    bool runs = true;  // else it waits for its writes at the most
    bool has_lost_lease = false;
    bool has_deadline = false;
    Obstacle obstacle = Obstacle::kNone;
    crdt::ObjectId expired;  // of kLargeExpired
    // The first answer that holds only if the pending intent is confirmed.
    std::optional<size_t> proposed_from;
    std::vector<ProposedWrite> proposed;
    // Of `current`, which holds its keys meanwhile: what is yet to be started,
    // and the write that it waits for.
    std::list<WriteRequest> steps;
    std::optional<RequestId> step;
    Span current;
    bool holds = false;
    size_t writes_open = 0;
    std::vector<Span> written;
    std::optional<Homes::Mark> mark;  // of its last write
    crdt::Dot last_event;             // by then
    OwnWrites own_writes;
    std::optional<uint64_t> parked_at;  // the print of its key
    Patience patience;
  };
  struct Planned {
    std::vector<crdt::Operation> operations;
    bool one_delta = false;
    bool again = false;  // in the next turn; nothing has come of it
    bool has_met_expired = false;
  };
  struct Write {
    uint64_t job = 0;
    Span span;
    size_t bytes = 0;
    bool follows = false;  // another of the same commands
  };
  using Key = std::pair<std::string, std::string>;  // bucket and key
  // To take back the planning of a span.
  struct Savepoint {
    size_t answers = 0;
    size_t answer_bytes = 0;
    size_t work = 0;
    uint64_t commands_run = 0;
  };

  static bool IsStrict(const Job& job) {
    return job.options.quorums == Quorums::kStrict;
  }
  void Run(uint64_t id, Job& job);
  // nullopt: the job has run all that it will, or is noted as waiting.
  std::optional<Span> NextSpan(uint64_t id, Job& job);
  bool Writes(const Job& job, Span span) const;
  bool UsesIntents(const Job& job) const;
  bool NeedsIntent(const Job& job, Span span);
  void AwaitIntent(uint64_t id, Job& job);
  // Returns whether the job may go on in this intent.
  bool ProposeNext(uint64_t id, Job& job, IntentBuilder& intent);
  // nullopt: not in this intent.
  absl::StatusOr<std::optional<MutateOutcome>> AddToIntent(
      Job& job, Planned planned, IntentBuilder& intent);
  void FailProposed(uint64_t id, Job& job, const absl::Status& why,
                    bool in_doubt);
  void FailRest(uint64_t id, Job& job, const absl::Status& why);
  Savepoint Save(const Job& job) const;
  void RollBack(Job& job, const Savepoint& to);
  void SetDeadline(uint64_t id, Job& job, absl::Duration after);
  // If it has to, it is noted as waiting.
  bool WaitsForWrites(uint64_t id, const Job& job, Span span);
  bool WaitsForTurn(uint64_t id);
  // Returns whether the job may go on in this turn.
  bool RunNext(uint64_t id, Job& job, Span span);
  void DeleteExpired(Job& job, Span span);
  std::vector<Key> KeysOf(const Job& job, Span span) const;
  // Adds their answers, unless there is no room for these.
  absl::StatusOr<Planned> Plan(uint64_t id, Job& job, Span span);
  absl::StatusOr<Planned> PlanOver(WorkingState& state, uint64_t id, Job& job,
                                   Span span);
  absl::Status Park(uint64_t id, Job& job);
  void Unpark(uint64_t id, Job& job);
  void WakeParked();
  void StartStep(uint64_t id, Job& job);
  RequestId OpenWrite(uint64_t id, Job& job, Span span, size_t bytes);
  void MarkWritten(uint64_t id, Job& job, crdt::Dot last_event);
  void EndMark(uint64_t id, const Job& job);
  void LetGo(Job& job);
  void OnWritten(RequestId write, absl::Status status);
  // Whether it can be answered; then what is not confirmed has become an error.
  bool Conclude(Job& job);

  ShardCore& core_;
  Homes& homes_;
  WriteCoordinator& writes_;
  std::map<uint64_t, Job> jobs_;
  std::set<std::pair<PartitionId, uint64_t>> unconfirmed_;
  std::map<RequestId, Write> open_;
  uint64_t next_write_ = 1;
  IntentQueues queues_{core_, homes_};
  std::set<Key> held_;
  std::set<uint64_t> wait_for_writes_;  // that hold their keys, or the room
  size_t open_bytes_ = 0;
  size_t turn_work_ = 0;
  bool builds_order_ = false;  // in this turn, which then runs nothing more
  std::set<uint64_t> to_go_on_;
  std::set<uint64_t> to_look_at_;
  // By partition: prints of keys, and jobs.
  std::map<PartitionId, std::set<std::pair<uint64_t, uint64_t>>> parked_;
  size_t parked_count_ = 0;
  uint64_t watches_made_ = 0;
  // Commands that this turn answered from its rows alone.
  std::vector<std::pair<uint64_t, Span>> read_in_turn_;
  Alarms<uint64_t> alarms_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_COMMAND_RUNNER_H_

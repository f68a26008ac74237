// Runs commands at the home of their partition.
//
// A command is planned over the rows and its operations are written in the same
// turn, as an ordinary write, so the next command sees them. A batch is
// answered when its writes have met their W and the owners have confirmed the
// home (homes.h); one that wrote nothing, at the end of its turn.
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
#include "replica/commands/working_state.h"
#include "replica/protocol/command_request.h"
#include "replica/requests/alarms.h"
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
             const RequestOptions& options);
  // What Homes says of the partition has changed.
  void OnHomeChanged(PartitionId partition);
  // Before the commit: goes on with what has waited for a write.
  void GoOn();
  struct Done {
    uint64_t id = 0;
    CommandAnswers answers;
    OwnWrites own_writes;
  };
  // After it: takes the replies to its writes, and returns the
  // batches that are done.
  std::vector<Done> Finish(const std::vector<ClientReply>& written);
  bool HasWork() const { return !to_go_on_.empty() || !to_look_at_.empty(); }
  // Whether a command is under way that writes in several turns.
  bool HasLongWrite() const { return !held_.empty(); }

  void OnTimers(Now now) override;
  void OnTurnFailed(const FailedTurn& why) override;
  absl::Duration next_deadline() const override { return alarms_.next(); }

 private:
  // Commands that are written together: one, or all of a transaction.
  struct Span {
    size_t first = 0;
    size_t end = 0;
  };
  struct Job {
    PartitionId partition{};
    CommandBatch batch;
    RequestOptions options;
    CommandAnswers answers;
    size_t answer_bytes = 0;
    size_t work = 0;   // as WorkingState counts it
    bool runs = true;  // else it waits for its writes at the most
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
  };
  struct Write {
    uint64_t job = 0;
    Span span;
    size_t bytes = 0;
    bool follows = false;  // another of the same commands
  };
  using Key = std::pair<std::string, std::string>;  // bucket and key

  static bool IsStrict(const Job& job) {
    return job.options.quorums == Quorums::kStrict;
  }
  void Run(uint64_t id, Job& job);
  // If it has to, it is noted as waiting.
  bool Waits(uint64_t id, const Job& job, Span span);
  std::vector<Key> KeysOf(const Job& job, Span span) const;
  // Adds their answers, unless there is no room for these.
  absl::StatusOr<Planned> Plan(uint64_t id, Job& job, Span span);
  absl::StatusOr<Planned> PlanOver(WorkingState& state, uint64_t id, Job& job,
                                   Span span);
  absl::Status Park(uint64_t id, Job& job);
  void Unpark(uint64_t id, Job& job);
  void WakeParked();
  void StartStep(uint64_t id, Job& job);
  void MarkWritten(uint64_t id, Job& job);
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

// Brings commands to the home of their partition, and the answers back.
//
// A batch runs here, goes to the node that is taken for the home, or waits
// while this one claims to be. Who gets it decides the same way; after three
// hops it pauses before each further one. It is sent again until it is
// answered, under one number, so it runs once. If its receiver is lost, reads
// go elsewhere, and writes fail: they may have taken effect.
#ifndef DOVETAIL_REPLICA_COMMANDS_COMMAND_ROUTER_H_
#define DOVETAIL_REPLICA_COMMANDS_COMMAND_ROUTER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "replica/commands/command_message.h"
#include "replica/commands/command_runner.h"
#include "replica/commands/homes.h"
#include "replica/protocol/command_request.h"
#include "replica/requests/alarms.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class CommandRouter final : public ShardPart {
 public:
  CommandRouter(ShardCore& core, WriteCoordinator& writes, const PullFrom& pull)
      : core_(core), homes_(core, pull), runner_(core, homes_, writes) {}

  Homes& homes() { return homes_; }
  CommandRunner& runner() { return runner_; }

  // `waited`: as in Shard::HandleRequest.
  void Start(CommandRequest request, absl::Duration waited);
  void OnMessage(NodeId from, PartitionId partition,
                 const CommandMessage& message, ClientTag client,
                 absl::Duration waited);
  // As Shard::LeaveHomes.
  bool Leave();
  // `others` may use the homes before these send their calls.
  using OnHomesChanged = absl::FunctionRef<void(const std::set<PartitionId>&)>;
  void BeforeCommit(OnHomesChanged others);
  // Puts what is done into `output`, whether the commit has failed or not.
  void AfterCommit(const std::vector<ClientReply>& written, Output& output);
  // For the end of a turn, also of one without inputs.
  bool HasWork() const { return homes_.HasWork() || runner_.HasWork(); }

  void OnPeerDown(NodeId peer, Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override {
    return HasWork() ? absl::ZeroDuration() : alarms_.next();
  }
  size_t in_flight() const override { return jobs_.size(); }

 private:
  struct Job {
    enum class State : uint8_t { kWaits, kPassed, kRuns, kDone };

    PartitionId partition{};
    CommandBatch batch;  // until it runs
    CommandOptions options;
    // A client of this node has asked, or else another node.
    RequestId id{};
    std::optional<NodeId> from;
    ReadTicket ticket;
    uint8_t hops = 0;
    absl::Duration came;
    State state = State::kWaits;
    Patience patience;
    NodeId to{};
    crdt::ActorId receiver{};
    uint64_t number = 0;
    CommandAnswers answers;
    OwnWrites own_writes;
    NodeId home{};
  };

  Job NewJob(PartitionId partition, CommandBatch batch) const;
  absl::Status Check(const Job& job) const;
  void Begin(Job job, absl::Duration time_left);
  void Route(uint64_t sequence, Job& job);
  void Pass(uint64_t sequence, Job& job);
  void OnPassed(NodeId from, PartitionId partition, PassedCommands passed,
                ClientTag client);
  void OnDone(NodeId from, CommandsDone done);
  bool Writes(const Job& job) const;
  void Fail(uint64_t sequence, Job& job, const absl::Status& why);
  // Those that write get an error that says they may have taken effect.
  void FailPassed(uint64_t sequence, Job& job, absl::string_view why);
  void End(uint64_t sequence, Job& job, CommandAnswers answers, NodeId home);

  ShardCore& core_;
  Homes homes_;
  CommandRunner runner_;
  std::map<uint64_t, Job> jobs_;
  uint64_t next_sequence_ = 1;
  uint64_t sequence_at_leave_ = 0;  // when it was last asked to
  std::set<std::pair<PartitionId, uint64_t>> waiting_;  // for a home
  std::vector<uint64_t> done_;
  Alarms<uint64_t> alarms_;
  // As in forwarder.h; and the tickets that have no answer yet.
  std::map<std::pair<PartitionId, crdt::ActorId>, uint64_t> numbers_;
  std::map<PartitionId, crdt::EventSet> taken_;
  std::set<std::pair<PartitionId, ReadTicket>> under_way_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_COMMAND_ROUTER_H_

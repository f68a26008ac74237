// The simulated cluster as workloads and scripted tests use it: requests with
// callbacks, and time as durations.
#ifndef DOVETAIL_TESTS_SIM_WORLD_DRIVER_H_
#define DOVETAIL_TESTS_SIM_WORLD_DRIVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/splitmix.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

class Driver {
 public:
  // nullopt: its node has died first.
  using OnAnswers = std::function<void(std::optional<replica::CommandAnswers>)>;
  using OnReply = std::function<void(replica::ClientReply)>;
  using OnFollowed = std::function<void(const absl::StatusOr<std::string>&)>;

  // All references must outlive it.
  Driver(uint64_t seed, SimCluster& sim, Scheduler& scheduler,
         dovetail::sim::Trace& trace, Observer& observer);
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  static bool HasSent(replica::RequestId id) {
    return static_cast<uint64_t>(id) / kFirstRequest == 1;
  }

  absl::Duration now() const { return absl::Microseconds(sim_.now_us()); }
  replica::SplitMix& random() { return random_; }
  absl::Duration Between(int64_t least_ms, int64_t most_ms);
  void After(absl::Duration delay, std::function<void()> task);
  // These, and Ask, must not be called from a task or a callback.
  void RunFor(absl::Duration time);
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  void Trace(const std::string& line) const;
  void Violate(const std::string& what) { observer_.OnViolation(what); }
  // As GuaranteeLog::Requires.
  bool Requires(Guarantee guarantee, Excuse excuse = {}) {
    return sim_.history().guarantees().Requires(guarantee, excuse);
  }

  SimCluster& sim() const { return sim_; }
  size_t size() const { return sim_.size(); }
  uint32_t partitions() const { return sim_.partitions(); }
  const replica::ShardOptions& options() const { return sim_.shard_options(); }
  Node& node(size_t id) const { return sim_.node(static_cast<uint32_t>(id)); }
  Machine& machine(size_t id) { return node(id).machine; }
  SimDisk& disk(size_t id) { return node(id).disk; }
  bool runs(size_t id) const { return node(id).running(); }
  // Another with each start; none while it is down.
  crdt::ActorId process(size_t id) const {
    return runs(id) ? node(id).process->actor : crdt::ActorId{};
  }
  // The newest ring that any node has used.
  const replica::CommittedRing& ring() const { return sim_.history().ring(); }
  // Whether all running nodes use the newest ring, and know that its owners are
  // complete.
  bool IsSettled() const;
  // And all nodes run, and that ring is voted.
  bool IsVotedEverywhere() const;

  // --- These require that the node runs ---

  replica::Storage& storage(size_t id) { return node(id).process->storage; }
  replica::Shard& shard(size_t id, replica::PartitionId partition = {}) {
    return sim_.ShardOf(static_cast<uint32_t>(id), partition);
  }
  const replica::Cluster& cluster(size_t id) const {
    return node(id).process->control->cluster();
  }
  // An operator's command.
  absl::Status Do(size_t id, replica::ControlPlane::Input command) {
    return node(id).process->control->Do(command);
  }

  // For a test's direct calls. Their effects go out when the simulation next
  // runs.
  replica::Cluster& Touch(size_t id);
  // Redis commands in database 0, whose keys are in one partition.
  void Send(size_t id, replica::CommandBatch batch, OnAnswers done);
  // For these three, `done` is not called if the node dies.
  void Send(size_t id, replica::PartitionId partition,
            replica::CommandBatch batch,
            std::function<void(replica::CommandReply)> done);
  void Begin(size_t id, replica::ClientRequest request, OnReply done);
  void Follow(size_t id, uint64_t connection, replica::FollowAsk ask,
              OnFollowed done);
  uint64_t NewConnection() { return next_request_++; }
  // Runs until the reply.
  replica::ClientReply Ask(size_t id, replica::ClientRequest request);

  uint64_t commands_answered() const { return commands_answered_; }
  // When a command last failed for lack of a leaseholder.
  absl::Duration homeless_at() const { return homeless_at_; }

 private:
  static constexpr uint64_t kFirstRequest = uint64_t{1} << 57;
  struct OpenCommands {
    size_t node = 0;
    std::function<void(std::optional<replica::CommandReply>)> done;
  };

  void SubmitCommands(replica::PartitionId partition,
                      replica::CommandBatch batch, OpenCommands open);
  void OnCommands(const replica::CommandReply& reply);
  void OnStopped(size_t id);

  SimCluster& sim_;
  Scheduler& scheduler_;
  dovetail::sim::Trace& trace_;
  Observer& observer_;
  replica::SplitMix random_;
  uint64_t next_request_ = kFirstRequest;
  std::map<replica::RequestId, OnReply> requests_;
  std::map<replica::RequestId, OnFollowed> follows_;
  std::map<replica::RequestId, OpenCommands> commands_;
  uint64_t commands_answered_ = 0;
  absl::Duration homeless_at_ = -absl::InfiniteDuration();
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_DRIVER_H_

// The event loop of a simulated node: it runs the server's ControlPlane on the
// simulated network and disk.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SIM_CONTROL_H_
#define DOVETAIL_TESTS_SIM_WORLD_SIM_CONTROL_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/cluster/control_plane.h"
#include "tests/sim/world/node.h"

namespace dovetail::sim {

class SimCluster;

// What a node stores beside its database, as in src/server/data/cluster_file.h.
struct NodeFiles {
  uint64_t incarnation = 0;
  replica::ClusterConfig config;
  replica::VoteState vote = {};
  replica::Announcements announcements = {};

  static std::optional<NodeFiles> ReadFrom(const SimDisk& disk);
  void WriteTo(SimDisk& disk) const;
};

class SimControl final : private replica::NodeIo {
 public:
  using Task = std::function<void(replica::ControlPlane&, replica::Now)>;

  // Of the process that is starting at node `id`.
  SimControl(SimCluster& world, uint32_t id, NodeFiles files,
             replica::DiskId disk);
  void Start();

  // Runs `task` soon, after any pause, unless the process ends first.
  void Queue(Task task);
  // Likewise, for an operator's command.
  void QueueCommand(
      std::function<void(replica::Cluster&, absl::Duration)> command);
  // The same at once.
  absl::Status Do(replica::ControlPlane::Input command);
  void Wake(int64_t at_us);

  bool has_tasks() const { return !tasks_.empty(); }
  const replica::ControlPlane& plane() const { return plane_; }
  const replica::Cluster& cluster() const { return plane_.cluster(); }

 private:
  replica::ControlPlane::Setup MakeSetup(replica::DiskId disk);
  void Run();
  void ReportLoad();
  template <class Content>
  absl::Status Store(bool works, Content& file, const Content& content);

  void Send(replica::ClusterEnvelope envelope) override;
  net::PeerChange LinkTo(replica::NodeId peer) override;
  void UpdateHello(const replica::Applicant& /*self*/) override {}
  void Post(replica::ShardControl::Any input) override;
  void CollectStats(OnStats done) override;
  absl::Status Save(const replica::ClusterConfig& config,
                    const std::vector<replica::MemberRecord>& peers) override;
  absl::Status Save(const replica::Announcements& announcements) override;
  void Notify(const replica::ClusterEvent::Any& event) override;
  void WakeAt(absl::Duration at) override {
    Wake(absl::ToInt64Microseconds(at) + 1);
  }
  std::shared_ptr<const replica::Placement> PlacementFor(
      const replica::ClusterEvent::NewRing& ring) override;

  SimCluster& world_;
  const uint32_t id_;
  Node& node_;
  NodeFiles files_;
  std::deque<Task> tasks_;
  int64_t wake_at_us_ = kNever;
  int64_t ring_at_us_ = 0;
  std::vector<replica::RightsRule> rules_;
  replica::ControlPlane plane_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SIM_CONTROL_H_

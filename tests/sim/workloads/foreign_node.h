// A member's machine that was reinstalled with a wrong member list, and so
// founds another cluster of the same name. It runs the control plane alone, for
// a moment.
//
// Neither side may admit the other or change its configuration. If it has no
// data and no ring of its own, it must be told to join the cluster that lists
// it.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_FOREIGN_NODE_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_FOREIGN_NODE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/cluster/control_plane.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class ForeignNode final : private replica::NodeIo {
 public:
  // Starts under the name of node `id`, whose own process is down, and connects
  // to the members. `kind` chooses its member list and whether it has data.
  ForeignNode(Driver& world, uint32_t id, int64_t kind);

  // Returns whether the message is for this process.
  bool Receive(size_t from, size_t to, const replica::ClusterEnvelope& message);

 private:
  replica::ControlPlane::Setup MakeSetup(int64_t kind);
  replica::Now Clocks() const { return {world_.now(), kEpochMs}; }
  bool IsLinked(uint32_t peer) const;
  // Runs `task` there, if it is still linked.
  void AtPeer(uint32_t peer, const SimControl::Task& task);
  void Stop();

  void Send(replica::ClusterEnvelope envelope) override;
  net::PeerChange LinkTo(replica::NodeId peer) override { return {peer}; }
  void UpdateHello(const replica::Applicant& /*self*/) override {}
  void Post(replica::ShardControl::Any /*input*/) override {}
  void CollectStats(OnStats done) override;
  absl::Status Save(
      const replica::ClusterConfig& /*config*/,
      const std::vector<replica::MemberRecord>& /*peers*/) override {
    return absl::OkStatus();
  }
  absl::Status Save(const replica::Announcements& /*announcements*/) override {
    return absl::OkStatus();
  }
  void Notify(const replica::ClusterEvent::Any& event) override;
  void WakeAt(absl::Duration /*at*/) override {}  // it ends before any timer

  Driver& world_;
  const uint32_t id_;
  const bool has_data_;
  const crdt::ActorId process_;
  // By peer: its process, and its count of connections to this name.
  std::map<uint32_t, std::pair<crdt::ActorId, uint64_t>> links_;
  bool should_adopt_ = false;
  bool adopted_ = false;
  bool stopped_ = false;
  replica::ControlPlane plane_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_FOREIGN_NODE_H_

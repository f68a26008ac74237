// Connects a node's Cluster to its shards, peers and files. The server and the
// simulator both run this class, each with its own NodeIo.
//
// After each input, the shards are told first, then the configuration is
// stored, and only then do peers hear of it.
#ifndef DOVETAIL_REPLICA_CLUSTER_CONTROL_PLANE_H_
#define DOVETAIL_REPLICA_CLUSTER_CONTROL_PLANE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/cluster/cluster.h"
#include "replica/cluster/round_trip_meter.h"
#include "replica/shard/control_input.h"
#include "replica/shard/shard.h"

namespace dovetail::replica {

// Sockets, files and shard queues, or their simulation.
class NodeIo {
 public:
  using OnStats = std::function<void(const std::vector<ShardStats>&, Now)>;

  virtual ~NodeIo() = default;

  virtual void Send(ClusterEnvelope envelope) = 0;
  // The process at the other end of a link that is up.
  virtual ShardControl::PeerChange LinkTo(NodeId peer) = 0;
  // What this node says in its hellos, or requires of others, may have changed.
  virtual void UpdateHello(const Applicant& self) = 0;

  // To every shard, in order. Never dropped.
  virtual void Post(ShardControl::Any input) = 0;
  // Of every shard, after what was posted. `done` runs later, unless the node
  // stops first.
  virtual void CollectStats(OnStats done) = 0;

  // Both are durable when they return.
  virtual absl::Status Save(const ClusterConfig& config,
                            const std::vector<MemberRecord>& peers) = 0;
  virtual absl::Status Save(const Announcements& announcements) = 0;

  // Each event, after the shards have been told. Adopt comes only if the node
  // has no data.
  virtual void Notify(const ClusterEvent::Any& event) = 0;
  // HandleTimers is due at that time, or earlier if that was asked before.
  virtual void WakeAt(absl::Duration at) = 0;

  // Simulated nodes share the result, which is expensive for large rings.
  virtual std::shared_ptr<const Placement> PlacementFor(
      const ClusterEvent::NewRing& ring);
};

class ControlPlane {
 public:
  // As in the constructor of Cluster.
  struct Setup {
    MembershipOptions membership;
    MemberInfo self;
    uint64_t incarnation = 0;
    uint64_t seed = 0;
    ClusterConfig config;  // the shards have been opened with its ring
    Announcements stored;
    Announcement own;
    VotingOptions voting;  // `save_config` is filled in
    Cluster::ComputeRing compute = ComputeShared;
    // If set, the node leaves once it holds nothing, and then calls this.
    std::function<void()> handed_over = nullptr;
  };
  using Input = absl::FunctionRef<absl::Status(Cluster&, absl::Duration now)>;

  // `io` must outlive it, and is not used before Start.
  ControlPlane(Setup setup, NodeIo& io, Now now);

  // Errors: as of Do.
  absl::Status Start(Now now) { return Drain(now); }
  // Runs `input` on the cluster, then acts on its outputs. Errors: of `input`,
  // or Unavailable if its effect could not be stored here.
  absl::Status Do(Input input, Now now);

  // As in Cluster.
  void HandleHello(NodeId peer, const Announcement& hello,
                   crdt::ActorId process, Now now);
  void HandleLink(NodeId peer, bool up, Now now);
  absl::Status HandleMessage(NodeId from, ClusterEnvelope::Kind kind,
                             absl::string_view bytes, Now now);
  void HandleLoad(NodeId from, NodeLoad load, absl::Duration now) {
    cluster_.HandleLoad(from, std::move(load), now);
  }
  const NodeLoad& SetOwnLoad(NodeLoad load, absl::Duration now) {
    return cluster_.SetOwnLoad(std::move(load), now);
  }
  void HandleTimers(Now now);

  // For each frame between shards. Unless it is rejected, they get it. It is on
  // the request path, so it needs no clock.
  enum class Frame : uint8_t { kRejected, kKnownRing, kNewRing };
  Frame CheckFrame(NodeId from, const RingStamp& ring) const;
  // Call after kNewRing.
  void HandlePeerRing(NodeId from, const RingStamp& ring, Now now);

  // Asks the shards what they hold and tells the cluster, as it does by itself
  // each second. `done` is told whether they hold nothing at all.
  void RefreshHoldings(std::function<void(bool empty, Now)> done);

  const Cluster& cluster() const { return cluster_; }
  // Whether a restart would lose a part of the configuration.
  bool unsaved() const { return unsaved_; }

 private:
  absl::Status Drain(Now now);
  void Dispatch(const ClusterEvent::Any& event, absl::Duration now);
  void PollHoldings();
  absl::Status SaveIfDue(absl::Duration now);
  absl::Status SaveConfig(const ClusterConfig& config);

  NodeIo& io_;
  const std::function<void()> handed_over_;
  // The ring that the shards know, and whether they know the one before it.
  std::pair<RingStamp, bool> placed_;
  absl::Duration poll_at_;
  bool has_left_ = false;

  bool unsaved_ = false;
  absl::Duration save_at_;
  // As this process last stored them.
  std::optional<std::pair<ClusterConfig, std::vector<MemberRecord>>> saved_;
  Announcements saved_announcements_;

  RoundTripMeter round_trips_;
  Cluster cluster_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CONTROL_PLANE_H_

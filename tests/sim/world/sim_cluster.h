// A whole cluster in one thread: nodes that run the real replica/ code, frames
// in the real wire encoding, virtual time. It moves things; who checks them is
// an Observer.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SIM_CLUSTER_H_
#define DOVETAIL_TESTS_SIM_WORLD_SIM_CLUSTER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "net/wire/peer_codec.h"
#include "replica/cluster/cluster.h"
#include "replica/options.h"
#include "replica/ownership/placement.h"
#include "tests/sim/drawing/plan.h"
#include "tests/sim/hooks.h"
#include "tests/sim/trace.h"
#include "tests/sim/world/abbreviations.h"
#include "tests/sim/world/history.h"
#include "tests/sim/world/network.h"
#include "tests/sim/world/node.h"
#include "tests/sim/world/scheduler.h"
#include "tests/sim/world/sim_control.h"
#include "tests/sim/world/whole_messages.h"

namespace dovetail::sim {

// Why a process ended; what it means for what its disk had acknowledged.
enum class Death {
  kProcess,  // the disk keeps everything
  kPower,    // the disk may lose what was not synced
  kDisk,     // the disk was replaced, emptied or set back
};

// A part of a write that a shard has run. Which of several requests minted an
// event shows nowhere outside: the node tells (crdt/hooks.h).
struct Ran {
  replica::RequestId id{};  // of a client; or of the shard's own
  replica::PartitionId partition{};
  crdt::DotRun minted;       // of length 0: it changed nothing
  bool duplicate = false;    // it had been here before, under its id
  bool more = false;         // its next part comes in a later turn
  bool first_alone = false;  // this is what it found expired, and no more
  bool read = false;         // no write, but a read that has waited behind one
  bool confirmed = false;    // a majority was asked whether its object expired
  bool rewrite = false;      // it runs again, over what replicas have named
};

// Called at the places where an invariant can be checked. `shard` is in the
// middle of a turn in Before/After, between turns in the others.
class Observer {
 public:
  virtual ~Observer() = default;
  virtual void BeforeRequest(uint32_t /*node*/, replica::Shard& /*shard*/,
                             const replica::ClientRequest& /*request*/) {}
  virtual void BeforeMessage(uint32_t /*node*/, replica::Shard& /*shard*/,
                             const replica::Message& /*message*/) {}
  virtual void AfterMessage(uint32_t /*node*/, replica::Shard& /*shard*/,
                            uint32_t /*from*/,
                            const replica::Message& /*message*/) {}
  virtual void BeforePeerDown(uint32_t /*node*/, replica::Shard& /*shard*/) {}
  virtual void BeforePlacement(uint32_t /*node*/, replica::Shard& /*shard*/) {}
  // It is passed on, and known by this ticket.
  virtual void OnPassedOn(uint32_t /*node*/, uint32_t /*to*/,
                          replica::RequestId /*id*/,
                          const replica::ReadTicket& /*ticket*/) {}
  // A request of another node is known here by this number from now on.
  virtual void OnTaken(uint32_t /*node*/, replica::Shard& /*shard*/,
                       replica::RequestId /*id*/,
                       const replica::ReadTicket& /*ticket*/) {}
  // A read that had all its answers looks at the local replica again.
  virtual void OnReadResumed(const replica::Shard& /*shard*/,
                             replica::PartitionId /*partition*/,
                             const replica::ReadTicket& /*ticket*/) {}
  // Writes that ran in the call that is over, in their order.
  virtual void OnRan(uint32_t /*node*/, replica::Shard& /*shard*/,
                     const std::vector<Ran>& /*writes*/) {}
  // Before its outputs leave.
  virtual void OnTurn(uint32_t /*node*/, replica::Shard& /*shard*/,
                      const replica::Output& /*output*/) {}
  // The message is about to be encoded and sent; false: it never arrives.
  virtual bool OnSend(uint32_t /*node*/,
                      const replica::Envelope& /*envelope*/) {
    return true;
  }
  // The reply reaches the client.
  virtual void OnReply(uint32_t /*node*/,
                       const replica::ClientReply& /*reply*/) {}
  virtual void OnStopped(uint32_t /*node*/, Death /*death*/) {}
  virtual void OnStarted(uint32_t /*node*/) {}
  // What no fault explains.
  virtual void OnViolation(std::string what) = 0;
};

class SimCluster {
 public:
  // What a scripted test sets instead of the plan.
  struct Overrides {
    std::optional<replica::ShardOptions> shard_options = {};
    std::optional<replica::CommittedRing> first_ring = {};
    std::shared_ptr<const replica::Placement> placement = {};  // without a ring
  };
  // Each may be left out.
  struct Listener {
    std::function<void(const replica::ClientReply&)> on_reply = {};
    std::function<void(const replica::FollowReply&)> on_follow = {};
    std::function<void(const replica::CommandReply&)> on_commands = {};
    std::function<void(uint32_t node)> on_stopped = {};
  };

  // All references must outlive the cluster. `hooks` may be null.
  SimCluster(const Plan& plan, Scheduler& scheduler, Trace& trace,
             hooks::Run* hooks, Observer& observer, const Overrides& overrides);

  const PlanOptions& options() const { return plan_.options; }
  const replica::ShardOptions& shard_options() const { return shard_options_; }
  // Whether database 0 has its default settings. Otherwise it is sloppy.
  bool has_strict_redis() const {
    return options().strict != 0 || options().redis_histories != 0;
  }
  // Adds the buckets that the plan's options need.
  void UpdateBuckets(Lane& lane, replica::BucketDefaults buckets) const;
  History& history() { return history_; }
  // Requires: the node runs, and the plan has a ring.
  SimControl& control(uint32_t node) const {
    return *nodes_[node].process->control;
  }
  uint64_t folded_runs() const { return folded_runs_; }

  uint32_t size() const { return static_cast<uint32_t>(nodes_.size()); }
  uint32_t partitions() const { return placement_->partitions(); }
  bool has_redis_types() const { return plan_.options.redis != 0; }
  // The newest; a node may not have heard of it yet.
  const replica::Placement& placement() const { return *placement_; }
  const replica::Placement& PlacementAt(uint32_t node,
                                        replica::PartitionId partition) const;
  // Whether it was ever another than the first.
  bool ring_changed() const { return ring_changed_; }
  // Whether all running nodes have known the newest since then.
  bool RingKnownSince(int64_t at_us) const;
  const replica::RingStamp& newest_ring() const { return newest_ring_; }
  // Whether who has all by `later` has what a quorum acknowledged by `ring`, or
  // did so when all knew that ring. Of two that were committed at once one is
  // void; and in a cluster that is cut apart the owners by one ring may hear
  // nothing of those by the one before the last
  // (docs/limits.md).
  bool Follows(const replica::RingStamp& later, const replica::RingStamp& ring,
               bool all_knew) const;
  // When a node last began by another ring than the newest.
  int64_t late_start_us() const { return late_start_us_; }
  // Whether what was acknowledged by `ring` at that time may be missed: since
  // then an operator has put a ring on one whose owners lacked something, or
  // had not said that they have all, or given disks for lost; or had done so
  // already, and `ring` is older.
  bool MayBeMissed(const replica::RingStamp& ring, int64_t at_us) const {
    return at_us <= loose_us_ || ring.epoch < loose_epoch_;
  }
  // What keeps nodes from reaching one another and having one configuration;
  // empty if nothing does, and where there is no ring.
  std::string GossipDiffers() const;
  // Which node has not heard that nothing is on its way any more. Requires:
  // all run.
  std::string RingUnsettled() const;
  // Whether it owns the partition and does not know that it has all of it.
  bool IsBeingFilled(uint32_t node, replica::PartitionId partition);
  // By what ring the node goes; epoch 0: none.
  const replica::RingStamp& RingAt(uint32_t node,
                                   replica::PartitionId partition) const;
  // What it fills in where a request says nothing.
  const replica::BucketProperties& BucketAt(
      uint32_t node, replica::PartitionId partition) const {
    return nodes_[node].process->lanes[LaneOf(node, partition)].bucket;
  }
  // Those in the same region as `node`, or in the same zone of it: a bit mask.
  uint64_t RegionMates(uint32_t node) const;
  uint64_t ZoneMates(uint32_t node) const;
  Node& node(uint32_t id) { return nodes_[id]; }
  Network& network() { return network_; }
  replica::Shard& ShardOf(uint32_t node, replica::PartitionId partition);

  void StartAll();
  // A client's request arrives. False: nobody listens.
  bool Submit(uint32_t node, replica::ClientRequest request);
  // Likewise of an edge, and of a Redis client. Require: the node runs.
  void Follow(uint32_t node, replica::FollowRequest request);
  void SubmitCommands(uint32_t node, replica::CommandRequest request);
  void Listen(Listener listener) { listeners_.push_back(std::move(listener)); }
  void PushToAll(uint32_t node, const Input& input);
  // Without a ring: for the processes that start from now on.
  void SetPlacement(std::shared_ptr<const replica::Placement> placement) {
    placement_ = std::move(placement);
  }
  // Runs something on a lane between turns, as an administrator could.
  void Control(uint32_t node, absl::FunctionRef<void(replica::Shard&)> action);

  // --- Processes ---
  // Ends the process, and starts another after `down_us`. `lose_permille`: how
  // many of the un-synced batches a power failure takes; 0: it was no power
  // failure.
  void Crash(uint32_t node, int64_t lose_permille, int64_t down_us);
  // Likewise, after the last turn and the fsync of a clean stop.
  void Stop(uint32_t node, int64_t down_us);
  // Likewise; its disk may be damaged while it is down.
  void CrashWithDisk(uint32_t node, int64_t down_us);
  // Likewise, and replaces the disk while it is down.
  void ReplaceDisk(uint32_t node, SimDisk disk, int64_t down_us);
  void Start(uint32_t node);
  void Pause(uint32_t node, int64_t for_us);
  void Blink(uint32_t node, uint32_t peer);
  // An operator at `node` stages what PlanEvent says for `subject`, or commits
  // what is staged there; what makes no sense is refused. So is a commit while
  // data is on its way, unless it is forced.
  void Stage(uint32_t node, uint32_t subject, int64_t change);
  void Commit(uint32_t node, bool force);
  // See PlanOptions::votes.
  bool CanVote() const {
    return plan_.options.votes != 0 &&
           now_us() >= plan_.options.unvoted_until_us;
  }
  // What it says cannot be had in some clusters, and is refused.
  void SetBucket(uint32_t node, const BucketSays& says);
  void ChangeRights(uint32_t node, const RightsSay& say);
  void CutBetween(uint32_t from, uint32_t to, int64_t for_us);
  void HealLinks();
  void Mend(uint32_t from, uint32_t to);
  // Ends every fault, starts who is down.
  void HealAll();
  // Where damage took what no other node and no log has, an operator gives it
  // up (--accept-loss). Returns whether there was any.
  bool AcceptLosses();
  bool losses_accepted() const { return shard_options_.accept_loss; }
  // The same for the nodes of a bit mask; cuts off the others from them.
  void HealCore(uint64_t nodes);

  uint64_t turns() const { return turns_; }
  int64_t now_us() const { return scheduler_.now_us(); }
  // With the events of seals and folds in their place.
  crdt::EventSet Expanded(replica::PartitionId partition,
                          const crdt::EventSet& events) const {
    return abbreviations_.Expanded(partition, events);
  }
  crdt::EventSet AppliedAt(const replica::Shard& shard,
                           replica::PartitionId partition) const {
    return Expanded(partition, shard.ContextOf(partition).applied);
  }
  crdt::EventSet DurableAt(const replica::Shard& shard,
                           replica::PartitionId partition) const {
    return Expanded(partition, shard.DurableOf(partition));
  }

  // If set, they choose messages that are lost.
  std::function<bool(size_t from, size_t to, const replica::Message&)> drops;
  std::function<bool(size_t from, size_t to, const replica::ClusterEnvelope&)>
      drops_gossip;
  std::function<void(size_t node, const replica::ClusterEvent::Any&)>
      on_cluster_event;
  // Unless this is set, it is a violation if a node refuses a peer's gossip.
  std::function<void(size_t from, size_t to, const absl::Status&)> on_refusal;

 private:
  friend class SimControl;

  // Runs `action` then, unless the node's process has ended.
  template <class Action>
  void WhileRunning(uint32_t id, int64_t at_us, Action action) {
    scheduler_.At(at_us, [this, id, starts = nodes_[id].starts,
                          action = std::move(action)]() mutable {
      if (nodes_[id].running() && nodes_[id].starts == starts) action();
    });
  }
  void EnterNode(uint32_t id) {
    if (hooks_ != nullptr) hooks_->SetNode(id, nodes_[id].starts);
  }
  template <class Callback, class Event>
  void TellListeners(Callback Listener::* callback, const Event& event) {
    for (const Listener& listener : listeners_) {
      if (listener.*callback) (listener.*callback)(event);
    }
  }
  void UpdateFlags(Lane& lane);
  void UpdateRowFormat();
  // A node learns the features before its shards hear of a peer.
  // `done` is an input once the disk has taken its time.
  void AfterDisk(uint32_t node, uint32_t lane, int64_t us, Input done);
  void TraceTurn(uint32_t node, uint32_t lane, size_t inputs,
                 const replica::Output& output);
  void SendFrame(uint32_t from, uint32_t to, std::string bytes,
                 bool reliable = false);
  void OnMessages(uint32_t from, uint32_t to, net::PeerMessages messages);
  bool IsLost(uint32_t from, const replica::Envelope& envelope);
  bool IsOnlyCopyLost(uint32_t node, replica::PartitionId partition);
  void Heal(uint32_t node);
  void Kill(uint32_t node, Death death, int64_t down_us);
  absl::Status Open(uint32_t node);
  void OnFrame(uint32_t from, uint32_t to, const Frame& frame);
  // Requires: the node runs.
  uint32_t LaneOf(uint32_t node, replica::PartitionId partition) const;
  void Push(uint32_t node, uint32_t lane, Input input);
  void Wake(uint32_t node, uint32_t lane, int64_t at_us);
  void Turn(uint32_t node, uint32_t lane);
  void Handle(uint32_t node, Lane& lane, net::Queued queued, replica::Now now);
  void HandleControl(uint32_t node, Lane& lane, Input input, replica::Now now);
  // Who may do again what was taken from him after anybody gave it; empty:
  // nobody.
  std::string RightsBack(const replica::ClusterConfig& config) const;
  void CheckRulesKept(uint32_t node,
                      const std::vector<replica::RightsRule>& before,
                      const std::vector<replica::RightsRule>& rules);
  // What was said at `node` may be lost.
  void ForgetTakenAt(uint32_t node);
  // To the observer, what the node has told in a call of `shard`.
  void PassOnTold(uint32_t node, replica::Shard& shard);
  void Release(uint32_t node, uint32_t lane, replica::Output output);
  std::vector<std::pair<uint32_t, std::string>> Encode(
      uint32_t node, const std::vector<replica::Envelope>& messages,
      const replica::RingStamp& ring);
  absl::Status BeginDiskWork(uint32_t node, uint32_t lane,
                             const replica::Output& output);
  int64_t TurnTime(Node& node);
  replica::Now NowAt(const Node& node) const;

  // Whether `node` believes in its link to `peer` is looked at again then.
  void ReconsiderLater(uint32_t node, uint32_t peer, int64_t after_us);
  void Reconsider(uint32_t node, uint32_t peer);
  // That this process of `peer` can be reached; 0: none.
  void Believe(uint32_t node, uint32_t peer, crdt::ActorId process);
  void ReconsiderAll(uint32_t node, int64_t after_us);

  void OnGossip(uint32_t from, uint32_t to, net::PeerGossip gossip);
  net::PeerChange LinkOf(uint32_t node, uint32_t peer) const;

  std::optional<NodeFiles> StartFiles(uint32_t node) const;
  std::shared_ptr<const replica::Ring> RingOf(const replica::RingSpec& spec);
  replica::ClusterEvent::NewRing NewRingOf(const replica::CommittedRing& ring);
  void OnRing(uint32_t node, const replica::ClusterEvent::NewRing& event);
  std::shared_ptr<const replica::Placement> PlacementFor(
      const replica::ClusterEvent::NewRing& ring);
  void FindNewestRing();
  // Starts it a little later if it is to join and nobody is there to ask.
  bool WaitsToJoin(uint32_t node);

  // The last word of any operator on each right was to take it away: where he
  // said so. By program and right.
  std::map<std::pair<int64_t, replica::Right>, uint32_t> taken_;
  // Rules are replaced, never removed: says which one a process has lost.
  std::string rule_gone_;
  const Plan& plan_;
  Scheduler& scheduler_;
  Trace& trace_;
  hooks::Run* const hooks_;
  Observer& observer_;
  std::vector<Listener> listeners_;
  History history_;
  uint64_t folded_runs_ = 0;
  std::optional<replica::CommittedRing> first_ring_;
  std::map<uint64_t, std::shared_ptr<const replica::Ring>>
      computed_;  // by epoch
  replica::ShardOptions shard_options_;
  std::shared_ptr<const replica::Placement> placement_;
  std::map<std::pair<uint64_t, replica::Hash128>, replica::RingStamp> parents_;
  bool ring_changed_ = false;
  replica::RingStamp newest_ring_;  // that it was made of; epoch 0: none
  // Of every ring that there was, and whether with the one before it.
  std::map<std::tuple<uint64_t, replica::Hash128, bool>,
           std::shared_ptr<const replica::Placement>>
      placements_;
  int64_t ring_heard_us_ = 0;  // when somebody last heard of a change
  int64_t late_start_us_ = -1;
  int64_t loose_us_ = -1;
  uint64_t loose_epoch_ = 0;
  Network network_;
  std::vector<Node> nodes_;
  Stream chance_;
  uint64_t turns_ = 0;
  WholeMessages whole_;
  Abbreviations abbreviations_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SIM_CLUSTER_H_

// Whole nodes in simulated time: the real Cluster and shards on simulated disks
// and links. Nothing happens except in RunFor, and everything follows from the
// seed.
#ifndef DOVETAIL_TESTS_AUTOPILOT_WORLD_H_
#define DOVETAIL_TESTS_AUTOPILOT_WORLD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/cluster/cluster.h"
#include "replica/shard/shard.h"
#include "replica/splitmix.h"
#include "tests/sim/disks/sim_disk.h"

namespace dovetail::autopilot {

// Node 0 is called "n0".
inline replica::NodeId IdOf(size_t node) { return replica::NodeId{node + 1}; }
inline size_t NumberOf(replica::NodeId id) { return Index(id) - 1; }
inline std::string NameOf(size_t node) { return absl::StrCat("n", node); }

// What a test may change about a node at any time.
struct Machine {
  std::string zone = {};
  std::string region = {};
  uint32_t weight = replica::kWeightDefault;  // read at a start
  bool stores_rings = true;
  bool stores_votes = true;
  bool reports_done = true;  // false: as if another partition were still moving
  absl::Duration paused_until = {};
  replica::FeatureSet features = replica::FeatureSet::All();
  uint64_t disk_bytes = 1'000'000;
};

class World {
 public:
  struct Setup {
    uint64_t seed = 1;
    std::vector<Machine> founders = std::vector<Machine>(3);
    uint32_t partitions = 1;
    uint32_t replicas = 3;
    // With none, a node has no data, and is complete soon after each ring.
    uint32_t shards = 1;
    uint64_t partition_bytes = 0;  // as reported to the autopilot
    uint64_t transfer_rate = 0;    // likewise
    bool autopilot = false;        // the founders' setting
    double gossip_scale = 0.25;    // of its default periods
    bool trace = false;
  };
  using Input = std::function<absl::Status(replica::Cluster&, absl::Duration)>;
  using OnReply = std::function<void(replica::ClientReply)>;
  using OnCommandReply = std::function<void(replica::CommandReply)>;

  explicit World(Setup setup);

  absl::Duration now() const { return now_; }
  replica::SplitMix& random() { return random_; }
  absl::Duration Between(int64_t least_ms, int64_t most_ms);
  void After(absl::Duration delay, std::function<void()> task);
  void RunFor(absl::Duration time);
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  void Trace(const std::string& line) const;

  size_t size() const { return nodes_.size(); }
  Machine& machine(size_t node) { return nodes_[node].machine; }
  bool runs(size_t node) const { return nodes_[node].process != nullptr; }
  // These require that the node runs.
  const replica::Cluster& cluster(size_t node) const {
    return *nodes_[node].process->cluster;
  }
  replica::Shard& shard(size_t node, replica::PartitionId partition = {});
  absl::Status Do(size_t node, const Input& input);
  // There is no reply if the node dies first.
  void Submit(size_t node, replica::ClientRequest request, OnReply done);
  void Submit(size_t node, replica::CommandRequest request,
              OnCommandReply done);

  // Starts a new node as with --join, and returns its number.
  size_t Add(Machine machine = {});
  // Without a configuration, it waits until it reaches another node.
  void Start(size_t node);
  void Kill(size_t node, bool power_loss = false);
  // Kills it, and erases its database and optionally its other files.
  void Wipe(size_t node, bool files_too = true);
  const sim::SimDisk& disk(size_t node) const { return nodes_[node].disk; }
  // Kills it and reverts its database. The next start accepts the loss.
  void LoseWritesSince(size_t node, const sim::SimDisk& image);
  void SetCut(size_t a, size_t b, bool cut);

  // The newest ring that any node has used.
  const replica::CommittedRing& ring() const { return rings_.rbegin()->second; }
  // Whether all running nodes use it, and know that its owners are complete.
  bool IsSettled() const;
  // Whether a member left a ring before all its owners were complete.
  bool LostIncompleteMember() const;
  // The first broken invariant, such as two rings of one epoch.
  const std::string& violation() const { return violation_; }
  void Violate(const std::string& what);

  // Per thousand messages, so many are lost, so many repeated and so many late.
  size_t mishaps = 0;
  std::function<bool(size_t from, size_t to, const replica::Message&)> drops;
  std::function<bool(size_t from, size_t to, const replica::ClusterEnvelope&)>
      drops_gossip;

 private:
  using ShardInput = std::function<void(replica::Shard&, replica::Now)>;
  struct Lane {
    std::unique_ptr<replica::Shard> shard;
    std::vector<ShardInput> inputs = {};
    absl::Duration turn_at = absl::InfiniteDuration();
  };
  struct Process {
    explicit Process(sim::SimDisk& disk) : storage(disk) {}
    sim::SimStorage storage;
    std::unique_ptr<replica::Cluster> cluster;
    std::vector<Lane> lanes;
    absl::Duration timer_at = absl::InfiniteDuration();
    absl::Duration ring_at;
    std::map<size_t, crdt::ActorId> peers;  // as in their hellos
  };
  struct Node {
    Machine machine;
    sim::SimDisk disk;
    replica::DiskState disk_state = replica::DiskState::kIntact;
    std::optional<replica::ClusterConfig> config;
    replica::VoteState vote;
    bool founder = false;
    crdt::ActorId actor{};
    std::unique_ptr<Process> process;
  };
  struct Link {
    bool up = false;
    bool cut = false;
    uint64_t changes = 0;  // what was sent before the last one never arrives
    absl::Duration last_arrival;
  };

  replica::Now Clocks() const;
  // Runs `task` after `delay` and any pause, unless the process has died by
  // then.
  void Post(size_t node, absl::Duration delay, std::function<void()> task);
  void FetchConfig(size_t node);
  void OpenShards(size_t node, uint64_t disk);
  void OpenCluster(size_t node, uint64_t disk);
  void Drain(size_t node);
  void OnEvent(size_t node, const replica::ClusterEvent::Any& event);
  void OnRing(size_t node, const replica::ClusterEvent::NewRing& event);
  void Report(size_t node);
  void Give(size_t node, size_t lane, ShardInput input);
  void GiveAll(size_t node, const ShardInput& input);
  void Wake(size_t node, size_t lane, absl::Duration at);
  void Turn(size_t node, size_t lane);
  void Carry(size_t from, size_t to, std::function<void()> arrive);
  Link& LinkOf(size_t a, size_t b) { return links_[std::minmax(a, b)]; }
  // After `delay`, both ends find out whether the link works.
  void Notice(size_t a, size_t b, absl::Duration delay);
  void SetLink(size_t a, size_t b, bool up);

  const Setup setup_;
  replica::SplitMix random_;
  replica::ShardOptions options_;
  absl::Duration now_;
  std::multimap<absl::Duration, std::function<void()>> agenda_;
  std::deque<Node> nodes_;
  std::map<std::pair<size_t, size_t>, Link> links_;
  std::map<uint64_t, replica::CommittedRing> rings_;  // by epoch
  std::set<uint64_t> settled_epochs_;
  std::map<uint64_t, std::shared_ptr<const replica::Ring>> computed_;
  uint64_t next_request_ = 1;
  std::map<replica::RequestId, OnReply> requests_;
  std::map<replica::RequestId, OnCommandReply> commands_;
  std::string violation_;
};

}  // namespace dovetail::autopilot

#endif  // DOVETAIL_TESTS_AUTOPILOT_WORLD_H_

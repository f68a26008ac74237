// One simulated node: a disk that outlives processes, clocks, and at most one
// process, which is the real replica/ code on that disk.
//
// Inputs wait in a queue per shard and are worked off in turns. What a turn
// lets out leaves only after the time that its commit takes: a crash in
// between keeps the commit and loses the outputs.
#ifndef DOVETAIL_TESTS_SIM_WORLD_NODE_H_
#define DOVETAIL_TESTS_SIM_WORLD_NODE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/cluster/cluster.h"
#include "replica/protocol/message.h"
#include "replica/request.h"
#include "replica/shard/shard.h"
#include "replica/store/storage.h"
#include "tests/sim/disks/sim_disk.h"
#include "tests/sim/world/input_queue.h"

namespace dovetail::sim {

inline constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

// Between a process and its disk: time that calls take, a full disk, and what
// leaves the logs.
class DiskDoor final : public replica::ForwardingStorage {
 public:
  using ForwardingStorage::ForwardingStorage;

  void set_full(bool full) { full_ = full; }
  // Below the reserve, this is the first kind of write that is admitted.
  void set_admitted(replica::SpaceUse use) { admitted_ = use; }
  absl::Status CheckSpace(replica::SpaceUse use) override {
    return use >= admitted_
               ? ForwardingStorage::CheckSpace(use)
               : absl::ResourceExhaustedError("the disk is below its reserve");
  }
  // Commits and fsyncs since the last call.
  struct Calls {
    int64_t commits = 0;
    int64_t fsyncs = 0;
  };
  Calls TakeCalls() { return std::exchange(calls_, {}); }
  // Since the process started.
  uint64_t commits() const { return commits_; }
  // Rows (key, value) of the log that were deleted since the last call.
  using Rows = std::vector<std::pair<std::string, std::string>>;
  Rows TakeTruncated() { return std::exchange(truncated_, {}); }

  absl::Status Commit(const replica::WriteBatch& batch,
                      replica::CommitMode mode) override;
  absl::Status Sync() override {
    ++calls_.fsyncs;
    return ForwardingStorage::Sync();
  }

 private:
  bool full_ = false;
  replica::SpaceUse admitted_ = replica::SpaceUse::kNewData;
  Calls calls_;
  uint64_t commits_ = 0;
  Rows truncated_;
};

using net::Input;
using net::PeerInput;

// One shard of a running process.
struct Lane {
  std::unique_ptr<replica::Shard> shard;
  // Who owns what, as far as it has heard.
  std::shared_ptr<const replica::Placement> placement;
  replica::RingStamp ring;           // that it was made of; epoch 0: none
  replica::BucketProperties bucket;  // of the plan, as far as it has heard
  replica::ClusterFlags flags;       // as its control plane has told it
  std::set<replica::NodeId> reachable;
  std::unique_ptr<InputQueue> inputs;
  std::vector<replica::Envelope>
      delayed;                  // by BendMessages, until the next turn
  int64_t wake_at_us = kNever;  // of the newest wake that is scheduled
  int64_t busy_until_us = 0;    // outputs of the last turn leave then
};

class SimControl;

struct Process {
  explicit Process(SimDisk& disk);
  ~Process();
  SimStorage storage;
  DiskDoor door;
  std::vector<Lane> lanes;
  std::unique_ptr<SimControl> control;  // nullptr: the plan has no ring
  crdt::ActorId actor{};
  int64_t started_us = 0;
};

struct NodeClock {
  int64_t offset_ms = 0;
  int64_t drift_ppm = 0;
  uint64_t WallMs(int64_t now_us) const;
};

// What a test may change about a node at any time.
struct Machine {
  std::string zone = {};
  std::string region = {};
  uint32_t weight = replica::kWeightDefault;  // read at a start
  bool stores_rings = true;
  bool stores_votes = true;
  bool reports_done = true;  // false: as if another partition were still moving
  replica::FeatureSet features = replica::FeatureSet::All();
  uint64_t disk_bytes = 1'000'000;
  uint32_t first_port = 7000;
  // For nodes without shards:
  bool has_data = true;
  bool reports_holdings = true;  // false: the test does so
};

struct Node {
  Machine machine;
  replica::DiskState disk_state = replica::DiskState::kIntact;
  SimDisk disk;
  std::optional<SimDisk> backup;
  std::unique_ptr<Process> process;  // nullptr: not running
  uint64_t starts = 0;               // numbers the incarnations
  NodeClock clock;
  // By peer: the process at the other end of a link that works; 0: none.
  std::vector<crdt::ActorId> believes;
  // Of the process that it was linked to last, by peer.
  std::vector<uint64_t> linked_to_start;
  std::map<uint32_t, uint64_t>
      connections;  // by peer: how often it has changed

  // --- Faults ---
  int64_t start_at_us = kNever;  // a start that is due
  int64_t paused_until_us = 0;
  int64_t freezes_for_us = 0;  // from the end of its next turn
  int64_t frozen_until_us = 0;
  int64_t starved_until_us = 0;
  int64_t fades_until_us = 0;
  int64_t misses_configs_until_us = 0;
  int64_t stalled_until_us = 0;
  double write_pressure = 0;  // until then
  int64_t slow_until_us = 0;
  int64_t slow_step_us = 0;
  int64_t disk_full_until_us = 0;
  int64_t disk_short_until_us = 0;
  replica::SpaceUse admitted_while_short = replica::SpaceUse::kNewData;
  int64_t disk_slow_until_us = 0;
  int64_t disk_slow_us = 0;
  bool is_stopping = false;     // takes no more calls; until the next start
  bool row_unreadable = false;  // until the next start
  bool needs_restart = false;   // its process trusts no write any more
  bool disk_failed_ever = false;

  bool running() const { return process != nullptr; }
};

// As a reader thread does on a slow disk. It must change no result.
inline void Warm(Node& node, replica::Shard& shard, const Input& input) {
  const auto run = [&](const auto& work) {
    if (const auto read = shard.PrefetchFor(work)) read(node.process->door);
  };
  if (const auto* it = std::get_if<replica::ClientRequest>(&input)) run(*it);
  if (const auto* it = std::get_if<replica::FollowRequest>(&input)) run(*it);
  if (const auto* it = std::get_if<PeerInput>(&input)) run(it->message);
}

// Sets how full the disk of node `id` is, and tells its shard of the others, as
// health reports do.
template <class Nodes>
void UpdateDiskRoom(Nodes& nodes, uint32_t id, replica::Shard& shard,
                    int64_t now_us) {
  std::map<replica::NodeId, replica::SpaceUse> full;
  for (uint32_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i].disk_short_until_us > now_us)
      full[replica::NodeId{i}] = nodes[i].admitted_while_short;
  }
  DiskDoor& door = nodes[id].process->door;
  door.set_full(nodes[id].disk_full_until_us > now_us);
  door.set_admitted(full.erase(replica::NodeId{id}) > 0
                        ? nodes[id].admitted_while_short
                        : replica::SpaceUse::kNewData);
  shard.HandleFullPeers(std::move(full));
}

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_NODE_H_

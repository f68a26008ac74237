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
               ? absl::OkStatus()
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

struct PeerChange {
  replica::NodeId peer{};
  crdt::ActorId incarnation{};  // that can be reached; 0: none
};
struct PeerInput {
  replica::NodeId from{};
  replica::Message message;
};
// The fsync that a shard asked for is done.
struct FsyncDone {};
struct RingChange {
  std::shared_ptr<const replica::Placement> placement;
  replica::RingStamp ring;  // that it was made of
};
// What its shards say of their data, one after the other.
struct HoldingsAsked {
  replica::Holdings holdings;  // by the ring that they knew when it was asked
  size_t shards_left = 0;
  std::function<void(const replica::Holdings&)> done;
};
using HoldingsQuery = std::shared_ptr<HoldingsAsked>;
// What buckets say has changed.
using BucketsChange = std::shared_ptr<const replica::BucketDefaults>;
using Input =
    std::variant<replica::ClientRequest, PeerInput, PeerChange, FsyncDone,
                 replica::ReadCompletion, RingChange, HoldingsQuery,
                 BucketsChange, replica::FollowRequest>;

// One shard of a running process.
struct Lane {
  std::unique_ptr<replica::Shard> shard;
  // Who owns what, as far as it has heard.
  std::shared_ptr<const replica::Placement> placement;
  replica::RingStamp ring;           // that it was made of; epoch 0: none
  replica::BucketProperties bucket;  // of the plan, as far as it has heard
  std::deque<Input> inbox;
  std::deque<Input> answers;    // taken before `inbox`, if the plan says so
  int64_t wake_at_us = kNever;  // of the newest wake that is scheduled
  int64_t busy_until_us = 0;    // outputs of the last turn leave then
};

// What runs beside the shards: membership and the cluster's configuration
// (sim_strand.cc).
using StrandInput = std::function<void(replica::Cluster&, absl::Duration now)>;
struct Strand {
  replica::Cluster cluster;
  uint64_t incarnation = 0;  // of gossip
  std::deque<StrandInput> inbox = {};
  int64_t wake_at_us = kNever;
  bool unsaved = false;  // the configuration is not what is on disk
  int64_t save_at_us = 0;
  std::vector<replica::RightsRule> rules = {};  // as it told them last
};

struct Process {
  explicit Process(SimDisk& disk) : storage(disk), door(storage) {}
  SimStorage storage;
  DiskDoor door;
  std::vector<Lane> lanes;
  std::unique_ptr<Strand> strand;  // nullptr: the plan has no ring
  replica::RingStamp placed;  // the ring that the shards were told of last,
  bool placed_moves = false;  // and whether of the one before it
  crdt::ActorId actor{};
  int64_t started_us = 0;
};

struct NodeClock {
  int64_t offset_ms = 0;
  int64_t drift_ppm = 0;
  uint64_t WallMs(int64_t now_us) const;
};

struct Node {
  SimDisk disk;
  std::optional<SimDisk> backup;
  std::unique_ptr<Process> process;  // nullptr: not running
  uint64_t starts = 0;               // numbers the incarnations
  NodeClock clock;
  // By peer: the process at the other end of a link that works; 0: none.
  std::vector<crdt::ActorId> believes;
  // Of the process that it was linked to last, by peer.
  std::vector<uint64_t> linked_to_start;

  // --- Faults ---
  int64_t start_at_us = kNever;  // a start that is due
  int64_t paused_until_us = 0;
  int64_t slow_until_us = 0;
  int64_t slow_step_us = 0;
  int64_t disk_full_until_us = 0;
  int64_t disk_short_until_us = 0;
  replica::SpaceUse admitted_while_short = replica::SpaceUse::kNewData;
  int64_t disk_slow_until_us = 0;
  int64_t disk_slow_us = 0;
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

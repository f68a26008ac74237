// Nodes that run commands of Redis, their disks and links, in simulated time.
// Nothing happens but by RunFor; everything follows from the seed.
#ifndef DOVETAIL_TESTS_HOMES_WORLD_H_
#define DOVETAIL_TESTS_HOMES_WORLD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "replica/shard/shard.h"
#include "replica/splitmix.h"
#include "tests/sim/disks/sim_disk.h"

namespace dovetail::homes {

using Owners = std::vector<std::vector<size_t>>;  // of each partition

class World {
 public:
  struct Setup {
    uint64_t seed = 1;
    size_t nodes = 3;
    Owners owners = {{0, 1, 2}, {1, 2, 0}, {2, 0, 1}, {0, 2, 1}};
    bool strict = false;
    uint32_t w = 0;  // 0: a quorum
    // Of a thousand messages so many are lost, as many come twice, and as many
    // come late.
    size_t mishaps = 0;
    bool trace = false;
    // Lists and sorted sets have rows and deep trees with a few members.
    bool small_trees = false;
    absl::Duration home_back_after = replica::ShardOptions().home_back_after;
    absl::Duration timeout = replica::ShardOptions().request_timeout_default;
    // A few writers are enough for a fold, and for a wide counter.
    bool folds = false;
  };
  // nullopt: its node has died first.
  using OnAnswers = std::function<void(std::optional<replica::CommandAnswers>)>;

  explicit World(Setup setup);

  absl::Duration now() const { return now_; }
  size_t size() const { return nodes_.size(); }
  replica::SplitMix& random() { return random_; }
  absl::Duration Between(int64_t least_ms, int64_t most_ms);
  void After(absl::Duration delay, std::function<void()> task);
  void RunFor(absl::Duration time);
  void Trace(const std::string& line) const;

  // In database 0. Requires: it runs; all keys are of one partition.
  void Send(size_t node, replica::CommandBatch batch, OnAnswers done);
  // As a door does. `done` is not called if the node dies.
  void Send(size_t node, replica::PartitionId partition,
            replica::CommandBatch batch,
            std::function<void(replica::CommandReply)> done);
  void Begin(size_t node, replica::ClientRequest request,
             std::function<void(replica::ClientReply)> done);
  // A request of the ordinary kind, and time until it is answered.
  replica::ClientReply Ask(size_t node, replica::ClientRequest request);

  bool runs(size_t node) const { return nodes_[node].shard != nullptr; }
  // Another with each start.
  crdt::ActorId process(size_t node) const { return nodes_[node].actor; }
  replica::Shard& shard(size_t node) { return *nodes_[node].shard; }
  sim::SimDisk& disk(size_t node) { return nodes_[node].disk; }
  // Requires: it runs.
  replica::Storage& storage(size_t node) { return *nodes_[node].storage; }
  const replica::ShardOptions& options() const { return options_; }
  // A machine that loses power loses what was not synced, and closes no link.
  void Kill(size_t node, bool power);
  void Start(size_t node);
  // Most of what it sends is lost, until it is killed.
  void Fade(size_t node) { nodes_[node].fades = true; }
  // No writes reach it, as if they waited behind a million others.
  void Starve(size_t node, bool starves) { nodes_[node].starves = starves; }
  // After its next turn, and before what that lets out has left.
  void Pause(size_t node);
  void Resume(size_t node);
  // What `from` sends is lost; after a while both take the link for broken.
  void Break(size_t from, size_t to);
  void Mend(size_t from, size_t to);
  // No more messages are lost or late, and no disk is full.
  void EndMishaps();
  // Nodes hear of it one by one. Requires: !moves().
  void ChangeRing(Owners owners);
  bool moves() const { return placement_.moves(); }
  const Owners& owners() const { return setup_.owners; }

  // When a command has last failed for want of a home.
  absl::Duration homeless_at() const { return homeless_at_; }
  // What differs between owners, or is left at others; empty if nothing.
  std::string Differences();

 private:
  using Input = std::function<void(replica::Shard&, replica::Now)>;
  using OnReply = std::function<void(std::optional<replica::CommandReply>)>;
  struct Node {
    sim::SimDisk disk;
    std::unique_ptr<sim::SimStorage> storage;
    std::unique_ptr<replica::Shard> shard;
    crdt::ActorId actor{};
    std::vector<Input> inputs;
    absl::Duration turn_at = absl::InfiniteDuration();
    bool pauses = false;
    bool fades = false;
    bool starves = false;
    std::optional<replica::Output> paused_with;
    std::map<replica::RequestId, OnReply> open;
    uint64_t placement = 0;  // the last that it was told
  };
  // Between two processes. Both ends are told when it goes up or down.
  struct Link {
    bool up = false;
    uint64_t changes = 0;  // what was sent before the last one never arrives
    absl::Duration last_arrival;
  };

  replica::Now Clocks() const;
  replica::Placement PlacementOf(const Owners* before) const;
  void Submit(size_t node, replica::PartitionId partition,
              replica::CommandBatch batch, OnReply done);
  void Give(size_t node, Input input);
  void Wake(size_t node, absl::Duration at);
  void Turn(size_t node);
  void Release(size_t node, replica::Output output);
  void Carry(size_t from, replica::Envelope envelope);
  Link& LinkOf(size_t a, size_t b) { return links_[std::minmax(a, b)]; }
  bool Works(size_t a, size_t b) const;
  // Some time from now it is up or down as it works or not by then.
  void Notice(size_t a, size_t b, absl::Duration after);
  void NoticeAll(size_t node, int64_t least_ms, int64_t most_ms);
  void SetLink(size_t a, size_t b, bool up);
  void Announce();
  void LookAtMove();

  Setup setup_;
  replica::SplitMix random_;
  replica::ShardOptions options_;
  absl::Duration now_;
  absl::Duration homeless_at_ = -absl::InfiniteDuration();
  std::multimap<absl::Duration, std::function<void()>> agenda_;
  std::vector<Node> nodes_;
  std::map<std::pair<size_t, size_t>, Link> links_;
  std::set<std::pair<size_t, size_t>> broken_;
  uint64_t epoch_ = 1;
  replica::Placement placement_;
  uint64_t placements_ = 0;
  uint64_t next_id_ = 1;
  std::map<replica::RequestId, std::function<void(replica::ClientReply)>>
      asked_;
};

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_WORLD_H_

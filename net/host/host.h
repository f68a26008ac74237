// The threads that drive the shards: how do inputs from sockets reach a state
// machine that knows no threads, and its outputs the sockets?
//
//   any thread:   Submit, Deliver, PeerUp … → two bounded queues per shard
//   shard thread: take what is queued, hand up to turn_inputs_max of it to the
//                 shard, EndTurn, encode what goes to peers, OnOutput once
//   one more:     fsyncs, so that no shard waits for the disk
//   readers:      reads that miss the caches (disk_scheduler.h)
//
// To wake a shard's thread and to come back from it takes longer than a small
// read. So while a shard sleeps, the thread that brings a few inputs may run
// the turn itself, if that needs no storage: it never waits for the disk.
//
// What peers answer comes first, for it ends what was begun here, then what
// they ask for requests of theirs, then some of what brings somebody up to
// date; an eighth of each turn is kept for clients (lane_queue.h). These wait
// in lines of their own (fair_queue.h), so that a greedy one waits for itself
// alone.
//
// This is the one place that reads clocks. A full queue refuses requests at
// once, with a hint when to ask again, and drops peers' messages, which the
// protocol allows (replica/protocol/message.h). When a shard says that its log
// could not be made durable, OnFatal must end the process: a failed fsync is
// never tried again and trusted.
#ifndef DOVETAIL_NET_HOST_HOST_H_
#define DOVETAIL_NET_HOST_HOST_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/dot.h"
#include "net/host/read_monitor.h"
#include "net/host/syncer.h"
#include "net/io/steady_now.h"
#include "net/wire/cut_frames.h"
#include "replica/bucket_properties.h"
#include "replica/cluster/member.h"
#include "replica/ids.h"
#include "replica/measure/peer_times.h"
#include "replica/measure/request_stats.h"
#include "replica/measure/sync_lag.h"
#include "replica/options.h"
#include "replica/ownership/copies.h"
#include "replica/ownership/placement.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/protocol/message.h"
#include "replica/request.h"
#include "replica/shard/control_input.h"
#include "replica/shard/shard.h"
#include "replica/store/storage.h"

namespace dovetail::net {

class ReaderPool;
class Syncer;

struct HostOptions {
  // Threads, each with the partitions of its number modulo this.
  uint32_t shards = 1;
  // Inputs of one turn, that is, of one commit; one that changes many elements
  // counts as so many. 256: a commit's fixed cost is spread thin, and a turn
  // still takes a few milliseconds, or as long as its largest inputs.
  size_t turn_inputs_max = 256;
  // Of what peers send to catch up, in one turn; one input always. 64 KiB: 500
  // deltas, which take some ten milliseconds.
  size_t turn_sync_bytes = 64 << 10;
  // What may wait for one shard of clients' requests, beyond which the node is
  // overloaded, and as much again of peers' messages.
  size_t queue_inputs_max = 65'536;
  size_t queue_bytes_max = 64 << 20;
  // Clients' operations, counted alike, that a shard has begun and not
  // answered. The connections share it evenly, so that a greedy one waits in
  // its own line and not in those of the peers, where all wait (fair_queue.h).
  // With answers after 1 ms a shard may do a million operations a second; where
  // regions 100 ms away must answer, ten thousand.
  uint64_t operations_in_flight_max = 1'024;
  // Inputs of a turn that Submit and Deliver run themselves; 0: they never do.
  size_t quick_inputs_max = 0;
  // Threads for the disk reads of requests, and half as many for maintenance.
  // 16: at 500 us a read, as many reads as a shard has the CPU for.
  size_t readers_per_shard = 16;
  // A request that takes so long is logged; zero: none is.
  absl::Duration slow_request = absl::ZeroDuration();
};

// What one turn lets out.
struct HostOutput {
  using Frame = OutgoingFrame;
  std::vector<Frame> frames;
  std::vector<replica::ClientReply> replies;
  std::vector<std::string> notices;  // for the log
  std::vector<replica::FollowReply> follows = {};
  std::vector<replica::CommandReply> commands = {};
};

// Counters since the start.
struct HostStats {
  uint64_t requests_refused = 0;  // answered "overloaded", with a hint
  uint64_t messages_dropped = 0;  // from peers, queue full
  uint64_t messages_unsent = 0;   // to peers, over the frame limit
};

// What metrics show of one shard.
struct ShardMeasures {
  // When Measure was called: what waited for the shard.
  size_t queued_inputs = 0;
  size_t queued_bytes = 0;
  // From here on: when the shard came to it, between two turns.
  replica::ShardStats stats;
  // Of clients' requests, from the moment they are queued to that at which
  // their replies leave, after the commit that these wait for. Without those
  // that were refused because the queue was full.
  replica::RequestCounts requests;
  size_t requests_in_flight = 0;
  std::vector<replica::SyncLag> sync_lags;
  replica::CopyStates copies;
  uint64_t epoch = 0;  // of the ring that `copies` refers to
  std::vector<replica::PartitionId> in_doubt;
  uint32_t stuck_follows = 0;  // partitions
  std::vector<replica::PeerTime> peer_times;
  uint64_t prefetches = 0;
  uint64_t writes_delayed = 0;
};

class Host {
 public:
  struct Config {
    HostOptions options;
    replica::ShardOptions shard;
    replica::Placement placement;
    replica::RingStamp ring;  // that the placement was made of
    replica::NodeId self{};
    crdt::ActorId actor{};    // recorded already (replica::RecordActor)
    std::string region = {};  // the label of this node
    replica::ClusterFlags flags = {};
    uint64_t disk = 0;  // replica/cluster/voted_ring.h
  };
  // Both are called on shard threads, OnOutput with quick_inputs_max also
  // inside of Submit and Deliver, OnFatal on the thread of the fsync too. After
  // it returns (in tests) that thread does nothing more.
  using OnOutput = std::function<void(HostOutput)>;
  using OnFatal = std::function<void(const absl::Status&)>;

  // Opens all shards, then starts their threads. `storage` must outlive it.
  // Errors: of Shard::Open.
  static absl::StatusOr<std::unique_ptr<Host>> Start(const Config& config,
                                                     replica::Storage& storage,
                                                     OnOutput on_output,
                                                     OnFatal on_fatal);
  // Stops as Stop() does.
  ~Host();
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // --- From any thread; none of them waits for a shard ---

  // Hands each request to the shard of its partition. `source` is whose they
  // are: those of one source wait in one line, in order. Returns an answer for
  // each that was refused: ResourceExhausted, the shard's queue is full for
  // this source, with a hint when to try again (replica/retry_after.h).
  std::vector<replica::ClientReply> Submit(
      std::vector<replica::ClientRequest> requests, uint64_t source = 0);
  // The same for commands, which are answered in HostOutput::commands.
  std::vector<replica::CommandReply> SubmitCommands(
      std::vector<replica::CommandRequest> requests, uint64_t source);
  // The same for a call of a follower, which is its source. Errors: it is
  // refused.
  absl::Status Follow(replica::FollowRequest request);
  void Deliver(replica::NodeId from, std::vector<replica::Message> messages);
  // To every shard. Never dropped.
  void Post(const replica::ShardControl::Any& input);
  bool redis() const { return redis_; }
  // Runs `query` on the shard's thread between two turns, after all that peers
  // sent before it; clients' requests, and what needs the disk, may still wait.
  void Query(uint32_t shard, std::function<void(replica::Shard&)> query);
  // Measures each shard as Query does. `done` gets one entry for each, on the
  // thread of the last to answer; it is never called if a shard has ended.
  void Measure(std::function<void(std::vector<ShardMeasures>)> done);

  uint32_t shards() const { return static_cast<uint32_t>(lanes_.size()); }
  HostStats stats() const;
  absl::Duration FsyncLatency() { return syncer_->Latency(); }
  absl::Duration DiskReadLatency() {
    return monitor_.latency().Median(SteadyNow());
  }
  // As Shard::ClusterTimeMs, whatever this node's clock has done since.
  uint64_t ClusterTimeMs() const {
    const int64_t base = time_base_ms_;
    const int64_t steady = absl::ToInt64Milliseconds(SteadyNow());
    return base == kNoTime ? 0 : static_cast<uint64_t>(base + steady);
  }

  // Lets the shards work off what is queued, write checkpoints and sync, then
  // joins the threads. What waits for peers stays unanswered, and so does what
  // waits behind that. Errors: of the last commit or sync. Later calls return
  // the same.
  absl::Status Stop();

 private:
  class Lane;
  Host(const Config& config, OnOutput on_output, OnFatal on_fatal);
  uint32_t LaneOf(const replica::ClientRequest& request) const;
  uint32_t LaneOf(const replica::CommandRequest& request) const;
  // Queues what there is room for, and tells `refuse` of each other one.
  template <class Request, class Refuse>
  void Queue(std::vector<Request> requests, uint64_t source, Refuse refuse);
  // Calls OnFatal, the first time.
  void TellFatal(const absl::Status& why);
  void NoteTime(uint64_t time_ms, replica::Now now) {
    time_base_ms_ = time_ms == 0 ? kNoTime
                                 : static_cast<int64_t>(time_ms) -
                                       absl::ToInt64Milliseconds(now.steady);
  }

  static constexpr int64_t kNoTime = INT64_MIN;

  const Config config_;
  const std::shared_ptr<replica::UnlistedBoard> unlisted_;
  const std::shared_ptr<replica::MovingShards> moving_;
  const OnOutput on_output_;
  const OnFatal on_fatal_;
  std::atomic<bool> fatal_told_ = false;
  std::atomic<bool> redis_;
  std::atomic<int64_t> time_base_ms_ = kNoTime;  // at steady time zero
  ReadMonitor monitor_;
  std::unique_ptr<replica::Storage> storage_;  // timed by it
  std::vector<std::unique_ptr<Lane>> lanes_;
  std::unique_ptr<ReaderPool> readers_;
  std::unique_ptr<ReaderPool> background_readers_;
  std::unique_ptr<Syncer> syncer_;
  std::atomic<uint64_t> requests_refused_{0};
  std::atomic<uint64_t> messages_dropped_{0};
  std::atomic<uint64_t> messages_unsent_{0};
  bool stopped_ = false;
  absl::Status stop_status_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_HOST_H_

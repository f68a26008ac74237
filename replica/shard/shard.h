// The way into a node's data: a deterministic state machine that owns a fixed
// subset of the partitions (partition mod shards) and is driven by one thread.
//
// Inputs bring the time with them; outputs wait for the end of the turn:
//
//   shard.HandleRequest(request, now);      any number of inputs
//   shard.HandleMessage(from, message, now);
//   shard.HandleTimers(now);                when next_deadline() has come
//   Output out = shard.EndTurn(now);        commits, then releases
//   send(out.messages); reply(out.replies);
//
// The output rule: nothing leaves before the writes it vouches for are as
// durable as it says they are. So a turn's outputs are held until its one
// batch is committed; if that fails, the turn's writes and reads fail, its
// caches, contexts and sums are reloaded, and the dots it minted stay burnt.
//
// There are no rules about data in here: partition.h applies and mutates,
// write_coordinator.h and read_coordinator.h count answers, sync.h finds and
// fills gaps.
#ifndef DOVETAIL_REPLICA_SHARD_SHARD_H_
#define DOVETAIL_REPLICA_SHARD_SHARD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/context.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/bucket_properties.h"
#include "replica/cluster_flags.h"
#include "replica/ids.h"
#include "replica/measure/node_load.h"
#include "replica/measure/peer_times.h"
#include "replica/measure/sync_lag.h"
#include "replica/measure/transfer_pace.h"
#include "replica/options.h"
#include "replica/ownership/copies.h"
#include "replica/ownership/placement.h"
#include "replica/protocol/command_request.h"
#include "replica/protocol/follow_message.h"
#include "replica/protocol/message.h"
#include "replica/protocol/object_copy.h"
#include "replica/request.h"
#include "replica/shard/shard_stats.h"
#include "replica/shard/unlisted_board.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Reads on any thread, and returns what the shard is to do with the result.
using ReadCompletion = std::function<void(Now)>;
using BackgroundRead = std::function<ReadCompletion(Storage&)>;
// Reads what an input will need into the caches, on any thread.
using Prefetch = std::function<void(Storage&)>;

// What a turn lets out, in this order.
struct Output {
  std::vector<Envelope> messages;
  std::vector<ClientReply> replies;
  // Only with ShardOptions::background_fsync: call Storage::Sync(), then
  // HandleFsynced; if it fails, the process must end. Turns go on meanwhile.
  bool fsync_due = false;
  // Not OK: the log could not be made durable. The process must end (a failed
  // fsync is never tried again and trusted).
  absl::Status fatal;
  // Lines for the log of the node (repair_diary.h).
  std::vector<std::string> notices;
  std::vector<FollowReply> follows = {};
  std::vector<CommandReply> commands = {};
  // A request waits for `fsync_due`; Storage::SyncLog() is enough.
  bool fsync_urgent = false;
  // Only after SetBackgroundReads: run each, then call HandleReadDone.
  std::vector<BackgroundRead> reads = {};
};

class Shard {
 public:
  struct Identity {
    NodeId self{};
    // Drawn at random at this start of the process and recorded (RecordActor)
    // before the shard exists.
    crdt::ActorId actor{};
    uint32_t shard = 0;
    uint32_t shards = 1;
    // Its label. Counts while it is no member: else the ring says it.
    std::string region = {};
    // What the node's shards have in common. Null: it has no other.
    std::shared_ptr<UnlistedBoard> unlisted = nullptr;
    std::shared_ptr<MovingShards> moving = nullptr;
    uint64_t disk = 0;  // cluster/voted_ring.h
  };

  // The references must outlive the shard.
  Shard(const ShardOptions& options, const Placement& placement,
        const Identity& identity, Storage& storage);
  ~Shard();
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;

  // Loads contexts and sums. Call once, before anything else. DataLoss if what
  // is on disk does not decode or does not add up.
  absl::Status Open(Now now);

  // --- Inputs ---
  // `waited`: how long it has lain in this node's queues, which counts against
  // its timeout. Once that is over nothing is begun: nobody waits for it, and a
  // node that is behind would fall further behind.
  void HandleRequest(ClientRequest request, Now now,
                     absl::Duration waited = absl::ZeroDuration());
  // For the shard of `ask.lead`. Each gets one reply, in Output::follows.
  void HandleFollow(FollowRequest request, Now now);
  // For the shard of its partition. Each gets one reply, in Output::commands.
  void HandleCommands(CommandRequest request, Now now,
                      absl::Duration waited = absl::ZeroDuration());
  // `waited` counts against the timeout of a request that was passed on.
  void HandleMessage(NodeId from, Message message, Now now,
                     absl::Duration waited = absl::ZeroDuration());
  // The link to `peer` came up: summaries are exchanged at once. It went down
  // or refused a send: what it lacks is found at the next reconnect.
  // `incarnation` is the actor of the peer's process. The link to an earlier
  // one is closed, and what came by it was handed in before.
  void HandlePeerUp(NodeId peer, Now now, crdt::ActorId incarnation = {});
  void HandlePeerDown(NodeId peer, Now now);
  // As measured by cluster/round_trip_meter.h.
  void HandleRoundTrip(NodeId peer, absl::Duration time);
  void HandleTimers(Now now);
  // The ring has changed. Requests in flight are asked anew of those who own it
  // now.
  // Requires: as many partitions as before.
  void HandlePlacement(Placement placement, Now now);
  // The properties of buckets have changed, for requests that come from now on.
  void HandleBuckets(std::shared_ptr<const BucketDefaults> buckets);
  // The secondary indexes of the cluster have changed.
  void HandleIndexes(std::vector<IndexDefinition> indexes, Now now);
  // The peers that are below their disk reserve, each with the first kind of
  // write that it admits.
  void HandleFullPeers(std::map<NodeId, SpaceUse> peers);
  void HandleFlags(const ClusterFlags& flags);
  // The node is about to stop, so it passes commands on to other owners, and
  // asks its peers to forward nothing more. Returns whether none of their
  // requests is under way or can still come: then the stop leaves nobody in
  // doubt.
  bool LeaveHomes();
  // Writes checkpoints into this turn, and the record of a clean stop. No input
  // may follow: end the turn, and call SyncToDisk().
  void PrepareToStop();
  // The Sync() that an Output asked for has returned OK.
  void HandleFsynced();
  // Whether maintenance leaves its disk reads to the driver, in Output::reads.
  void SetBackgroundReads(bool enabled);
  void HandleReadDone(const ReadCompletion& completion, Now now);

  // How long what this node was asked took in the short while that is over:
  // transfers yield to it (transfer_pace.h).
  void HandleRequestTimes(const RequestTimes& times);

  // While paused no sync by ranges begins or goes on, but for repair of what is
  // damaged here. Not remembered over a restart.
  void PauseTransfers(bool paused);
  // While it is set, no time that a backup may have brought deletes anything.
  void SetRestoring(bool restoring);

  // Whether handling that input now would neither read nor write the storage:
  // reads of small objects that are in the cache, and answers of peers.
  bool IsQuick(const ClientRequest& request) const;
  bool IsQuick(const Message& message) const;
  // The same of EndTurn.
  bool EndsQuickly() const;

  // What to run before that input, so that the shard need not wait for the
  // disk; null if all is cached. It changes no result, so it may be skipped.
  // The shard's options must outlive it.
  Prefetch PrefetchFor(const ClientRequest& request);
  Prefetch PrefetchFor(const CommandRequest& request);
  Prefetch PrefetchFor(const FollowRequest& request);
  Prefetch PrefetchFor(const Message& message);

  // Commits the turn and releases what it may let out.
  Output EndTurn(Now now);
  // Its messages may be handed back once they are sent: their memory is used
  // again.
  void Recycle(std::vector<Envelope> sent);

  // When HandleTimers wants to be called, at the latest.
  absl::Duration next_deadline() const;

  // --- Direct controls, for tests, the simulator and administration ---
  // Starts anti-entropy with `peer` on all partitions now, without leaving out
  // what may be on its way.
  void StartSync(NodeId peer, Now now);
  // Brings this node up to date by ranges with what `source` has, though logs
  // may reach; of each partition the rows before `until`, where it is said.
  void StartRanges(NodeId source, Now now,
                   const std::optional<std::string>& until = std::nullopt);
  // Fsyncs, and with it moves what counts as durable.
  absl::Status SyncToDisk();
  // Writes checkpoints of all partitions that changed into this turn.
  void CheckpointAll();
  // Looks at every row and mends what is damaged, in one turn; what peers have
  // to bring comes after it (scrub.h).
  void ScrubAll(Now now);
  // Forgets what is logged and not in `kept`, whoever may need it.
  absl::Status ForgetLog(PartitionId partition, const crdt::EventSet& kept);
  // Truncates logs as far as stability allows, in this turn.
  void TruncateLogs();

  // --- Queries; between turns only ---
  std::vector<PartitionDigest> Digests() const;
  ShardStats stats() const;
  // This shard's part of it.
  NodeLoad Load() const;
  // By partition.
  std::vector<Transfer> Transfers() const;
  std::vector<PartitionId> Partitions() const;
  // kNone for the partitions of other shards.
  CopyStates Copies() const;
  // Where this node does not count towards a lease, because it may have lost
  // writes and cannot reach an owner (commands/doubts.h).
  std::vector<PartitionId> PartitionsInDoubt() const;
  // In how many partitions edges or watches wait for a node that is out.
  uint32_t PartitionsWithStuckFollows() const;
  // Whether all `events` are applied in one of this shard's partitions.
  bool HasApplied(PartitionId partition, const crdt::EventSet& events) const;
  // By which ring it goes.
  uint64_t PlacementEpoch() const;
  // How far each other owner is behind, by NodeId (sync.h).
  std::vector<SyncLag> SyncLags() const;
  // How quickly each peer answers reads, by NodeId; of those asked of late.
  std::vector<PeerTime> PeerAnswerTimes() const;
  // The middle of the clocks that it knows of (measure/peer_clocks.h); 0 until
  // these are most of the owners of some partition.
  uint64_t ClusterTimeMs(Now now) const;
  // The same, however few it knows: the time by which it dates writes.
  uint64_t MedianClockMs(Now now) const;
  // How far the hybrid clock is ahead of `wall_ms`, in milliseconds.
  int64_t ClockAheadMs(uint64_t wall_ms) const;
  // Names of buckets after `after` of which the node (not this shard alone)
  // holds an object, in order, the first `max` of them.
  absl::StatusOr<std::vector<std::string>> BucketsInUse(
      const std::optional<std::string>& after, size_t max) const;
  // The local state of `asked.object`; nullopt if it is in another shard.
  absl::StatusOr<std::optional<ObjectCopy>> Inspect(
      const crdt::ObservedToken& asked);
  // The context of one of this shard's partitions.
  const crdt::Context& ContextOf(PartitionId partition) const;
  // What is known there before its event (PartitionContext::Early).
  crdt::EventSet EarlyDotsOf(PartitionId partition) const;
  // The part of its applied events that survives a power loss.
  const crdt::EventSet& DurableOf(PartitionId partition) const;
  // Every row in logical form, in order: "object|path|dot|payload" lines. For
  // comparing replicas byte by byte.
  absl::StatusOr<std::vector<std::string>> DumpRows(PartitionId partition);
  // Recomputes the sums from the rows; equal to Digests() or DataLoss.
  absl::Status VerifyDigests();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

enum class DiskState : uint8_t { kIntact, kLostSyncedWrites };

// Records `actor` in `storage`, fsynced: required before a shard mints with
// it. One call per start of the process. On a disk that has lost writes it
// becomes the disk ID, so that voted rings treat the disk as new.
absl::Status RecordActor(Storage& storage, crdt::ActorId actor,
                         DiskState disk = DiskState::kIntact);
// Every actor recorded there. The first is the disk ID.
absl::StatusOr<std::vector<crdt::ActorId>> RecordedActors(Storage& storage);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_SHARD_H_

// A plan: everything that a simulation does on purpose, as a list that can be
// written down, edited, cut and run again. A seed is drawn into a plan
// (draw.h); what chance adds while it runs (delays, losses, which site of
// BUGGIFY fires) comes from streams of the plan's seed.
//
// Text form, one line each:
//
//   plan 1
//   seed 7996
//   option nodes 3                       those that differ from their default
//   at 120000 operation for=2000000 text=T1 = n0 set read k1 r=2
//   at 500000 crash node=1 value=1000 for=3000000
//   at 600000 pause node=1 for=500000 in=ranges    once transfers are so far
//
// Times are microseconds of virtual time. Operations are sentences of the
// scenario language (tests/scenarios/README.md), coordinated by nodes n0, n1 …
#ifndef DOVETAIL_TESTS_SIM_DRAWING_PLAN_H_
#define DOVETAIL_TESTS_SIM_DRAWING_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tests/sim/world/transfer_phase.h"

namespace dovetail::sim {

// What a wall clock that is right says when a plan begins. It is in 2023, so
// that clocks can go back by years.
inline constexpr int64_t kEpochMs = 1'700'000'000'000;

// After a core is left alone, and its nodes know (PlanOptions::core): from then
// on their requests must succeed.
inline constexpr int64_t kCoreSettlesUs = 5'000'000;

// The workload `ttls` then expects the results of a single store.
inline constexpr int64_t kTtlsWithoutFaults = 2;
// All nodes lose their disks right after the backup.
inline constexpr int64_t kRestoreIntoNewCluster = 2;

// Numbers only, so that a plan can list them and a shrinker can set them back.
struct PlanOptions {
  // The cluster.
  int64_t nodes = 3;
  int64_t owners = 0;  // of each partition; 0: all nodes
  // 1: they are placed by a ring, with as many owners in each region; 0: their
  // place in the list of nodes rotates.
  int64_t ring = 0;
  int64_t regions = 1;                   // in which the nodes are, by chance
  int64_t zones = 1;                     // of a region
  int64_t gossip_period_us = 1'000'000;  // of probes; the rest in proportion
  int64_t joiners = 0;     // the last nodes, which are in no ring at first
  int64_t owners_far = 0;  // in all regions but the first; 0: as in the first
  int64_t partitions = 4;
  int64_t shards = 1;
  // ShardOptions of the same name.
  int64_t row_cache_bytes = 64 << 20;
  int64_t inline_leaves_max = 16;
  int64_t inline_bytes_max = 1 << 10;
  int64_t background_fsync = 1;
  int64_t deferred_acks = 0;
  int64_t background_read_us = 0;  // 0: shards do their own reads
  int64_t fsync_period_us = 1'000'000;
  int64_t sync_period_min_us = 1'000'000;
  int64_t sync_period_max_us = 60'000'000;
  int64_t sync_chunk_bytes = 256 << 10;
  int64_t log_bytes_max = int64_t{1} << 30;
  int64_t range_chunk_bytes = 256 << 10;
  int64_t transfers_at_once = 4;
  int64_t transfer_bytes_per_second = 32 << 20;
  int64_t checkpoint_deltas = 4096;
  int64_t truncate_entries_per_turn = 2048;  // 0: logs are kept for ever
  int64_t read_hedge_after_us = 50'000;
  int64_t write_hedge_after_us = 100'000;
  int64_t hint_bytes_max = 256 << 20;
  int64_t hint_age_max_us = int64_t{3} * 3600 * 1'000'000;
  int64_t newborn_patience_us = 0;
  int64_t empty_rows_per_turn = 2048;
  int64_t log_age_max_us = int64_t{24} * 3600 * 1'000'000;
  int64_t truncate_again_after_us = 50'000;
  int64_t scrub_rows_per_round = 1000;
  int64_t big_leaf_rows = 4096;
  int64_t piece_bits = 10;
  int64_t divide_rows_per_round = 4096;
  int64_t expiry_grace_ms = 10'000;
  int64_t expiry_agreement_ms = 2'000;
  int64_t strict = 0;  // 1: quorums of owners alone
  int64_t requests_in_flight_max = 65'536;
  int64_t turn_inputs_max = 256;
  int64_t answers_first = 0;  // 1: they overtake what else waits for a shard
  // The network, beside what events do to it.
  int64_t delay_min_us = 200;
  int64_t delay_mean_us = 300;
  int64_t loss_permille = 0;
  int64_t duplicate_permille = 0;
  int64_t late_permille = 0;      // frames that arrive seconds later
  int64_t detect_us = 1'000'000;  // until a node notices that a link is down
  // Nodes and disks.
  int64_t step_us = 20;    // a turn takes so long
  int64_t commit_us = 50;  // and a commit so long
  int64_t fsync_us = 500;  // and an fsync so long
  int64_t drift_ppm = 0;   // of wall clocks, at most, either way
  int64_t offset_ms = 0;   // of wall clocks, at most, either way
  int64_t buggify = 0;
  // Reads of a node's own copy that the checker adds, per 1000 turns.
  int64_t probe_permille = 100;
  // Lies that clients tell with tokens, likewise, and how many events that have
  // not happened a node hears them out about (ShardOptions).
  int64_t lies_permille = 0;
  int64_t superseded_dots_max = 10'000;
  // Devices that sync with the cluster (sim_edges.h), and what helps them.
  int64_t edges = 0;
  int64_t edges_fill_disks = 1;
  // They leave their own bucket and come back to it, also amid an upload.
  int64_t edges_roam = 0;
  // They write in bursts and as soon as something changes, and single writes of
  // a call time out.
  int64_t edges_hurry = 0;
  int64_t device_lies_permille = 0;  // as lies_permille; only beside devices
  int64_t reuses_permille = 0;       // and a client that uses numbers twice
  int64_t journal_bytes_max = 16 << 20;
  int64_t abridged_intervals_min = 64;
  int64_t seal_intervals_min = 128;
  int64_t fold_writers_min = 128;
  int64_t narrow_entries_max = 64;
  // Until then, nodes store data as release 0.1.1 did: without write times,
  // check bytes, wide counters or folds. Not with `ttls`.
  int64_t old_rows_until_us = 0;
  int64_t edges_count = 0;    // each start adds to counters
  int64_t once_sessions = 1;  // that exactly-once writes are spread over
  // 1: the cluster has the types of Redis: string, zset, list and hll.
  int64_t redis = 0;
  // 1: nodes exchange hellos as founders, and are admitted to the cluster.
  int64_t founders = 0;
  int64_t protocol5 = 0;      // 1: that feature is enabled, also without votes
  int64_t fsync_default = 0;  // 0: nodes have `durability = "wal"`
  // 1: removals have the default R, and wait for other replicas. 0: R = 1.
  int64_t removals_read = 0;
  // 1: nodes have disk IDs and store their votes. 0: no vote succeeds, and
  // the operator commits rings as a node of 0.4.0 could, by itself.
  int64_t votes = 0;
  int64_t unvoted_until_us = 0;  // with `votes`: as without, until then
  int64_t autopilot = 0;  // 1: as the package configures it; needs `votes`
  int64_t steady_us = 2'000'000;
  int64_t dead_after_us = 5'000'000;
  // What nodes report to the autopilot, which moves much data in steps.
  int64_t reported_partition_bytes = 0;
  int64_t reported_transfer_rate = 0;
  // 1: frames arrive in order, and only over the connection that they were sent
  // on. Both ends see it open and close at once.
  int64_t tcp_links = 0;
  int64_t connect_us = 1'000;
  int64_t region_round_trip_us = 0;
  int64_t real_queues = 0;  // 1: the server's LaneQueue and DiskScheduler
  // Workloads beside the operations (workloads/), and the mean pause of each
  // between two requests.
  int64_t strict_reads = 0;  // needs `votes`; 2: also through Redis
  int64_t redis_commands = 0;
  int64_t redis_queues = 0;
  int64_t redis_connections = 0;
  int64_t redis_histories = 0;  // 2: also with TTLs that pass
  int64_t short_writers = 0;
  int64_t offline_writes = 0;
  int64_t documents = 0;  // 2: also with TTLs
  int64_t queries = 0;    // likewise; needs `votes`
  int64_t schemas = 0;
  int64_t conditions = 0;
  int64_t members = 0;  // needs `conditions` and `protocol5`
  int64_t promises = 0;
  int64_t damaged_reads = 0;   // needs a fault of the kind `damage`
  int64_t ttls = 0;            // 1, or kTtlsWithoutFaults
  int64_t ttl_overwrites = 0;  // `ttls` also overwrites strings
  // 1, or kRestoreIntoNewCluster. Needs `owners`, and no `ring`.
  int64_t restores = 0;
  int64_t backup_at_us = 0;
  int64_t workload_pause_us = 150'000;
  int64_t home_back_after_us = 0;  // 0: the default
  // 1: the cluster recovers between faults, so Redis commands are serialized
  // even with sloppy quorums.
  int64_t single_faults = 0;
  // Plan time; after it everything heals.
  int64_t duration_us = 20'000'000;
  // 1: faults may take every copy of a write; then the loss must be loud.
  int64_t may_lose = 0;
  // Bit mask of a majority, or of a region, or 0. At the end of plan time these
  // nodes heal, the others are cut off from them: until the last operation of
  // the plan they must do without (simulation.cc).
  int64_t core = 0;
  friend bool operator==(const PlanOptions&, const PlanOptions&) = default;
};

// Nodes in one data centre, with the server's connections and queues.
inline PlanOptions LanOptions() {
  PlanOptions options;
  options.tcp_links = options.real_queues = options.deferred_acks =
      options.founders = options.redis = 1;
  options.delay_mean_us = 700;
  options.detect_us = 700'000;
  options.connect_us = 50'000;
  options.gossip_period_us = 250'000;
  return options;
}

inline bool HasLies(const PlanOptions& options) {
  return options.lies_permille > 0 || options.device_lies_permille > 0 ||
         options.reuses_permille > 0;
}

// The time that membership takes in addition, to take back what it held of
// nodes that were cut off.
inline int64_t CoreSettlesUs(const PlanOptions& options) {
  return kCoreSettlesUs + 2 * options.detect_us +
         (options.ring != 0 ? 30 * options.gossip_period_us : 0);
}

struct OptionField {
  const char* name;
  int64_t PlanOptions::* member;
};
// All fields, in the order above.
const std::vector<OptionField>& OptionFields();

// What can happen. Fields of PlanEvent are used as the comments say; `for` is
// how long it lasts.
enum class EventKind {
  kOperation,  // text; for=: its timeout; value=: a sum of kWay… below
  // Processes. Each ends the process and starts it again after `for`.
  kCrash,       // node; value=permille of the un-synced batches that are lost
  kRestartAll,  // value as kCrash
  kWipe,        // node: with an empty disk; value=1: only its database
  kRestore,     // node: with the disk of its newest backup
  kLie,         // node: the disk takes back all since its newest backup
  kClone,       // node, peer: the node starts on a copy of the peer's disk
  kBackup,      // node; keeps running
  kPause,       // node: does nothing, then goes on with what it knew
  kSlow,        // node: a turn takes `value` µs
  // Clocks.
  kClockJump,  // node; value=ms
  // Links.
  kCutOneWay,  // node, peer
  kCutPair,    // node, peer
  kIsolate,    // node
  kSplit,      // value=bit mask of one side
  kFlap,       // node, peer; value=µs between changes
  kClog,       // node, peer: frames wait until the end of it
  kBlink,      // node, peer: the node believes the link went down and up
  kReplay,     // node, peer: old frames arrive again
  kWithhold,   // peer: the delta of the operation at `value` µs never arrives
  // Disks.
  kFailCommit,  // node; value=1: the batch turns up after a restart
  kFailSync,    // node
  kDiskFull,    // node; value 1: repair may use the reserve, 2: only removals
  kSlowDisk,    // node; value=µs per commit
  kReadError,   // node: one row, or log entry, cannot be read until the next
                // start
  kCorruptRow,  // node: likewise, or is garbage, until the disk is replaced
  // Controls that a node has anyway.
  kCheckpoint,  // node
  kSyncNow,     // node, peer
  // An operator of a cluster with rings, at node: commits what it knows to be
  // staged; value=1: whatever is on its way still.
  kCommit,
  // Places.
  kCutZone,    // node: its zone; value=1: nothing gets out, 2: nothing in
  kCutRegion,  // node: its region; value as kCutZone
  kHealLinks,  // all links, clogs too
  kStage,   // an operator at node: what becomes of peer; value=one of kStage…
            // below, and its weight times 8
  kDamage,  // node: some rows are gone, or say something else, and reading them
            // gives no error; its process starts again after `for`
  kBucket,  // an operator at node: what requests leave unsaid from now on;
            // value=BucketSays below
  kRights,  // an operator at node: who may do what; value=RightsSay below
  kDrain,   // an operator at node drains peer
  kAbort,   // an operator at node discards what is staged
  kPauseTransfers,  // an operator at node; value=0: resumes them
  kFailSaves,       // node: cannot store rings; value=1: nor votes
  kWriteStall,  // node; value=permille of write pressure; needs `real_queues`
  kFreeze,  // node: pauses between a commit and its outputs; its links time out
  kStarve,  // node: no writes reach it, as if behind a long backlog
  kFade,    // node: most of what its shards send is lost
  kForeign,  // node: crashes, and a ForeignNode of kind `value` uses its name
  kMissConfigs,   // node: the configurations that peers send it are lost
  kBurst,         // each workload sends `value` more requests within `for`
  kExpectLeases,  // no command has lacked a leaseholder in the last 500 ms
  kStop,          // node: as kCrash, but it syncs its log and stops cleanly
};
inline constexpr int kEventKinds = 49;
// The value of a kStop that first waits for its peers' requests, as a server.
inline constexpr int64_t kStopAfterPeers = 1;
inline constexpr int64_t kStageJoin = 1;
inline constexpr int64_t kStageLeave = 2;
inline constexpr int64_t kStageReplace = 3;  // by a node that is no member
inline constexpr int64_t kStageWeight = 4;
inline constexpr int64_t kStageRemove = 5;  // its disk counts as lost
inline constexpr int64_t kStages = 5;
// With votes: the weight is the new N, of all regions or of that of `peer`.
inline constexpr int64_t kStageReplicas = 6;
inline constexpr int64_t kStageRegionReplicas = 7;
const char* EventName(EventKind kind);

inline constexpr int64_t kInPhaseWithinUs = 20'000'000;

// How an operation is done (PlanEvent::value).
inline constexpr int64_t kWayFsync = 1;  // fsync durability
inline constexpr int64_t kWayForward =
    2;  // who owns nothing of it passes it on
inline constexpr int64_t kWaySession = 4;  // a write of a session (those on the
// two tight objects are) comes after all that the session has seen

// And at which level, if it is not the number that the sentence says: these
// bits of the value.
inline constexpr int kWayLevelShift = 3;
enum class WayLevel : uint8_t {
  kSaid = 0,
  kLocalOne,
  kLocalQuorum,
  kEachQuorum,
  kQuorum,
  kAll,
};
inline constexpr int64_t kWayLevels = 6;
inline WayLevel LevelOf(int64_t way) {
  return static_cast<WayLevel>((way >> kWayLevelShift) % kWayLevels);
}
inline int64_t WayOf(WayLevel level) {
  return static_cast<int64_t>(level) << kWayLevelShift;
}

// A multiple of this: the level, and whether it is to be fsynced, are left to
// the bucket.
inline constexpr int64_t kWayUnsaid = kWayLevels << kWayLevelShift;
inline bool IsUnsaid(int64_t way) { return way >= kWayUnsaid; }

// What the bucket of a plan says; 0 of each: nothing.
struct BucketSays {
  WayLevel read = WayLevel::kSaid;
  WayLevel write = WayLevel::kSaid;
  int64_t durability = 0;  // 1: wal, 2: fsync
  int64_t quorums = 0;     // 1: sloppy, 2: strict
};
inline constexpr int64_t kBucketStrict = 2;
inline int64_t ValueOf(const BucketSays& says) {
  return static_cast<int64_t>(says.read) +
         8 * static_cast<int64_t>(says.write) + 64 * says.durability +
         256 * says.quorums;
}
inline BucketSays BucketSaysOf(int64_t value) {
  return {static_cast<WayLevel>(value % 8 % kWayLevels),
          static_cast<WayLevel>(value / 8 % 8 % kWayLevels), value / 64 % 4 % 3,
          value / 256 % 4 % 3};
}

// A change of what one of two programs may do.
struct RightsSay {
  int64_t program = 0;
  bool give = true;
  int64_t rights = 0;  // replica::RightsMask
};
inline int64_t ValueOf(const RightsSay& say) {
  return say.rights + 64 * (say.give ? 1 : 0) + 128 * say.program;
}
inline RightsSay RightsSayOf(int64_t value) {
  return {value / 128 % 2, value / 64 % 2 == 1, value % 64};
}

struct PlanEvent {
  int64_t at_us = 0;
  EventKind kind = EventKind::kOperation;
  uint32_t node = 0;
  uint32_t peer = 0;
  int64_t value = 0;
  int64_t for_us = 0;
  // Of a fault: it waits, for kInPhaseWithinUs at most, until some transfer of
  // a partition is so far: at `node`, if it takes a disk's contents, else at
  // any node, which it then strikes.
  std::optional<TransferPhase> in;
  std::string text;
  bool is_fault() const { return kind != EventKind::kOperation; }
  friend bool operator==(const PlanEvent&, const PlanEvent&) = default;
};

struct Plan {
  uint64_t seed = 0;
  PlanOptions options;
  std::vector<PlanEvent> events;  // by time
  friend bool operator==(const Plan&, const Plan&) = default;
};

std::string ToText(const PlanEvent& event);
std::string ToText(const Plan& plan);
// InvalidArgument with the number of the line.
absl::StatusOr<Plan> ParsePlan(absl::string_view text);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_DRAWING_PLAN_H_

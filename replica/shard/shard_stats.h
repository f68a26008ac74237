// What a shard tells of itself: numbers for `status`, metrics and digests, as
// plain data. Clients read them too; nothing of a node's machinery is in here.
#ifndef DOVETAIL_REPLICA_SHARD_SHARD_STATS_H_
#define DOVETAIL_REPLICA_SHARD_SHARD_STATS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "replica/ids.h"

namespace dovetail::replica {

// One partition as seen from outside, for `digest`, tests and the simulator.
struct PartitionDigest {
  PartitionId partition{};
  Hash128 rows;              // sum over all (object, path, dot, payload)
  uint64_t row_entries = 0;  // summands in it
  Hash128 context;           // hash of E and X
  uint64_t events = 0;       // dots in E
  uint64_t log_entries = 0;
  uint64_t log_bytes = 0;
  friend bool operator==(const PartitionDigest&,
                         const PartitionDigest&) = default;
};

// Counters since the start; for `status` and metrics.
struct ShardStats {
  uint64_t deltas_applied = 0;
  uint64_t deltas_duplicate = 0;
  uint64_t operations_minted = 0;
  uint64_t commits = 0;
  uint64_t commits_failed = 0;
  uint64_t fsyncs = 0;
  uint64_t cache_hits = 0;
  uint64_t cache_misses = 0;
  uint64_t sync_deltas_sent = 0;
  uint64_t read_mismatches = 0;
  uint64_t clock_refusals = 0;  // foreign timestamps too far ahead
  uint64_t corruptions = 0;     // rows or deltas that did not decode or agree
  uint64_t log_gaps = 0;        // a peer lacked events that no log here holds
  uint64_t log_given_up = 0;  // events removed from logs that an owner may lack
  uint64_t range_syncs = 0;   // begun, since logs did not reach
  uint64_t range_syncs_done = 0;
  uint64_t scrubbed_leaves = 0;   // digest leaves whose rows were compared
  uint64_t damaged_leaves = 0;    // of those, with rows lost or altered
  uint64_t divergences = 0;       // a peer with the same events had other rows
  uint64_t mended = 0;            // partitions put right after damage
  uint64_t restored = 0;          // values that these had lost
  uint64_t losses_accepted = 0;   // ranges of these that nobody could give back
  uint64_t filling = 0;           // partitions that are read elsewhere, now
  uint64_t range_rows = 0;        // rows that these brought
  uint64_t range_bytes_sent = 0;  // in answers to others
  // Bytes a second that ranges may take in now, and how often transfers became
  // slower for the sake of requests (transfer_pace.h).
  uint64_t transfer_pace = 0;
  uint64_t transfer_yields = 0;
  uint64_t quarantined = 0;  // partitions that refuse service: damaged
  uint64_t hints = 0;        // deltas held for other nodes, now
  uint64_t hint_bytes = 0;   // and their bytes
  uint64_t handed_over = 0;  // partitions given up, since the owners have it
  uint64_t emptying = 0;     // of those, not yet removed altogether
  uint64_t ids_reused = 0;   // operation ids used for two operations
  // Partitions that this node owns and does not yet have all of; and those that
  // it has come to have since the start.
  uint64_t incomplete = 0;
  uint64_t filled = 0;
  uint64_t held = 0;             // partitions here that have had an event
  uint64_t expired_removed = 0;  // objects
  // 1 while something that may have expired stays, since this node's clock
  // does not agree with those of enough owners.
  uint64_t expiry_held_back = 0;
  uint64_t context_intervals = 0;  // in the E of all partitions, now
  uint64_t whole_summaries = 0;    // sent, of a large E (abridger.h)
  uint64_t bases_unknown = 0;      // messages that could not be expanded
  // Of edges and watches (follow_message.h).
  uint64_t follows_held = 0;  // calls that wait for a change, now
  uint64_t follow_bytes = 0;  // of calls and answers in memory, now
  uint64_t follow_bytes_sent = 0;
  uint64_t follows_refused = 0;  // for lack of memory
  uint64_t journal_misses = 0;   // partitions that followers had to compare
  uint64_t journal_bytes = 0;    // now
  // Of clients of Redis (commands/homes.h).
  uint64_t commands_run = 0;
  uint64_t commands_passed = 0;   // batches, to another node
  uint64_t homes_taken = 0;       // under a new term
  uint64_t homes_unsure = 0;      // of these, without a majority that has all
  uint64_t folded_intervals = 0;  // in the fold tables of all partitions, now
  // Quorum reads that joined a wide leaf entry by entry.
  uint64_t windowed_reads = 0;
  uint64_t digest_reads = 0;  // of other coordinators, confirmed from memory
  // Progress of incomplete partitions other than by hash-tree repair.
  uint64_t bootstrap_steps = 0;
  uint64_t stranded = 0;  // of `incomplete` (repair/filling.h)
};

// A partition that this node owns and does not yet have all of.
struct Transfer {
  PartitionId partition{};
  // Whom it is being read from by ranges; absent while logs bring it, while it
  // waits for its turn, or for a source.
  std::optional<NodeId> source;
  uint64_t events_lacking = 0;  // of what others have said that they have
  double ranges_done = 0;  // of a sync by ranges, as a fraction of the keys
  uint64_t bytes = 0;      // that ranges have brought since the start
  friend bool operator==(const Transfer&, const Transfer&) = default;
};

// A transfer, and what may be said of its future (measure/transfer_rates.h).
struct TransferProgress {
  Transfer transfer;
  uint64_t bytes_per_second = 0;  // of late
  // Until all ranges have come, or all events that logs bring, if it goes on
  // so. Absent: nobody can tell.
  std::optional<absl::Duration> left;
  friend bool operator==(const TransferProgress&,
                         const TransferProgress&) = default;
};

// The last compaction that an operator requested.
struct CompactionProgress {
  bool running = false;
  std::string step = {};  // while it runs, for people
  // The rest is set when it ends.
  uint64_t bytes_before = 0;
  uint64_t bytes_after = 0;
  std::string error = {};
};

// The approximate size of a bucket in some of the partitions.
struct BucketSize {
  uint64_t objects = 0;
  uint64_t bytes = 0;  // of rows with their keys, uncompressed
  uint64_t partitions = 0;

  void Add(const BucketSize& other) {
    objects += other.objects;
    bytes += other.bytes;
    partitions += other.partitions;
  }
  // Of a sum over nodes: the size of one copy of all partitions.
  BucketSize ScaledTo(uint32_t all) const {
    if (partitions == 0) return {};
    const auto scaled = [&](uint64_t n) {
      return n / partitions * all +
             (n % partitions * all + partitions / 2) / partitions;
    };
    return {scaled(objects), scaled(bytes), all};
  }
  friend bool operator==(const BucketSize&, const BucketSize&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_SHARD_STATS_H_

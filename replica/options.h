// Every limit and timeout of a node: meaning, unit, default and why. Hedges,
// leases and transfer windows suit a LAN, and grow with a peer's round trip.
#ifndef DOVETAIL_REPLICA_OPTIONS_H_
#define DOVETAIL_REPLICA_OPTIONS_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "crdt/command_set.h"
#include "replica/request.h"

namespace dovetail::replica {

struct ShardOptions {
  // R and W of requests that name none; 0: a majority of N, so that a read
  // meets every acknowledged write.
  uint32_t read_default = 0;
  uint32_t write_default = 0;
  // Clients get local_quorum instead of those.
  bool local_reads = false;
  bool local_writes = false;

  // Of requests that do not say; never kDefault. Sloppy: writes go on while
  // owners are unreachable, which is what the store is for.
  Quorums quorums_default = Quorums::kSloppy;

  // A request without a timeout. 2 s: far above any healthy answer, below what
  // people wait for.
  // An owner that starts with nothing, as on a new disk, answers no reads until
  // it has all that the other owners in reach say that they have. For so long
  // after the start also those count that are not in reach yet.
  absl::Duration newborn_patience = absl::ZeroDuration();
  absl::Duration request_timeout_default = absl::Seconds(2);
  absl::Duration request_timeout_max = absl::Minutes(5);

  // A read that waits longer than 95 of 100 answers of whom it has asked asks
  // the owners it has not asked yet (peer_times.h): one question more in twenty
  // reads, and a pause of one peer costs a millisecond or two. Never sooner
  // than the minimum, below which the question costs more than the wait; at
  // the latest after `read_hedge_after`, and then too while a peer has answered
  // too few. 50 ms: well above a healthy answer.
  absl::Duration read_hedge_min = absl::Milliseconds(1);
  absl::Duration read_hedge_after = absl::Milliseconds(50);

  // A peer whose 95th percentile is over the floor and `slow_factor` times the
  // median of the others' is asked last. 20 ms and 4: beyond what a compaction
  // or a busy moment does, far below what people notice. Judged by so many
  // answers at the least, its own and each other's.
  absl::Duration slow_floor = absl::Milliseconds(20);
  int slow_factor = 4;
  uint64_t slow_answers_min = 16;
  // While it is slow, one read asks it on top of those it needs each period, at
  // each shard; so many answers in a row within half of the limit, and it is
  // like the others again. 8 of 100 ms: not before a second of health.
  absl::Duration slow_probe_period = absl::Milliseconds(100);
  uint32_t slow_quick_answers = 8;

  // A sloppy write that still waits after this asks stand-ins for the owners
  // that are silent. 100 ms: later than a read, for a stand-in's copy has to be
  // handed over afterwards.
  absl::Duration write_hedge_after = absl::Milliseconds(100);

  // A request whose session has seen what no replica that was asked has: they
  // are asked again after this, then after twice as long, up to the maximum.
  // 10 ms: what is on its way mostly comes within it.
  absl::Duration session_ask_again_min = absl::Milliseconds(10);
  absl::Duration session_ask_again_max = absl::Milliseconds(200);

  // Events that have not come here, and that tokens may name in a partition all
  // the same: so many, at leaves with names of so many bytes. 10,000: honest
  // clients name as many as one node lags behind another by.
  size_t superseded_dots_max = 10'000;
  size_t superseded_bytes_max = 1 << 20;
  // And so much memory for it in all partitions of a shard together.
  size_t superseded_shard_bytes_max = 32 << 20;

  // Sessions, starts of edges and gaps in their numbers in the E of a
  // partition; beyond it no operation with an id adds another. 400,000: at 20
  // bytes each, the two sets of a summary fit a frame.
  size_t session_intervals_max = 400'000;

  // What a shard may hold for owners that cannot be reached, in bytes of
  // deltas; beyond it, it stands in for nobody else (ResourceExhausted).
  // 256 MiB: about half an hour of 1,000 small writes a second.
  size_t hint_bytes_max = 256 << 20;
  // What is held for an owner longer than this is given up once a majority of
  // the owners has it on stable storage: anti-entropy between them does the
  // rest. 3 hours, as Cassandra's hint window.
  absl::Duration hint_age_max = absl::Hours(3);
  // Rows removed in one turn of a partition that is given up, and when the next
  // turn does so. 256 and 50 ms: a few ms each, 5,000 rows a second; up to 16
  // times that while requests stay fast.
  size_t empty_rows_per_turn = 256;
  absl::Duration empty_again_after = absl::Milliseconds(50);

  // Objects of one page of a listing about which replicas may disagree, each
  // of which takes a read; the page ends before the next. 64: about what a
  // page costs anyway.
  size_t list_reads_max = 64;

  // Requests waiting for other replicas in one shard; one more is refused with
  // ResourceExhausted. 65,536 at about 1 KiB each stay under 64 MiB.
  size_t requests_in_flight_max = 65'536;
  // When who was refused for that is to ask again. 100 ms: of so many, those
  // that are answered at all mostly are by then.
  absl::Duration retry_after_in_flight = absl::Milliseconds(100);

  // Bytes of rows kept decoded-ready in memory per shard. The read before a
  // write is the dear part of it (docs/benchmarks.md).
  size_t row_cache_bytes = 64 << 20;

  // An object is kept in one row until it has more leaves or bytes than this,
  // then it gets a row per leaf. Small enough that rewriting the one row costs
  // about what a second small row would.
  size_t inline_leaves_max = 16;
  size_t inline_bytes_max = 1 << 10;

  // The background fsync; what an acknowledgement at Durability::kWal may lose
  // when the machine (not the process) dies.
  absl::Duration fsync_period = absl::Seconds(1);
  // Who does it: the shard, in a turn that waits for the disk; or its driver,
  // beside the turns, when Output::fsync_due asks for it.
  bool background_fsync = false;

  // Summaries go out so often while a partition changes; while nothing changes
  // and the peers are equal the period doubles up to the maximum.
  absl::Duration sync_period_min = absl::Seconds(1);
  absl::Duration sync_period_max = absl::Seconds(60);
  // Deltas in one SyncDeltas. 64 KiB: some hundred small ones, each of which
  // the receiver reads and writes, while requests wait: 5 to 10 ms.
  size_t sync_chunk_bytes = 64 << 10;

  // An E of so many intervals is told to peers by what has changed in it
  // (abridger.h). 64: 700 bytes, more than the rest of a summary.
  size_t abridged_intervals_min = 64;
  // So many intervals of clients are named by a seal in session tokens
  // (seal.h). 128: 1.4 KB, so that a listing can carry the tokens of 256
  // partitions.
  size_t seal_intervals_min = 128;

  // Rows that damage took here and that no other owner within reach can give
  // back are lost: an operator has said so. Otherwise their partition waits for
  // somebody who has them, and answers no reads.
  bool accept_loss = false;

  // Rows in one answer of a sync by ranges, in bytes. 64 KiB: as above.
  size_t range_chunk_bytes = 64 << 10;
  // A larger row goes in slices of that size (row_slices.h). 1 MiB: one value.
  size_t range_slice_bytes = 1 << 20;

  // Partitions that are brought up to date by ranges at once, in a shard. 4:
  // one more would only wait for the same disks.
  size_t transfers_at_once = 4;
  // What these take in, in bytes a second, of all shards together, and what
  // this node gives to others; 0: as much as comes. 32 MiB: a quarter of a
  // gigabit, so that requests keep the rest.
  uint64_t transfer_bytes_per_second = 32 << 20;
  // They may exceed that while requests do not notice it.
  bool transfer_uses_spare_capacity = false;
  // They go more slowly while the 99th percentile of what this node is asked is
  // above the floor and above the factor times what is usual
  // (transfer_pace.h), down to the minimum. 10 ms: what a busy moment does,
  // too; infinite: never more slowly. 256 KiB: a gigabyte in an hour, 1,000
  // small rows a second.
  absl::Duration transfer_yield_floor = absl::Milliseconds(10);
  int transfer_yield_factor = 2;
  uint64_t transfer_bytes_per_second_min = 256 << 10;

  // The most that the scrub reads in a maintenance round (one a second) beyond
  // what scrub_period requires: rows of a shard, and bytes of the node, for the
  // rows and again for the index. Each row and lookup also counts as some
  // bytes, so that the budget is about 0.5% of a core for any size of object.
  uint64_t scrub_rows_per_round = 1000;
  uint64_t scrub_bytes_per_round = 32 << 10;
  // Rows that are read in one turn where somebody waits until all of a
  // partition has been looked at (scrub.h), and when the next turn does so.
  // 1,000 and 20 ms: 2 ms each, 50,000 rows a second, about what filling it
  // took.
  uint64_t look_rows_per_turn = 1000;
  absl::Duration look_again_after = absl::Milliseconds(20);

  // A digest leaf of more rows than this is divided into pieces (pieces.h),
  // until it has less than half of them. 4,096: about 10 ms to read, which is
  // what a turn may take.
  uint64_t big_leaf_rows = 4096;
  // A row begins a piece if its key's hash has so many zero bits: 1,024 rows a
  // piece, on average. All nodes must have the same, or they compare row by
  // row.
  int piece_bits = 10;
  // Rows that are read in a maintenance round of a shard to divide leaves that
  // were big before there were pieces. 4,096: as above.
  uint64_t divide_rows_per_round = 4096;

  // How far the clocks of a majority of a partition's owners may be apart for
  // what expired to be removed. 2 s: four times what hybrid clocks allow, and
  // more than a summary is mostly on its way.
  absl::Duration expiry_clock_agreement = absl::Seconds(2);
  // How long after its time an object is removed; it is hidden meanwhile. 10 s:
  // more than clocks that agree differ, and than a write takes to its owners.
  absl::Duration expiry_grace = absl::Seconds(10);
  // Objects that a shard looks at for that in a maintenance round (one a
  // second). 1,000: a read from a quorum and a delete each, a few percent of
  // what a shard does. More while there is a backlog (reaper.h).
  size_t expiry_objects_per_round = 1000;

  // A partition's context and digest sums are written out after so many
  // applied deltas, or when it has been idle for a sync period. Log entries
  // are kept at least until then. 4096: about 1 MiB of log.
  uint64_t checkpoint_deltas = 4096;
  // Log entries removed in one turn at the most, so that truncation never
  // holds up requests.
  size_t truncate_entries_per_turn = 512;
  // As long as there is more to remove, again after this: 40,000 a second.
  // Sooner while deltas come faster than half of that.
  absl::Duration truncate_again_after = absl::Milliseconds(12);
  // What all owners have is removed from the log; what one of them lacks is
  // kept for it, but not beyond so many bytes in a shard or for longer than so:
  // then an owner that cannot be reached is given up, and beyond twice the
  // bytes one that can. It is stale: ranges bring it up to date when it is
  // back, unless another owner has in its log what it lacks. 1 GiB and a day:
  // well over an hour of 1,000 small writes a second, and an outage in which
  // rows of a good part of the data changed.
  uint64_t log_bytes_max = uint64_t{1} << 30;
  absl::Duration log_age_max = absl::Hours(24);

  // The names of the leaves that changed last, for edges (journal.h). 16 MiB:
  // some 300,000 small writes.
  size_t journal_bytes_max = 16 << 20;

  // What the words of commands mean; must outlive the shard. Null: it runs
  // none.
  const crdt::CommandSet* commands = nullptr;
  // Of a node in the tree that orders a large sorted set or list. At least 3.
  size_t order_node_entries = 48;
  // So many members are put into such a tree in one turn when it is made anew.
  size_t order_members_per_turn = 2'000;
  // An owner that has answered a home grants no other one anything for so long
  // (commands/homes.h). A partition whose home has died is without one as long.
  absl::Duration home_lease = absl::Milliseconds(500);
  // With sloppy quorums a home does without a majority of the owners once no
  // peer was lost for so long. A node that wakes from a pause finds its links
  // closed, and must have them again before that.
  absl::Duration home_alone_after = absl::Seconds(1);
  // A home that is not the first owner hands the partition back once it has
  // served for so long, and no peer has come or gone.
  absl::Duration home_back_after = absl::Seconds(30);

  // Log entries whose sizes share an allocation (log_blocks.h).
  uint64_t log_block_events = 64;

  // The fsyncs that requests ask for are left to the driver too, so that other
  // requests do not wait for them. Requires: background_fsync.
  bool deferred_acks = false;
  // The scrub exceeds scrub_rows_per_round to finish a pass within this time.
  // Under load it does no more than that takes.
  absl::Duration scrub_period = absl::Hours(30 * 24);
  // Quorum reads never rely on digests (requests/digest_read.h).
  bool reads_compare_rows = false;
  // Changed partitions for which a shard sends periodic summaries in one round.
  size_t summaries_per_round = 256;
  // Expired index entries that a listing skips in one turn: about 2 ms.
  size_t list_skips_per_turn = 10'000;

  // A fold is made once so many writers of a partition are due for one
  // (repair/folder.h). 128: about 3 KB of E.
  size_t fold_writers_min = 128;
  // A leaf with more counter entries of clients stores each in a row of its own
  // (crdt/wide_leaf.h).
  size_t narrow_entries_max = 64;

  // Of writes for which neither the request nor the bucket sets one.
  Durability durability_default = Durability::kFsync;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_OPTIONS_H_

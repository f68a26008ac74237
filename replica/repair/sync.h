// Anti-entropy by the delta log: two replicas tell each other which events
// they have applied (Summary), and each streams from its log what the other
// lacks (SyncDeltas). Nothing is hashed and nothing is scanned; the cost is
// that of the difference.
//
// Only E is compared, never E ∪ X: a replica that knows of a dot because
// somebody superseded it has not applied that dot's delta, and if nobody sent
// it again the replicas would differ for ever.
//
//   on reconnect               a summary of everything, at once
//   on a nudge                 the same; to one peer again after 10, 20, 40 …
//                              ms at the soonest, while that brings nothing
//   while things change        a summary each sync_period_min
//   equal and idle             nothing, but for one each sync_period_max
//   not known to be equal      again after 1, 2, 4 … times the minimum
//
// Events applied within the last period are left out of answers to periodic
// summaries: most of them are on their way already. So is what was streamed to
// the same peer within the last 10, 20, 40 … ms: whoever stood still, or was
// behind a link that did, has many summaries waiting for it, of which the first
// is answered.
//
// Deltas have no limit in bytes a second, but give way to requests like ranges
// do (transfer_pace.h): then a stream waits for its time. While nothing moves
// to new owners what is streamed is what peers missed of late, and readers wait
// for it: then it gives way to a higher minimum. A new owner may get
// much of a partition so.
//
// A stand-in, which owns nothing of the partition but holds something, sends
// summaries to the owners too and streams what they lack; it takes nothing in
// return. What all owners have on stable storage it may forget (hints.h). So
// does an owner of before; and an owner that is being filled (filling.h) asks
// these for their summaries until it is complete.
//
// The summaries also say which events survive a power loss at the peer; what
// does so at all owners is truncated from the log.
#ifndef DOVETAIL_REPLICA_REPAIR_SYNC_H_
#define DOVETAIL_REPLICA_REPAIR_SYNC_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "crdt/event_set.h"
#include "replica/measure/sync_lag.h"
#include "replica/measure/transfer_pace.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/repair/log_reader.h"
#include "replica/repair/remote_summaries.h"
#include "replica/repair/source_choice.h"
#include "replica/repair/summary_budget.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Sync final : public ShardPart {
 public:
  // `start_ranges` is told of a partition that no log can bring up to date, and
  // who has what it lacks; the first of them has said that its log does not.
  using StartRanges =
      std::function<void(const std::vector<NodeId>&, PartitionId, Now)>;
  // `unite` of a peer with the same events and other rows.
  using Unite = std::function<void(NodeId, PartitionId, Now)>;
  Sync(ShardCore& core, SourceChoice& sources, StartRanges start_ranges,
       Unite unite)
      : core_(core),
        sources_(sources),
        start_ranges_(std::move(start_ranges)),
        unite_(std::move(unite)),
        to_new_owners_(Unlimited(core.options, 1)),
        missed_(Unlimited(core.options, kMissedFactor)),
        pace_to_new_owners_(to_new_owners_, core.identity.shards,
                            core.identity.shard, core.identity.moving),
        pace_missed_(missed_, core.identity.shards) {}

  void OnPeerUp(NodeId peer, Now now) override;
  void OnPeerDown(NodeId peer, Now /*now*/) override {
    sources_.OnPeerDown(peer);
    remote_.OnPeerDown(peer);
  }
  // Exchanges everything with `peer` now, if that is an owner and there is
  // something to exchange.
  void Start(NodeId peer);
  // The same of one partition, on the occasion of a request. Not if `peer` was
  // nudged a moment ago: any number of reads that meet one difference is one
  // exchange, and what a nudge leaves undone the next one or a round does.
  void Nudge(NodeId peer, PartitionId partition);
  // As Nudge; an owner also asks a stand-in for what it holds.
  void PullFrom(NodeId peer, PartitionId partition);
  // As PullFrom, for a request that waits. The backoff is capped, or pulls for
  // a forged token would raise it beyond what an honest request can wait.
  void PullForRequest(NodeId peer, PartitionId partition);

  void OnSummary(NodeId from, PartitionId partition, const Summary& summary,
                 Now now);
  // A chunk of `from` was dealt with. `progress`: something of it was new here;
  // `more`: there is more where it came from.
  void OnChunkApplied(NodeId from, PartitionId partition, bool progress,
                      bool more, Now now);
  // What `from` has and cannot stream. Where no owner that can be reached can,
  // ranges have to bring it.
  void OnUnlogged(NodeId from, PartitionId partition,
                  const crdt::EventSet& unlogged, Now now);
  // The same of what it has said last, when ranges had no room for it then.
  void LookForRanges(NodeId from, PartitionId partition, Now now);
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override {
    return waiting_.empty() ? next_round_
                            : std::min(next_round_, pace().free_at());
  }
  void OnRequestTimes(const RequestTimes& times) override {
    pace_to_new_owners_.OnRequestTimes(times);
    pace_missed_.OnRequestTimes(times);
  }
  uint64_t yields() const {
    return pace_to_new_owners_.yields() + pace_missed_.yields();
  }
  // Sets the first round; later ones follow by themselves.
  void Open(Now now);

  // Whom a log is kept for.
  enum class KeptFor : uint8_t { kAllOwners, kReachable };
  // What all these owners have on stable storage, as far as they have said.
  crdt::EventSet StableEvents(PartitionId partition,
                              KeptFor kept_for = KeptFor::kAllOwners) const;
  // How many owners have all of `events` on stable storage, as far as they
  // have said.
  uint32_t OwnersThatHave(PartitionId partition,
                          const crdt::EventSet& events) const;
  // The same of those that are complete besides: nobody else needs to hold it.
  uint32_t CompleteOwnersThatHave(PartitionId partition,
                                  const crdt::EventSet& events) const;
  // What a node has said by this ring or a newer one, owner or not; events are
  // null if nothing.
  struct Word {
    const crdt::EventSet* events = nullptr;
    Standing standing = Standing::kPartial;
    bool has_newer_ring = false;
  };
  Word WordOfAny(NodeId node, PartitionId partition) const;
  // Whether `node` lacks nothing that one in reach has said it has, of those
  // that are whole.
  bool HasAllOfWhole(NodeId node, PartitionId partition) const;
  // The nodes within reach that have said that they hold events which this one
  // lacks, though neither this ring nor the one before gives it to them. They
  // may have let go of these since: then nobody says so unasked. Cost:
  // O(intervals of all of these).
  std::vector<NodeId> OutsidersAhead(PartitionId partition) const;
  // All that the other owners, and those of before, have said that they have.
  crdt::EventSet SaidByOwners(PartitionId partition) const;
  // What nodes within reach have said they have, and this one lacks. It may
  // extend a TTL that looks passed, as when a log arrives in chunks. Empty if
  // the disk is too full to take it, since only expiry may make room.
  crdt::EventSet Backlog(PartitionId partition) const;
  // How many events this node lacks of what others have said that they have.
  uint64_t LackingOf(PartitionId partition) const;
  // A summary of the partition to everybody whom it concerns.
  void TellAll(PartitionId partition);
  // One that takes the place of a summary that did not reach `peer`.
  void TellAgain(NodeId peer, PartitionId partition) {
    SendSummary(peer, partition, /*answer=*/true, /*periodic=*/false);
  }
  // How far each other owner is behind this node, by NodeId. Cost: O(intervals
  // of both) for each partition and owner.
  std::vector<SyncLag> Lags() const;
  // What others said matters no more.
  void OnPlacement(Now now) override;

 private:
  // What is known of one peer's replica of one partition.
  struct PeerState {
    FoldedSet applied;
    FoldedSet durable;
    crdt::EventSet unlogged;  // of what this node lacked then, not in its log
    bool heard = false;
    absl::Duration heard_at;
    bool owner = false;  // it said that it is one, by `ring`
    RingStamp ring;
    Standing standing = Standing::kComplete;
    uint64_t sent_version = 0;  // Partition::version() in the last summary
    bool told_of_less = false;  // it said that this node lacks something
    absl::Duration next_send;   // not before, while nothing changes
    absl::Duration period;      // the wait after that
    // Of nudges: none before that; the wait after the next one.
    absl::Duration next_nudge = -absl::InfiniteDuration();
    absl::Duration nudge_pause;
    absl::Duration next_pull_for_request = -absl::InfiniteDuration();
    // What was streamed to it lately; not again before that, and so much later
    // if it is.
    crdt::EventSet streamed;
    absl::Duration stream_again_at = -absl::InfiniteDuration();
    absl::Duration stream_pause;
    bool waits = false;  // to be streamed to (waiting_)
    LagMark lag;         // once heard
  };
  // Whether a summary asks a peer in another region for deltas.
  enum class Fetch : uint8_t { kIfBestSource, kAlways, kNever };

  void SendSummary(NodeId peer, PartitionId partition, bool answer,
                   bool periodic, Fetch fetch = Fetch::kIfBestSource);
  // Without what is on its way already; or later, if it is not the time for it.
  void Stream(NodeId peer, PartitionId partition, crdt::EventSet missing);
  // After a wait, with what is still missing of those events.
  void ResumeStream(NodeId peer, PartitionId partition,
                    const crdt::EventSet& missing);
  void StreamWaiting(Now now);
  // With the default minimum of 256 KiB, 16 of them: 16,000 small deltas a
  // second, about what one core applies.
  static constexpr uint64_t kMissedFactor = 16;
  static ShardOptions Unlimited(ShardOptions options, uint64_t factor) {
    options.transfer_bytes_per_second = 0;
    options.transfer_bytes_per_second_min *= factor;
    return options;
  }
  const TransferPace& pace() const {
    return core_.placement.moves() ? pace_to_new_owners_ : pace_missed_;
  }
  TransferPace& pace() {
    return core_.placement.moves() ? pace_to_new_owners_ : pace_missed_;
  }
  void NoteStreamed(PeerState& peer, const crdt::EventSet& events);
  void RoundWith(NodeId peer, Partition& partition, Now now);
  void LookAtLag(NodeId peer, const Partition& partition, Now now);
  void Answer(NodeId from, const Partition& partition, const Summary& summary);
  // Between two nudges of a peer, at the least. What a nudge asks for is mostly
  // there within it, and a peer that is far behind sends the same chunk for
  // each.
  static constexpr absl::Duration kNudgePauseMin = absl::Milliseconds(10);
  // Whether it is time for another nudge, which is then taken to be sent.
  bool TakeNudge(NodeId peer, PartitionId partition);
  // What a peer that has lost it from its log may be asked for by ranges.
  bool MayBeSource(NodeId node, PartitionId partition) const;
  bool HasNearerSource(NodeId peer, PartitionId partition);
  bool MayPullFrom(NodeId peer, PartitionId partition) {
    return !HasNearerSource(peer, partition) &&
           sources_.MayPullFrom(peer, partition);
  }
  // What an owner has said under this node's ring or a newer one; nullptr if
  // nothing. Who says that it has something, and is no owner by its own ring,
  // is about to hand it over, perhaps to this node; and what an owner had under
  // an older ring it may have handed over since.
  const PeerState* WordOf(NodeId owner, PartitionId partition) const;
  // Whether there is a reason to send `peer` summaries of the partition.
  bool Concerns(NodeId peer, const Partition& partition) const;

  ShardCore& core_;
  SourceChoice& sources_;
  const StartRanges start_ranges_;
  const Unite unite_;
  std::map<std::pair<PartitionId, NodeId>, PeerState> peers_;
  const ShardOptions to_new_owners_;
  const ShardOptions missed_;
  TransferPace pace_to_new_owners_;
  TransferPace pace_missed_;
  // Who is to be streamed what, in this order.
  std::deque<std::pair<PartitionId, NodeId>> waiting_;
  absl::Duration next_round_ = absl::InfiniteDuration();  // its next slice
  size_t slices_ = 0;                                     // of this round
  size_t slices_done_ = 0;
  SummaryBudget budget_;
  RemoteSummaries remote_{core_};
  LogReader log_reader_{core_, std::bind_front(&Sync::ResumeStream, this)};
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_SYNC_H_

// Leases: which owner of a partition runs its Redis commands and conditional
// batches. The code calls the leaseholder the partition's *home*.
//
// Invariant: at most one node at a time holds a lease from a majority, and it
// has applied every write that an earlier such leaseholder acknowledged. There
// is no leader's log. Writes replicate as ordinary deltas, and replicas never
// refuse them; only the replies to clients depend on the lease.
//
// The leaseholder sends HomeCall, and the other owners reply with HomeAnswer
// (command_message.h; their side is grants.h):
//
//   Claim     An owner that has a command, and knows no reachable leaseholder,
//             asks the owners to grant it a term. It serves once a majority has
//             granted the term and it has applied all events that they had.
//             While data moves, it also needs a majority of the previous
//             owners. It grants its own term last, so that a failed claim
//             blocks nobody, and does not claim while it has promised another.
//   Confirm   After each turn with writes, it calls the owners again. It
//             acknowledges a write once a majority confirms that the term is
//             current and that they have all its events. Any later majority
//             includes one of them.
//   Renew     Each confirmation extends the lease, for reads too. It counts
//             from when the call was sent, and is a little shorter than the
//             owners' promise. An expired lease is claimed again, without an
//             fsync if no other node has claimed it since.
//
// Special cases:
//
//  - An owner may have granted a higher term that never took effect, such as
//    its own during a network partition. It confirms no lower term, so the
//    leaseholder finishes its pending writes, and claims a higher one. It does
//    not do so for reads alone, because its disk may be too full for a term.
//  - An owner whose disk is full leaves the next claim to another owner,
//    because it could not store the term or catch up.
//  - A claim blocks the partition until the claimant has caught up, so an owner
//    that lags (peer_lag.h) forwards commands to one that is ahead.
//  - Restarts would leave all leases on a few nodes. After a quiet period, the
//    leaseholder ends its lease and forwards commands to the first owner, which
//    claims it as after a failure.
//  - A lease is *sure* if no node of its majority may have lost writes
//    (doubts.h). With sloppy quorums, a node without such a majority serves
//    anyway, with all reachable owners, and claims again after each lease. The
//    invariant does not cover it: each side of a network partition has one.
//  - A term belongs to one ring. An owner that is still receiving the partition
//    confirms without the events from before the claim, which the previous
//    owners have. Writes that are pending when the ring changes can be
//    confirmed until the lease ends, by majorities of the old and new owners.
//
// Sources: Gray and Cheriton, "Leases" (1989); the terms and the catching up
// are the first phase of Lamport's "Paxos Made Simple" (2001).
#ifndef DOVETAIL_REPLICA_COMMANDS_HOMES_H_
#define DOVETAIL_REPLICA_COMMANDS_HOMES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "replica/commands/command_message.h"
#include "replica/commands/doubts.h"
#include "replica/commands/grants.h"
#include "replica/commands/lease_quorum.h"
#include "replica/commands/lease_times.h"
#include "replica/commands/peer_lag.h"
#include "replica/requests/alarms.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Homes final : public ShardPart {
 public:
  Homes(ShardCore& core, const PullFrom& pull)
      : core_(core), pull_(pull), grants_(core, doubts_, pull), lag_(core) {}

  absl::Status Open() {
    DOVETAIL_RETURN_IF_ERROR(doubts_.Open());
    return grants_.Open();
  }
  Doubts& doubts() { return doubts_; }
  const LeaseTimes& times() const { return times_; }

  // Who wants to know where commands are to go.
  struct Asker {
    bool strict = false;
    // They go back there only if this node must not claim.
    std::optional<NodeId> came_from = std::nullopt;
    bool may_pass = true;
  };
  // This node, another, or nobody yet: then this one claims, or waits while it
  // is far behind, and the partition is soon among TakeChanged().
  // Errors: Unavailable, DataLoss.
  absl::StatusOr<std::optional<NodeId>> Find(PartitionId partition,
                                             const Asker& asker);
  // Whether this node may run a command now.
  bool Serves(PartitionId partition, bool strict) const;
  // Whether it serves, and has all that a majority had when it claimed.
  bool IsSure(PartitionId partition) const {
    return Serves(partition, /*strict=*/true);
  }
  // From now on it is a home only where no other owner can be. What it has
  // written is still confirmed. Returns false if it was leaving already.
  bool Leave();
  // Whether nothing has needed a home in this shard yet.
  bool unused() const { return homes_.empty(); }
  // When it is time: all partitions at once, or a client would wait for one
  // after the other. A long write would keep the owners' promises alive.
  void HandBack(bool has_long_write);
  // Commands of this node were run there.
  void HeardOf(PartitionId partition, NodeId home);

  // Stands for all that this turn has applied to a partition.
  struct Mark {
    Term term;
    uint64_t round = 0;
  };
  enum class Writer : uint8_t { kCommands = 1, kIntents = 2 };
  Mark MarkTurn(PartitionId partition, Writer writer);
  // Until the next call, or the end of all marks, not even an owner that is
  // being filled confirms without these.
  void Insist(PartitionId partition, crdt::EventSet events) {
    At(partition).insisted = std::move(events);
  }
  // Requires: it serves.
  const Term& TermOf(PartitionId partition) const {
    return homes_.at(partition).term;
  }
  enum class Confirmed : uint8_t { kYes, kNotYet, kNever };
  Confirmed Judge(PartitionId partition, const Mark& mark, bool strict) const;
  // None of its marks of the partition will be judged any more.
  void OnMarksEnded(PartitionId partition, Writer writer);
  // How many other owners have confirmed that they have these. The others are
  // asked again.
  uint32_t CountCopies(PartitionId partition,
                       const std::vector<crdt::DotRun>& events);

  // Partitions for which Find or Judge may say something else by now.
  std::set<PartitionId> TakeChanged() { return std::exchange(changed_, {}); }
  bool HasWork() const { return !changed_.empty() || !to_call_.empty(); }

  void OnCall(NodeId from, PartitionId partition, HomeCall call);
  void OnAnswer(NodeId from, PartitionId partition, HomeAnswer answer);
  void OnSummary(NodeId from, PartitionId partition, const Summary& summary) {
    doubts_.OnSummary(from, partition, summary.applied);
    lag_.Note(from, partition, summary.applied);
  }
  // Near the end of a turn, in this order; commands may run in between.
  void LookAtApplied();
  void SendCalls();
  void OnTurnCommitted() {
    doubts_.OnTurnCommitted();
    grants_.OnTurnCommitted();
  }

  void OnPeerUp(NodeId peer, Now now) override;
  void OnPeerDown(NodeId peer, Now now) override;
  void OnRing(Now now) override;
  void OnTimers(Now now) override;
  void OnTurnFailed(const FailedTurn& why) override;
  absl::Duration next_deadline() const override;

 private:
  // Another owner's process, as the home knows it in this term.
  struct Peer {
    crdt::EventSet has;
    uint64_t round = 0;  // the last that it has confirmed
    absl::Duration round_sent = -absl::InfiniteDuration();
    absl::Duration allows_until = -absl::InfiniteDuration();  // the lease
    // Its grant of the claim under way.
    std::optional<HomeAnswer> grant;
  };
  struct Claim {
    uint64_t first_round = 0;
    absl::Duration began;
    absl::Duration wanted_until;
    bool sloppy = false;  // somebody waits who would do without a sure home
    // An owner that has promised another node, and that one.
    std::optional<std::pair<NodeId, NodeId>> promised;
  };
  struct Home {
    std::optional<NodeId> hint;  // where it probably is
    uint64_t greatest = 0;       // number of a term that was heard of
    Term term;                   // of this process; number 0: it has none
    std::optional<Claim> claim;
    bool sure = false;
    bool outbid = false;  // by an owner that is free to grant the next term
    absl::Duration lease_until = -absl::InfiniteDuration();
    // The end of its lease of the previous ring, while writes wait.
    std::optional<absl::Duration> drains_until;
    crdt::EventSet at_claim;  // E
    uint64_t round = 0;       // of the last call
    absl::Duration called_at;
    uint64_t marked = 0;  // the last round that a write waits for
    absl::Duration marked_at;
    uint8_t writers = 0;  // a bit for each that has marks
    crdt::EventSet insisted;
    // By a write, or by somebody who waits for copies.
    absl::Duration copies_wanted_at = -absl::InfiniteDuration();
    absl::Duration gives_way_until = -absl::InfiniteDuration();
    absl::Duration hands_back_from = -absl::InfiniteDuration();
    // So long all commands go to the first owner, counted from the first one.
    absl::Duration hands_back_until = -absl::InfiniteDuration();
    std::map<NodeId, Peer> peers;
    Patience patience;
  };

  Home& At(PartitionId partition);
  // No majority is in reach, and none is about to be.
  bool IsCutOff(PartitionId partition) const;
  std::optional<NodeId> Candidate(PartitionId partition, const Home& home,
                                  const Asker& asker) const;
  // One that this node is behind, if the rest are no majority.
  std::optional<NodeId> OwnerAhead(PartitionId partition) const;
  void BeginClaim(PartitionId partition, Home& home);
  void TryToServe(PartitionId partition, Home& home);
  void GoOnClaiming(PartitionId partition, Home& home);
  void OnConfirmed(PartitionId partition, Home& home, Peer& peer,
                   const HomeCall& call);
  void OnRefused(NodeId from, PartitionId partition, Home& home,
                 const HomeAnswer& answer);
  void StepDown(PartitionId partition, Home& home);
  void GiveWay(PartitionId partition, Home& home);
  bool MayHandBack(PartitionId partition, const Home& home) const;
  bool OthersHaveRoom(PartitionId partition) const;
  // For the first command after HandBack, which may come much later.
  void BeginOrDropHandBack(PartitionId partition, Home& home);
  void OnPeerChanged(NodeId peer);

  ShardCore& core_;
  const PullFrom pull_;
  const LeaseQuorum quorum_{core_.placement};
  LeaseTimes times_{core_};
  Doubts doubts_{core_};
  Grants grants_;
  PeerLag lag_;
  std::map<PartitionId, Home> homes_;
  std::set<PartitionId> changed_;
  std::set<PartitionId> to_call_;
  bool leaves_ = false;
  std::set<NodeId> leaving_peers_;
  Alarms<PartitionId> alarms_;
  // Counted from the last change of a peer, so about the same in all shards.
  absl::Duration next_hand_back_ = absl::InfiniteDuration();
  // When each has last confirmed new events.
  std::map<NodeId, absl::Duration> had_room_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_HOMES_H_

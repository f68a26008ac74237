// Tracks whether this node may have lost writes that it has acknowledged. The
// code calls that *doubt*.
//
// Invariant: a node counts towards the majority of a sure lease (homes.h) only
// if it still has every write that it has confirmed. Otherwise, two majorities
// could overlap in just the node that forgot.
//
// Every process starts in doubt: a power failure may have truncated the log, or
// the disk may be an older copy. Doubt about a partition ends in three ways:
//
//  - Catching up. The node has applied all events that each other owner had in
//    its first Summary, as in the recovery of Liskov and Cowling's "Viewstamped
//    Replication Revisited" (2012).
//  - A clean stop. The previous process had no doubt, and recorded its stop. A
//    copy of the disk from that moment would say the same, so a majority must
//    state, each in an Attestation, that they have met no later process.
//  - New ownership. A majority of the previous owners attest that they met this
//    process before they used the present ring. Writes under that ring need
//    such a majority, so no earlier process has acknowledged any.
#ifndef DOVETAIL_REPLICA_COMMANDS_DOUBTS_H_
#define DOVETAIL_REPLICA_COMMANDS_DOUBTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/event_set.h"
#include "replica/commands/command_message.h"
#include "replica/commands/lease_quorum.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Doubts final : public ShardPart {
 public:
  explicit Doubts(ShardCore& core) : core_(core) {}

  // Errors: of the storage.
  absl::Status Open();

  // Once false, it stays so, whoever owns the partition later.
  bool Has(PartitionId partition);
  // The partitions in doubt that have an owner out of reach.
  std::vector<PartitionId> Lasting() const;

  void OnSummary(NodeId from, PartitionId partition,
                 const crdt::EventSet& applied);
  void OnAttestation(NodeId from, PartitionId partition,
                     const Attestation& attestation);
  // An attestation can be lost, so claims repeat it while an owner is down.
  void AttestAgain(NodeId peer, PartitionId partition);
  // Requires: this process acknowledges nothing after this turn.
  void RecordCleanStop();

  void OnPeerUp(NodeId peer, Now now) override;
  void OnRing(Now now) override;
  void OnTurnCommitted() { before_turn_.clear(); }
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  struct Doubt {
    bool over = false;
    // What the other owners had when they were first heard, less what has come.
    std::map<NodeId, crdt::EventSet> lacks;
  };
  // The processes of another node that this one has met.
  struct Acquaintance {
    crdt::ActorId latest{};
    crdt::ActorId previous{};
    // Of this node's ring when this process met `latest`.
    std::optional<uint64_t> since_epoch;
  };

  void ReadCleanStop(PartitionId partition, absl::string_view row);
  bool Holds(PartitionId partition) const;
  bool ReachesAllOwners(PartitionId partition) const;
  bool HasCaughtUp(PartitionId partition) const;
  bool ResumesCleanStop(PartitionId partition) const;
  bool PredatesOwnership(PartitionId partition) const;
  void Attest(NodeId peer, PartitionId partition, crdt::ActorId predecessor);

  ShardCore& core_;
  const LeaseQuorum quorum_{core_.placement};
  std::map<PartitionId, Doubt> doubts_;
  // What a turn has applied is not on disk yet, and may never be.
  std::map<PartitionId, Doubt> before_turn_;
  std::map<NodeId, Acquaintance> met_;

  uint64_t starts_ = 0;  // on this disk, including this one
  // The previous process, and the partitions with which it stopped cleanly.
  crdt::ActorId predecessor_{};
  std::set<PartitionId> stopped_cleanly_;
  std::set<NodeId> met_predecessor_last_;
  std::map<PartitionId, std::map<NodeId, RingStamp>> met_before_ring_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_DOUBTS_H_

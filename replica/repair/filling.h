// When is a new owner complete?
//
// A ring that gives a partition to other nodes takes effect at once: writes go
// to the new owners, and count. What was written before comes by sync, from the
// owners of before (the log first, then ranges). Until this node knows that it
// has all of it, it is being *filled*: what it shows is a part of the truth
// (standing.h), reads also ask those of before, and none of these drops
// anything.
//
// It is complete when its events cover what the others said, by this ring or a
// newer one, and
//   1. of those whose word is whole (owned it before, or are complete owners)
//      as many have said so as make a majority of the owners of before, or all
//      whose disks are not lost: any write that was acknowledged before at a
//      majority is known to one of them; and
//   2. so has everyone of these that can be reached; and
//   3. no sync by ranges is under way, and nothing is damaged; and
//   4. what it held before the ring changed it has compared with its digest
//      since (scrub.h): of damage that nobody had found the owners of before
//      may have the last good copy. What came since was compared by who gave
//      it.
// Where too few are whole (disks were lost, a ring was forced on another): when
// all of them can be reached and have been heard, whole or not.
//
// Under a voted ring, 1 asks for half of the previous owners, overall and in
// this node's region, and the last rule applies only after `remove` or
// `--force`. A node that lacks only the half in its region is *stranded*, until
// those owners return or a ring records a gap for them (regional_gap.h).
// A node that does without that half asks every member of its region instead:
// if a previous owner was still being filled, the local_quorum writes that it
// lacked are on a node that neither ring names as an owner.
//
// That it is complete is written down in the turn that finds it so (Tenure),
// fsynced before anybody hears of it: those of before drop what they hold on
// the strength of it. What is not written down is not so: an owner without that
// record is being filled, whenever it crashed. Who owned it before and was
// complete stays complete, unless there are fewer owners than before: then one
// of them alone may have to know what a majority knew.
//
// A first ring has no other before it, and later the one before is forgotten:
// then all owners are complete, but for those that were loaded with nothing
// (Partition::newborn). Their disks may have been lost, and what they say of it
// before anybody has told them is nothing. Such an owner answers no reads until
// it has had all that each other owner said that it has which is in reach, or
// has spoken since the start (Partition::unheard). It is complete, and writes
// that down, when that goes for all others. Who has never been reached is not
// waited for, so a new cluster of which one node never came is of use; when it
// comes after all, it is.
#ifndef DOVETAIL_REPLICA_REPAIR_FILLING_H_
#define DOVETAIL_REPLICA_REPAIR_FILLING_H_

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "replica/repair/sync.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Filling final : public ShardPart {
 public:
  // The references must outlive it.
  Filling(ShardCore& core, Sync& sync) : core_(core), sync_(sync) {}

  // The placement changes from `core.placement` to `next`: who is complete by
  // the one may have to be filled by the other. Call right before OnPlacement.
  void BeforePlacement(const Placement& next);
  void OnPlacement(Now now) override;
  // The shard has been opened; peers count as out of reach only some time later
  // (newborn_patience).
  void Open();
  void OnPeerUp(NodeId peer, Now /*now*/) override {
    if (!core_.peers.IsRemote(peer)) stranded_.clear();
    OnPeers();
  }
  void OnPeerDown(NodeId /*peer*/, Now /*now*/) override { OnPeers(); }
  // A peer has said what it has of the partition, or some of it has come.
  void OnWord(PartitionId partition);
  // What was written down in this turn is not.
  void OnTurnFailed(const FailedTurn& why) override;
  // Looks whether anything has become complete. Cost: O(partitions), and of
  // those being filled, of their events.
  void Round(Now now) override;
  void OnRing(Now /*now*/) override {
    stranded_.clear();
    has_all_since_.clear();
  }

  bool IsStranded(PartitionId partition) const {
    return stranded_.contains(partition);
  }

 private:
  void OnPeers();
  void WriteDown(Partition& partition, bool complete);
  // The standing of `node` under this voted ring, if this node has its data.
  std::optional<Standing> CoveredStanding(const Partition& partition,
                                          NodeId node) const;
  // The owners and previous owners that are whole, and whose data is here.
  std::vector<NodeId> CoveredWhole(const Partition& partition) const;
  // Of the previous owners in this region that no gap is recorded for.
  bool HasHeardRestOfRegion(const Partition& partition) const;
  bool HasHeardHalf(const Partition& partition);
  bool HasAll(const Partition& partition);
  // Whether half of the previous owners in this region cannot be had.
  // GapSurvey::AsksAllMembers must hold whenever this does.
  bool MustAskAllMembers(const Partition& partition) const;
  // Asks the members of this region whose data is not known to be here.
  bool HasHeardAllMembers(const Partition& partition);
  void MarkStranded(PartitionId partition);
  // Once the ring settles, claims no longer ask the previous owners, so what
  // those promised must have run out. Requires: HasAll.
  bool HaveOldLeasesEnded(PartitionId partition);
  void LookAtNewborn(Partition& partition);
  // Of a newborn one; writes down what it is.
  bool WaitsForAWord(Partition& partition);
  // Whether it has ever had all that `node` said that it has; now that is
  // `word`.
  bool HasCaughtUp(const Partition& partition, NodeId node,
                   const Sync::Word& word);

  ShardCore& core_;
  Sync& sync_;
  absl::Duration opened_at_ = -absl::InfiniteDuration();
  // Of newborn partitions. Since Open.
  std::set<std::pair<PartitionId, NodeId>> caught_up_;
  std::set<PartitionId> stranded_;
  std::map<PartitionId, absl::Duration> has_all_since_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_FILLING_H_

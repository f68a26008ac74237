// The rings and the losses of a run so far. They decide which guarantees a
// checker may expect.
#ifndef DOVETAIL_TESTS_SIM_WORLD_HISTORY_H_
#define DOVETAIL_TESTS_SIM_WORLD_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/types/span.h"
#include "replica/cluster/cluster.h"
#include "tests/sim/guarantees.h"

namespace dovetail::sim {

class History {
 public:
  // A node uses `ring`. Returns false if another voted ring has the same epoch.
  bool OnRing(const replica::CommittedRing& ring,
              const replica::ClusterEvent::NewRing& event);
  void OnPowerLoss(uint32_t node) { power_lost_.insert(node); }
  void OnDiskLoss(uint32_t node, int64_t now_us) {
    ++disks_lost_;
    disk_lost_us_[node] = now_us;
  }
  // The next loss of a disk loses nothing: others or a backup have its data.
  void OnDiskReplacedSafely() { ++disks_replaced_safely_; }
  void SetRestoring(bool restoring, int64_t now_us) {
    restoring_ = restoring;
    restored_us_ = now_us;
  }
  // Its disk ID has stayed, so the others cannot tell.
  void OnUndetectedLoss() { undetected_loss_ = true; }
  // A ring was committed by force, or without waiting for all owners.
  void OnUnsafeRing() { ++unsafe_rings_; }
  // An edge has given up writes that the cluster refuses.
  void OnEdgeDiscard() { has_edge_discard_ = true; }
  void OnCommitWithoutVote() { without_vote_ = true; }

  // The first of the newest epoch. Requires: there is one.
  const replica::CommittedRing& ring() const { return rings_.rbegin()->second; }
  // Voted rings that changed the members, their weights or N.
  uint64_t voted_changes() const { return voted_changes_; }
  // Some ring has replaced another without a vote, perhaps before votes began.
  bool has_unvoted_change() const { return has_unvoted_change_; }
  uint64_t unsafe_rings() const { return unsafe_rings_; }
  size_t disks_lost() const { return disks_lost_ - disks_replaced_safely_; }
  bool restoring() const { return restoring_; }
  bool WasRestoringSince(int64_t us) const {
    return restoring_ || restored_us_ >= us;
  }
  bool LostDiskSince(uint32_t node, int64_t us) const {
    const auto lost = disk_lost_us_.find(node);
    return lost != disk_lost_us_.end() && lost->second >= us;
  }
  size_t nodes_that_lost_power() const { return power_lost_.size(); }
  bool undetected_loss() const { return undetected_loss_; }
  bool has_edge_discard() const { return has_edge_discard_; }
  // Acknowledged or not.
  bool MayHaveLostEvents() const {
    return disks_lost_ > 0 || !power_lost_.empty();
  }
  // Whether as many of its past and present owners have lost power, their disk
  // or their membership as make a majority.
  bool HasLostMajority(replica::PartitionId partition,
                       absl::Span<const replica::NodeId> owners) const;
  // The operator has removed most owners of a partition in `region`, and a disk
  // is in fact lost. Writes that stayed in that region may be gone.
  bool MayHaveLostLocalWrites(const std::string& region) const {
    return disks_lost() > 0 && regions_given_up_.contains(region);
  }
  // Whether the manual lets the cluster wait for a forced commit.
  bool MayNeedOperator() const;
  // In any region of any ring.
  uint32_t fewest_replicas() const { return fewest_replicas_; }

  GuaranteeLog& guarantees() { return guarantees_; }

 private:
  struct PastOwners {
    std::set<uint32_t> nodes;
    size_t fewest = SIZE_MAX;  // at one time
    void Add(absl::Span<const replica::NodeId> owners);
  };

  GuaranteeLog guarantees_;
  std::map<replica::PartitionId, PastOwners> past_owners_;
  std::set<uint32_t> removed_;
  std::map<uint64_t, replica::CommittedRing> rings_;  // by epoch
  std::set<uint64_t> settled_epochs_;
  std::set<uint32_t> power_lost_;
  size_t disks_lost_ = 0;
  size_t disks_replaced_safely_ = 0;
  bool restoring_ = false;
  int64_t restored_us_ = -1;
  std::map<uint32_t, int64_t> disk_lost_us_;  // the last time, by node
  size_t members_removed_ = 0;
  std::set<std::string> regions_given_up_;
  uint64_t voted_changes_ = 0;
  uint64_t unsafe_rings_ = 0;
  uint32_t fewest_replicas_ = replica::kReplicasMax;
  bool undetected_loss_ = false;
  bool has_edge_discard_ = false;
  bool without_vote_ = false;
  bool has_unvoted_change_ = false;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_HISTORY_H_

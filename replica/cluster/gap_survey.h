// Which regional gaps (replica/ownership/regional_gap.h) the next voted ring
// opens and closes.
#ifndef DOVETAIL_REPLICA_CLUSTER_GAP_SURVEY_H_
#define DOVETAIL_REPLICA_CLUSTER_GAP_SURVEY_H_

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/cluster/cluster_snapshot.h"
#include "replica/cluster/ring_plan.h"
#include "replica/ownership/regional_gap.h"

namespace dovetail::replica {

class GapSurvey {
 public:
  // For a next ring without the members in `leaving`. `cluster` must outlive
  // it.
  GapSurvey(const ClusterSnapshot& cluster, std::set<NodeId> leaving);

  // Whether the next ring needs nothing more from that incomplete member,
  // because it records a gap for what the member lacks.
  bool Excuses(NodeId member) const;

  // Whether the operator gives up a node that stranded members wait for. They
  // must then complete as after a forced commit.
  bool RemovesAwaited(const Plan& plan) const;
  // Those that stay open, and the new ones. Errors: FailedPrecondition.
  absl::StatusOr<std::vector<RegionalGap>> GapsAfter(const Plan& plan,
                                                     bool forced) const;

 private:
  // On another disk, or unreachable and not in the next ring.
  bool IsAbsent(NodeId node) const;
  // Adds gaps where fewer than half of a region's owners in `ring` are left.
  // The disks of the `lost` nodes have been accounted for.
  void AddGaps(
      const Ring& ring, const std::set<NodeId>& lost,
      absl::FunctionRef<bool(PartitionId, const std::string& region)> matters,
      std::vector<RegionalGap>& gaps) const;
  // The same for absent nodes that incomplete owners are waiting for.
  void AddAwaited(std::vector<RegionalGap>& gaps) const;
  // The same for reachable nodes that may have what the incomplete owners lack,
  // but are not members of the next ring, whose owners will not ask them.
  void AddDeparting(const Plan& plan, std::vector<RegionalGap>& gaps) const;
  // Refuses to remove an incomplete owner if no gap would keep strict reads
  // from missing the writes that its previous owner still has.
  absl::Status CheckRemovals(const Plan& plan,
                             const std::vector<RegionalGap>& gaps) const;

  // The members of the previous ring whose disks are lost.
  std::set<NodeId> LostDisks() const;
  // Whether incomplete owners there may be waiting for any member of their
  // region (Filling::MustAskAllMembers). `before` is the previous ring.
  bool AsksAllMembers(const Ring& before, const std::set<NodeId>& lost,
                      PartitionId partition, const std::string& region) const;

  const ClusterSnapshot& cluster_;
  const std::set<NodeId> leaving_;
  const bool is_enabled_;
  std::set<std::string> waiting_in_vain_;  // regions with stranded members
};

// Whether its node is back with that disk, and has handed off all its data.
bool IsHandedOff(const ClusterSnapshot& cluster, const RegionalGap& gap);
// Whether the node has yet to. As a member it would never be empty.
bool MustHandOffFirst(const ClusterSnapshot& cluster, NodeId node);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_GAP_SURVEY_H_

// When a ring may be put to the vote, and the value that is voted on.
#ifndef DOVETAIL_REPLICA_CLUSTER_RING_PROPOSAL_H_
#define DOVETAIL_REPLICA_CLUSTER_RING_PROPOSAL_H_

#include <cstddef>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/cluster/cluster_snapshot.h"
#include "replica/cluster/ring_plan.h"

namespace dovetail::replica {

// A majority of the members. The first vote needs all of them, because until
// then each may commit alone.
size_t VoteQuorum(const CommittedRing& ring);

// Errors: FailedPrecondition if fewer voters than that are reachable.
absl::Status CheckVoteQuorum(const ClusterSnapshot& cluster);

// The members that are not in its ring.
std::set<NodeId> LeavingIn(const ClusterSnapshot& cluster, const Plan& plan);

// The next ring remembers only this one, so this one must have all the data:
// every member that stays must be done, and half of each partition's owners,
// also in each region that gets no gap (gap_survey.h).
// Errors: FailedPrecondition.
absl::Status CheckRebalanced(const ClusterSnapshot& cluster,
                             const std::set<NodeId>& leaving);

// What every node merges into its configuration if `plan` is chosen. The ring
// admits the new disks of its members. Errors: of Commit.
absl::StatusOr<ClusterConfig> MakeProposal(const ClusterSnapshot& cluster,
                                           const Plan& plan, bool forced);

// The part of CheckRebalanced that no transfer can satisfy: half of each
// partition's owners have the disks that the ring names. Errors:
// FailedPrecondition.
absl::Status CheckHalfIntact(const ClusterSnapshot& cluster);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_RING_PROPOSAL_H_

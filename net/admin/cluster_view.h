// What clients see of replica/cluster/cluster.h, and what operators do with it:
// from the state machine to plain data and back.
#ifndef DOVETAIL_NET_ADMIN_CLUSTER_VIEW_H_
#define DOVETAIL_NET_ADMIN_CLUSTER_VIEW_H_

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/client_types.h"
#include "net/peer/peer_link.h"
#include "net/tls/tls_context.h"
#include "replica/cluster/cluster.h"

namespace dovetail::net {

// Everybody: members of the ring, and who is known beside them. By name.
std::vector<ClusterMember> MembersOf(const replica::Cluster& cluster,
                                     absl::Duration now);

// All of it but the name of the cluster and what the shards hold.
ClusterView ViewOf(const replica::Cluster& cluster, absl::Duration now);

// When the identities of the members end, as far as their links show.
void AddIdentities(const Trust& trust, const PeerLinks& links,
                   ClusterView& view);
// What a client needs that has no right to look at nodes: who they are, where,
// and what they own.
ClusterView ForRouting(ClusterView view);

// Does what the operator asks. `wall_ms`: of this node's clock. Errors: of the
// call to the cluster.
absl::StatusOr<PlanView> Administer(replica::Cluster& cluster,
                                    const ClusterAdmin& admin, uint64_t wall_ms,
                                    absl::Duration now);

// Updates the result of Administer once its vote has ended.
void RefreshPlan(const replica::Cluster& cluster, PlanView& view);

// Which features are enabled, which are not yet, and why.
void AddDetails(const replica::Cluster& cluster, ClusterView& view);

// It is down and has no part in the ring any more, so it is not shown.
bool IsForgotten(const replica::Cluster& cluster,
                 const replica::Member& member);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_CLUSTER_VIEW_H_

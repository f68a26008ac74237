// The cluster configuration in a ClusterView, which is split into parts so that
// clients of 0.4.0 can decode it.
#ifndef DOVETAIL_NET_VIEW_CONFIG_H_
#define DOVETAIL_NET_VIEW_CONFIG_H_

#include "absl/status/statusor.h"
#include "net/client_types.h"
#include "replica/cluster/cluster_config.h"

namespace dovetail::net {

// Sets `voting_config` and `regional_gaps`. Requires: `config` has a ring.
void SetVotingConfig(const replica::ClusterConfig& config, ClusterView& view);

// Sets `features` and `pending_features`.
void SetFeatureNames(const replica::ClusterConfig& config, ClusterView& view);

// As much of it as the view has. Errors: InvalidArgument.
absl::StatusOr<replica::ClusterConfig> ConfigIn(const ClusterView& view);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_VIEW_CONFIG_H_

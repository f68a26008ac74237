// The features of a cluster configuration, whichever release has encoded them.
#ifndef DOVETAIL_REPLICA_CLUSTER_ENABLED_FEATURES_H_
#define DOVETAIL_REPLICA_CLUSTER_ENABLED_FEATURES_H_

#include "replica/cluster/cluster_config.h"
#include "replica/features.h"

namespace dovetail::replica {

// The cluster-wide features in use.
FeatureSet EnabledFeatures(const ClusterConfig& config);
// Enables them, in the encoding of 0.1.1 if that can express them.
// kOrigin is enabled by setting `config.origin`.
void EnableFeatures(ClusterConfig& config, FeatureSet features);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_ENABLED_FEATURES_H_

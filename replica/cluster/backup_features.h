// The cluster-wide features that the settings in a backup depend on.
#ifndef DOVETAIL_REPLICA_CLUSTER_BACKUP_FEATURES_H_
#define DOVETAIL_REPLICA_CLUSTER_BACKUP_FEATURES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "replica/cluster/cluster_config.h"

namespace dovetail::replica {

// `enabled` has the names of the features, because that is how nodes report
// them. Errors: FailedPrecondition, naming the first setting that needs more.
absl::Status CheckBackupFeatures(const ClusterConfig& backup,
                                 const std::vector<std::string>& enabled);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_BACKUP_FEATURES_H_

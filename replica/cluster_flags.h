// The facts of the cluster configuration that decide how requests are handled.
#ifndef DOVETAIL_REPLICA_CLUSTER_FLAGS_H_
#define DOVETAIL_REPLICA_CLUSTER_FLAGS_H_

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "replica/features.h"

namespace dovetail::replica {

// Each field is that of ClusterConfig.
struct ClusterFlags {
  bool complete = false;
  bool redis = false;
  FeatureSet features = {};
  friend bool operator==(const ClusterFlags&, const ClusterFlags&) = default;
};

// For `things` that depend on schemas, indexes or rules, while the node may not
// have them all.
inline absl::Status NeedsCompleteConfig(absl::string_view things) {
  return absl::UnavailableError(absl::StrCat(
      things,
      " need the cluster's configuration, which this node does not have yet. "
      "In a new cluster, start all initial members; otherwise, let this node "
      "reach another member"));
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_FLAGS_H_

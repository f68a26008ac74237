// Keeps an edge from uploading increments to a cluster that may already hold
// them as part of an undeleted sum (replica/origin/undelete_marks.h).
#ifndef DOVETAIL_REPLICA_EDGE_UNDELETED_INCREMENTS_H_
#define DOVETAIL_REPLICA_EDGE_UNDELETED_INCREMENTS_H_

#include "absl/status/status.h"
#include "replica/edge/known_cluster.h"
#include "replica/edge/pending.h"
#include "replica/origin/origin.h"

namespace dovetail::replica {

// `known`: from before the edge accepts `cluster`. Only the first contact with
// a cluster is checked. Errors: FailedPrecondition; those of the log.
absl::Status CheckIncrementsNotUndeleted(const KnownCluster& known,
                                         const ClusterOrigin& cluster,
                                         PendingLog& log);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_UNDELETED_INCREMENTS_H_

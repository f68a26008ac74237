// The checks that every request passes first, on the node that receives it.
#ifndef DOVETAIL_REPLICA_REQUESTS_REQUEST_CHECKS_H_
#define DOVETAIL_REPLICA_REQUESTS_REQUEST_CHECKS_H_

#include "absl/status/status.h"
#include "replica/cluster_flags.h"
#include "replica/protocol/follow_message.h"
#include "replica/request.h"

namespace dovetail::replica {

// Errors: InvalidArgument; those of NeedsCompleteConfig.
absl::Status CheckRequest(const ClusterFlags& cluster,
                          const ClientRequest& request);
absl::Status CheckRequest(const ClusterFlags& cluster, const FollowAsk& ask);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_REQUEST_CHECKS_H_

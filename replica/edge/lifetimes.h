// The expiry of the objects of one local write: the edge applies default TTLs
// as a node would, and records what the coordinator needs (offline_info.h).
#ifndef DOVETAIL_REPLICA_EDGE_LIFETIMES_H_
#define DOVETAIL_REPLICA_EDGE_LIFETIMES_H_

#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/edge/pending.h"
#include "replica/partition/object_rows.h"
#include "replica/protocol/offline_info.h"

namespace dovetail::replica {

// Before `write` is applied to `rows`. `not_observed` is of its operations.
// Returns whether it has appended any.
absl::StatusOr<bool> BeginLifetimes(ObjectRows& rows, const DefaultTtls& ttls,
                                    const std::vector<bool>& not_observed,
                                    PendingWrite& write);
// After it has been applied.
absl::Status FinishLifetimes(ObjectRows& rows, PendingWrite& write);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_LIFETIMES_H_

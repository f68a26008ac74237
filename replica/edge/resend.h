// Expiry times that are sent again after a restore of the cluster.
//
// By then the object may have expired and been recreated, by any writer. So a
// resent time that has passed does not delete the whole object, but only the
// values that the device knew it to cover. Unknown values stay.
#ifndef DOVETAIL_REPLICA_EDGE_RESEND_H_
#define DOVETAIL_REPLICA_EDGE_RESEND_H_

#include <vector>

#include "absl/status/status.h"
#include "crdt/state_view.h"
#include "replica/edge/pending.h"

namespace dovetail::replica {

// After `write` has been applied to `state`, and has its lifetimes. Cost: reads
// up to kDotsPerClearDelta values of each object whose life it shortens.
absl::Status RecordExpiringValues(crdt::StateView& state, PendingWrite& write);

// `writes` are in the order in which they were made. What they add to an object
// becomes part of the expiring values of the write that set its expiry time.
absl::Status MarkResent(std::vector<LoggedWrite>& writes);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_RESEND_H_

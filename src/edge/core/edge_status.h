// The status of an edge.
#ifndef DOVETAIL_SRC_EDGE_CORE_EDGE_STATUS_H_
#define DOVETAIL_SRC_EDGE_CORE_EDGE_STATUS_H_

#include "src/edge/core/edge_state.h"
#include "src/edge/edge.h"

namespace dovetail::internal {

// All but `disk_lost_writes`. It takes the lock.
EdgeStatus StatusOf(EdgeState& state);

// FailedPrecondition if the edge has pending writes or lost edits.
absl::Status CheckMayWipe(const EdgeStatus& status);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_EDGE_STATUS_H_

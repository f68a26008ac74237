// Positions for list pushes on an edge: by the edge's time rather than the
// device's clock, and beyond the end of the list as the edge shows it.
#ifndef DOVETAIL_REPLICA_EDGE_LIST_PUSH_H_
#define DOVETAIL_REPLICA_EDGE_LIST_PUSH_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"

namespace dovetail::replica {

// Changes the operations that have `push`, and clears that.
// Requires: valid operations. Errors: of `rows`; as of crdt::PositionAt.
absl::Status PositionPushes(crdt::StateView& rows, uint64_t now_ms,
                            std::vector<crdt::Operation>& operations);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_LIST_PUSH_H_

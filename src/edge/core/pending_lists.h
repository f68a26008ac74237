// Lists an edge's pending writes and lost edits, without holding its lock for
// long.
#ifndef DOVETAIL_SRC_EDGE_CORE_PENDING_LISTS_H_
#define DOVETAIL_SRC_EDGE_CORE_PENDING_LISTS_H_

#include <cstddef>
#include <vector>

#include "absl/status/statusor.h"
#include "src/edge/core/edge_state.h"
#include "src/edge/edge.h"

namespace dovetail::internal {

// As the methods of Edge.
absl::StatusOr<std::vector<RefusedWrite>> ListRefused(EdgeState& state,
                                                      size_t limit);
absl::StatusOr<Listing> ListPending(EdgeState& state, size_t limit);
absl::StatusOr<std::vector<PendingWrite>> ListPendingWrites(EdgeState& state,
                                                            size_t limit);
absl::StatusOr<std::vector<LostEdit>> ListLostEdits(EdgeState& state,
                                                    size_t limit);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_PENDING_LISTS_H_

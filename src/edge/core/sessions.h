// Passes an edge's writes on to the causal session of a client.
#ifndef DOVETAIL_SRC_EDGE_CORE_SESSIONS_H_
#define DOVETAIL_SRC_EDGE_CORE_SESSIONS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/causality/session_token.h"
#include "src/edge/core/edge_state.h"

namespace dovetail::internal {

// InvalidArgument if the token is of a cluster with other partitions.
absl::Status CheckCluster(const replica::SessionToken& token,
                          uint32_t partitions);

// As the method of Edge.
absl::StatusOr<std::string> AddToSession(EdgeState& state,
                                         absl::string_view session);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_SESSIONS_H_

// The errors of Edge::SyncNow() and Edge::CatchUp().
#ifndef DOVETAIL_SRC_EDGE_CORE_SYNC_ERRORS_H_
#define DOVETAIL_SRC_EDGE_CORE_SYNC_ERRORS_H_

#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/edge/mirror.h"
#include "src/edge/edge.h"

namespace dovetail::internal {

absl::Status FirstRefusal(const std::vector<EdgeSubscription>& subscriptions);

// `left`: what was not done in time.
absl::Status TimedOut(absl::string_view left, absl::Duration timeout,
                      const EdgeStatus& status);

// Reports each write that arrived too late once. The caller saves
// Mirror::cluster().
absl::Status TakeLosses(replica::Mirror& mirror);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_SYNC_ERRORS_H_

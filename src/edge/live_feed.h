// Feeds a live query from the watches of an edge.
#ifndef DOVETAIL_SRC_EDGE_LIVE_FEED_H_
#define DOVETAIL_SRC_EDGE_LIVE_FEED_H_

#include <memory>

#include "src/edge/edge.h"
#include "src/edge/watchers.h"

namespace dovetail::internal {

// As Edge::Live.
absl::StatusOr<std::unique_ptr<LiveQuery>> StartLiveQuery(
    Edge& edge, Watchers& watchers, absl::string_view bucket,
    const DocumentQuery& query, OnLiveResult changed);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_LIVE_FEED_H_

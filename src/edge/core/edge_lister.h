// Listings and indexes over the state of an edge.
#ifndef DOVETAIL_SRC_EDGE_CORE_EDGE_LISTER_H_
#define DOVETAIL_SRC_EDGE_CORE_EDGE_LISTER_H_

#include <vector>

#include "src/client/operations/queries.h"
#include "src/edge/core/edge_state.h"

namespace dovetail::internal {

// Its calls have run when they return, on any thread.
class EdgeLister final : public Lister {
 public:
  // `state` must outlive it.
  explicit EdgeLister(EdgeState& state) : state_(state) {}

  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  OnAnswer<replica::ListReply> done) override;
  void SubmitIndexes(
      replica::IndexRequest request,
      OnAnswer<std::vector<replica::IndexDefinition>> done) override;
  // Finishes the builds, and deletes what is left of dropped indexes.
  absl::Status FinishIndexes();

 private:
  EdgeState& state_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_EDGE_LISTER_H_

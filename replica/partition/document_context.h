// How a node collects the entries of a document whose parents were removed.
#ifndef DOVETAIL_REPLICA_PARTITION_DOCUMENT_CONTEXT_H_
#define DOVETAIL_REPLICA_PARTITION_DOCUMENT_CONTEXT_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/delta.h"
#include "replica/partition/coverage.h"
#include "replica/partition/range_progress.h"

namespace dovetail::replica {

// The causal context of a document's row: E, its folds and X, and what a
// hash-tree repair in progress has established. It borrows its arguments.
class DocumentContext {
 public:
  DocumentContext(const FoldedContext& context, FoldTable& folds,
                  const RangeProgress& progress, absl::string_view row_key)
      : context_(context),
        folds_(folds),
        progress_(progress),
        row_key_(row_key) {}

  // Errors of all methods: as of FoldedContext::At.

  // After a join with a delta, or with the row of another replica.
  absl::Status Collect(crdt::Leaf& joined,
                       const crdt::DeltaLeafContext& theirs) const;
  absl::Status Collect(crdt::Leaf& joined, const FoldedContext& theirs) const;

  // The entries of `change` whose parents have been removed from `held`, as
  // offsets into `events`.
  absl::StatusOr<std::vector<uint32_t>> FindLost(
      const crdt::Leaf& held, const crdt::DotRun& events,
      const crdt::DeltaLeaf& change) const;

  // If so, and the row lacks it, it has been removed.
  absl::StatusOr<bool> Knows(crdt::Dot dot) const;

 private:
  const FoldedContext& context_;
  FoldTable& folds_;
  const RangeProgress& progress_;
  const absl::string_view row_key_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_DOCUMENT_CONTEXT_H_

// The result of a quorum read, from the pages of replicas that differ.
#ifndef DOVETAIL_REPLICA_REQUESTS_PAGE_JOIN_H_
#define DOVETAIL_REPLICA_REQUESTS_PAGE_JOIN_H_

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/query.h"
#include "replica/partition/coverage.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

// Both of one moment.
struct ReplicaPage {
  crdt::LeafPage page;
  FoldedContext context;
  // Its rows are those of its events, as far as is known.
  bool exact = false;
};

// Whether the pages can be joined: each wide leaf (crdt/wide_leaf.h) has the
// same Total in all of them.
bool TotalsAgree(absl::Span<const ReplicaPage> replicas);

// The page of a replica that has applied all that the others have, which is
// what their join would be. Null if there is none, or if a replica with the
// same events disagrees.
const crdt::LeafPage* NewestPage(FoldTable& table,
                                 absl::Span<const ReplicaPage> replicas);

// Joins each page under its own context, up to the least end.
// Requires: TotalsAgree. Errors: as of FoldedContext::At; DataLoss.
absl::StatusOr<crdt::LeafPage> JoinPages(FoldTable& table,
                                         const crdt::ObjectId& object,
                                         const ObjectKey& key,
                                         std::vector<ReplicaPage> replicas);

// Pages of two replicas that have applied the same events: what only one of
// them holds nobody has removed, so the other has lost it. All is kept. Returns
// where they differ first.
std::optional<crdt::Path> UnitePages(crdt::LeafPage& mine,
                                     const crdt::LeafPage& theirs);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_PAGE_JOIN_H_

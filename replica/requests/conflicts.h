// Lets an overwrite of a register or document replace the acknowledged writes
// that its coordinator has missed, without a read before it.
//
// The coordinator replicates the write at once. A replica that keeps another
// entry which changes the result names it in its acknowledgement: a winning
// value, another root, or a later expiry time. Any two majorities overlap, so W
// acknowledgements name every such write that a majority had acknowledged. The
// coordinator then writes once more, with those dots as its token.
//
// The second delta carries the value again. If it only superseded the dots, two
// concurrent writers would supersede each other, and no value would be left.
#ifndef DOVETAIL_REPLICA_REQUESTS_CONFLICTS_H_
#define DOVETAIL_REPLICA_REQUESTS_CONFLICTS_H_

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/dot.h"
#include "crdt/operation.h"
#include "crdt/token.h"
#include "replica/partition/partition.h"

namespace dovetail::replica {

// A token for each object that has any; it lists the object's expiry times too.
using Conflicts = std::vector<crdt::ObservedToken>;

// Whether the operation is such an overwrite.
bool ReportsConflicts(const crdt::Operation& operation);

// At a replica, directly after it has applied `delta`. Errors: of the rows.
absl::StatusOr<Conflicts> FindConflicts(Partition& partition,
                                        const crdt::Delta& delta,
                                        ApplyOutcome outcome);

struct Rewrite {
  // The overwrites that conflict, and their TTLs, each with a token.
  std::vector<crdt::Operation> operations;
  // A later write of this process that has replaced a conflicting one. Writing
  // that one again would undo it.
  std::optional<crdt::Dot> replaced_by;
};

// At the coordinator, which made `events` of `operations`. Errors: of the rows.
absl::StatusOr<Rewrite> PlanRewrite(
    Partition& partition, absl::Span<const crdt::Operation> operations,
    const crdt::DotRun& events, const Conflicts& conflicts);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_CONFLICTS_H_

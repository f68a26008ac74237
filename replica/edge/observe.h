// Makes operations carry what they see on the device. An operation with an id
// acts on its token alone (crdt/session.h); with these tokens it does at any
// node, at any time, what it would do at a node that held the device's rows.
#ifndef DOVETAIL_REPLICA_EDGE_OBSERVE_H_
#define DOVETAIL_REPLICA_EDGE_OBSERVE_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/operation.h"
#include "crdt/path.h"
#include "crdt/state_view.h"

namespace dovetail::replica {

struct Observed {
  std::vector<crdt::Operation> operations;
  // For each of them, which of the given ones it is a part of.
  std::vector<size_t> origins;
  // One delta does not hold the removal: it goes on after this leaf.
  std::optional<crdt::Path> more_after;
};

// Additions to counters get no token here: see own_entries.h. A removal of all
// that is at a place begins after the leaf `after`.
// Requires: valid operations, whose times of expiry are absolute.
// Errors: of `state`; ResourceExhausted for a large removal in a batch.
absl::StatusOr<Observed> Observe(crdt::StateView& state,
                                 absl::Span<const crdt::Operation> operations,
                                 const crdt::Path& after);

bool AddsToCounter(const crdt::Operation& operation);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_OBSERVE_H_

// The checks of a guarded write: one by which a member changes a set that
// decides access (docs/sharing.md). The leaseholder makes them on the state
// that it builds the delta from, so the delta cannot supersede a removal of its
// author: one that is here fails the first check, and any other the second.
#ifndef DOVETAIL_REPLICA_CONDITIONS_MEMBER_GUARD_H_
#define DOVETAIL_REPLICA_CONDITIONS_MEMBER_GUARD_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"
#include "replica/features.h"
#include "replica/request.h"

namespace dovetail::replica {

// During a rolling upgrade, only the gate's own lookup guards a write, so this
// drops its guards. Errors: PermissionDenied if one admits nobody.
absl::Status FitGuards(FeatureSet features, WriteRequest& write);

// Errors: PermissionDenied; those of `state`.
absl::Status CheckGuards(crdt::StateView& state, const WriteRequest& write,
                         uint64_t now_ms);

// That the tokens of `operations`, which `write` has brought, name no unknown
// event in an rwset. Errors: InvalidArgument if no owner has the event, else
// Unavailable.
absl::Status CheckGuardedTokens(const WriteRequest& write,
                                absl::Span<const crdt::Operation> operations,
                                absl::FunctionRef<bool(crdt::Dot)> is_known);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CONDITIONS_MEMBER_GUARD_H_

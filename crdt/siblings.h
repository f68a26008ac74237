// How many concurrent writes may stay in one leaf. A write replaces only what
// it has observed, so writes with one old token would grow a row for ever.
#ifndef DOVETAIL_CRDT_SIBLINGS_H_
#define DOVETAIL_CRDT_SIBLINGS_H_

#include <cstddef>
#include <vector>

#include "absl/status/status.h"
#include "crdt/delta.h"
#include "crdt/dot.h"
#include "crdt/leaf.h"
#include "crdt/limits.h"
#include "crdt/type.h"

namespace dovetail::crdt {

// Of a part of an hll, in the place of kSiblingsMax: many devices count into
// one, mostly little. It is 110 full parts or 745 of one element, and all
// sixteen fit one answer.
inline constexpr size_t kPartSiblingsBytesMax = 96 << 10;

// Before a write that takes the place of `replaced` (sorted) in `held`. Errors:
// ResourceExhausted.
absl::Status CheckSiblings(Type leaf_type, const Leaf& held,
                           const std::vector<Dot>& replaced);
// Whether a delta that was made without a look at the leaf needs that check.
bool AddsSibling(Type leaf_type, const DeltaLeaf& change);

// Before `change` is joined to `held`, whatever the type. A leaf that
// concurrent writes have taken over a limit may still shrink, or stay as large.
// Cost: O(dots of both). Errors: ResourceExhausted (kLeafDotsMax,
// kLeafBytesMax).
absl::Status CheckLeafRoom(const Leaf& held, const DeltaLeaf& change);

// Two values at their limit, and more than a read can show.
inline constexpr size_t kFollowedLeafBytesMax = kReplyBytesMax + (64 << 10);

// What an edge gets of a leaf. It omits values only once it exceeds
// kFollowedLeafBytesMax, so that the edge can tell that some may be missing.
// The winner of a register is never omitted.
Leaf FitSiblings(const Leaf& leaf);
// Before an edge applies its own `change` to `held`. A removal would leave the
// omitted values. Errors: ResourceExhausted.
absl::Status CheckRemovesAllSiblings(const Leaf& held, const DeltaLeaf& change);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_SIBLINGS_H_

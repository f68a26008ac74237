// The type hll: a sketch (sketch.h) with a leaf for each of its parts. A leaf
// keeps concurrent writes as an mv does, and a reader sees their union. A write
// unites what it adds with what it replaces, so nothing is ever lost, and there
// is no entry for each writer that would have to be retired.
//
//   add    `elements`; a token does not count
//   write  unites the sketch in `value` with what is there. With a token it
//          sees no state: `value` then has all that the token lists of its
//          parts
//
// Anomaly: a write outlasts a concurrent delete, and so does all that its parts
// had counted before. One part alone counts about 1,060 at the most.
#ifndef DOVETAIL_CRDT_TYPES_HLL_H_
#define DOVETAIL_CRDT_TYPES_HLL_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "crdt/leaf.h"
#include "crdt/mutate.h"
#include "crdt/operation.h"
#include "crdt/path.h"
#include "crdt/token.h"
#include "crdt/types/sketch.h"

namespace dovetail::crdt {

// The element in the path of its leaf: "a" to "p".
std::string NameOfPart(size_t part);
bool IsNameOfPart(absl::string_view name);
inline Path PathOfPart(size_t part) { return Path().Element(NameOfPart(part)); }

// What is no sketch counts as nothing: only a peer that lies can have sent it.
void UniteLeaf(Sketch& sketch, const Leaf& leaf);

// Whether it is an add or a write of an hll that sees what is at its replica.
bool AddsToHll(const Operation& operation);
// What it brings. Requires: it is a valid add or write.
Sketch SketchOf(const Operation& operation);
// Errors: those of the state, and of siblings.h.
absl::Status AddToHll(DeltaBuilder& builder);

// An operation with an id sees no state, so each would leave an entry of its
// own. This makes it the write that replaces what its writer has `seen`, and
// what `token` lists of that. Requires: AddsToHll.
void CarrySketch(const Sketch& seen, const ObservedToken& token,
                 Operation& operation);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_HLL_H_

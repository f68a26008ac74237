// What replicas and edges do to a document's leaf beyond the causal join.
//
// A removal supersedes only the entries of the member that it names. What lies
// below them, including concurrent edits, is garbage that each replica collects
// by itself. Readers never reach it, so only stored leaves need collecting.
#ifndef DOVETAIL_CRDT_JSON_COLLECT_H_
#define DOVETAIL_CRDT_JSON_COLLECT_H_

#include <cstddef>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

// Whether a dot is in the causal context of the leaf.
using KnowsDot = absl::FunctionRef<absl::StatusOr<bool>(Dot)>;

// After a join: recursively drops each entry whose parents are all known but
// not in the leaf, which proves that they were removed. Entries with a parent
// that has not arrived (orphans) stay. Errors: those of `knows`.
absl::Status CollectGarbage(Leaf& leaf, KnowsDot knows);

// A quick test for the usual overwrite or delete. If it is true, nothing of
// `held` survives the join and the collection, or affects their result.
bool ReplacesAll(const DotRun& events, const DeltaLeaf& change,
                 const Leaf& held);

// For edges, which have no complete context: drops all entries that no root
// leads to, and returns their dots.
std::vector<Dot> DropUnreachable(Leaf& leaf);
// The dots that it would drop, if any entry lacks a parent.
std::vector<Dot> OrphansOf(const Leaf& leaf);

// The parents that entries name and `leaf` lacks, ascending.
std::vector<Dot> MissingParents(const Leaf& leaf);

// The entries of `change` that are lost in `held`, because all their parents
// had been removed before. Errors: those of `knows`.
absl::StatusOr<std::vector<Dot>> FindLostEntries(const Leaf& held,
                                                 const DeltaLeaf& change,
                                                 KnowsDot knows);
// Whether each entry of `change` has a parent among its own `events`, or one
// that a root of `held` leads to.
bool HasTargets(const Leaf& held, const DotRun& events,
                const DeltaLeaf& change);
// For a write that is refused for lost entries.
absl::Status LostEditError(const ObjectId& object, const Leaf& held);

std::vector<Dot> RootsOf(const Leaf& leaf);
bool HasRoot(const Leaf& leaf);
// The roots that readers see only as conflicts.
Leaf LosingRoots(const Leaf& leaf);

// Marks all roots as kOmitted, so that nobody reads what is below them.
void OmitRoots(Leaf& leaf);
bool HasOmittedRoot(const Leaf& leaf);
// A copy of at most `bytes_max` encoded bytes, apart from its roots. If `leaf`
// is larger, the content of the losing roots is omitted, or else all content.
Leaf FitDocument(const Leaf& leaf, size_t bytes_max);

// Errors: ResourceExhausted (kJsonBytesMax, kJsonEntriesMax).
absl::Status CheckDocumentSize(const ObjectId& object, const Leaf& leaf);
// Before `change` is joined to `held`. Merges may take a document over the
// limits. It can then still shrink, and a new root may join one other.
absl::Status CheckDocumentRoom(const Leaf& held, const DeltaLeaf& change);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_COLLECT_H_

// The verbs of the `json` type.
#ifndef DOVETAIL_CRDT_JSON_MUTATORS_H_
#define DOVETAIL_CRDT_JSON_MUTATORS_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/json/editor.h"
#include "crdt/mutate.h"

namespace dovetail::crdt {

// These two need only the dots of the roots. With a token, they also supersede
// what their batch has written before them.
absl::Status WriteJson(DeltaBuilder& builder);
absl::Status DeleteJson(DeltaBuilder& builder);
// Resolves the patch against its token, or else against the state.
absl::Status PatchJson(DeltaBuilder& builder);
absl::Status EditJson(DeltaBuilder& builder);

// Turns a kPatch into the kEdit that it is for `leaf`, or for its token if it
// has one. Errors: as of ResolvePatch; InvalidArgument (the token).
absl::Status ResolveOperation(Operation& patch, const Leaf& leaf,
                              ContinuesIncrement continues);

// The entries that a read has put into the token of a document. Errors:
// InvalidArgument if it lists only the roots.
absl::StatusOr<const Leaf*> EntriesOf(const ObservedToken& token);
// Only a patch needs them.
void DropEntries(ObservedToken& token);

// For bucket limits; 0 if the operation is invalid.
size_t LongestJsonValue(const Operation& operation);
// Whether a kPatch or kEdit stores no new value.
bool OnlyRemovesJson(const Operation& operation);
// Whether it can give its document a root.
bool MayCreateJson(const Operation& operation);
// For people: a kEdit as the kPatch that describes it, and others unchanged.
Operation AsReadable(Operation operation);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_MUTATORS_H_

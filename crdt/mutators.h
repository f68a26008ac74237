// Which verbs each type supports, and the function that implements each.
#ifndef DOVETAIL_CRDT_MUTATORS_H_
#define DOVETAIL_CRDT_MUTATORS_H_

#include "absl/status/statusor.h"
#include "crdt/mutate.h"

namespace dovetail::crdt {

// Adds builder.operation(), which acts on `place`, to the delta.
using Mutator = absl::StatusOr<MutationOutcome> (*)(DeltaBuilder& builder,
                                                    const Path& place,
                                                    const Path& resume_after);

// Null if the type does not support the verb.
Mutator MutatorOf(Type type, Verb verb);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_MUTATORS_H_

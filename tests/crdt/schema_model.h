// One schema, a validator for it that shares no code with the product, and
// honest and forged writes to try on it.
#ifndef DOVETAIL_TESTS_CRDT_SCHEMA_MODEL_H_
#define DOVETAIL_TESTS_CRDT_SCHEMA_MODEL_H_

#include <string>

#include "crdt/leaf.h"
#include "crdt/operation.h"
#include "tests/crdt/json_world.h"

namespace dovetail::crdt::model {

extern const char kParcelSchema[];
// The end user who makes the writes that are drawn `as_user`.
inline constexpr char kParcelUser[] = "eve";

// What is wrong with the text of a document, or "". "null" is an absent one.
std::string FaultOfParcel(const std::string& text);

// These have neither an object nor positions.

// Only a writer that is no end user may make it.
Operation WriteOfValidParcel(const DrawBelow& below);
// A patch, which is often invalid.
Operation DrawParcelPatch(bool as_user, const DrawBelow& below);
// An edit or a token that names any entries of `seen`. For an end user.
Operation DrawForgedWrite(const ObjectId& object, const Leaf& seen,
                          const DrawBelow& below);

}  // namespace dovetail::crdt::model

#endif  // DOVETAIL_TESTS_CRDT_SCHEMA_MODEL_H_

// Checks a finished change of a document against a schema, so that the document
// stays valid whatever other checked changes it is merged with.
//
// It trusts nothing but the entries: an edit's pointers may be forged.
//
//  1. Each parent and each superseded dot is new, removed, or held with all its
//     ancestors.
//  2. An entry has one place: its remaining parents have the same path, down to
//     the element, and its kind fits them.
//  3. Each new entry is valid there, whether or not it wins. An end user
//     supersedes nothing that is read-only.
//  4. Each new object brings its required members. Whatever supersedes one
//     brings a replacement under all its parents.
//  5. An increment's running sum points towards no bound.
#ifndef DOVETAIL_CRDT_JSON_SCHEMA_CHECK_H_
#define DOVETAIL_CRDT_JSON_SCHEMA_CHECK_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "crdt/delta.h"
#include "crdt/json/schema.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

// OK if a dot that the leaf lacks has been removed; otherwise the error with
// which to refuse a change that depends on it.
using CheckRemoved = absl::FunctionRef<absl::Status(Dot)>;

// Errors: a SchemaViolation; those of `removed`.
absl::Status CheckChange(const JsonSchema& schema, const Leaf& held,
                         const DeltaLeaf& change, EndUser user,
                         CheckRemoved removed);

// Whether the entries of a stored document would pass as one write.
absl::Status CheckStored(const JsonSchema& schema, const ObjectId& object,
                         Leaf entries);

// For a removal of whatever can go, such as a purge: takes the dots out of
// `superseded` that CheckChange would refuse, and the dots below those.
void SpareProtected(const JsonSchema& schema, const Leaf& held,
                    std::vector<Dot>& superseded, EndUser user,
                    CheckRemoved removed);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_SCHEMA_CHECK_H_

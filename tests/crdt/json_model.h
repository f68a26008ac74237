// What must a replica hold of a document, and a reader see? The naive
// specification, in terms of the set of deltas that have reached it. It shares
// only plain data with crdt/json/.
#ifndef DOVETAIL_TESTS_CRDT_JSON_MODEL_H_
#define DOVETAIL_TESTS_CRDT_JSON_MODEL_H_

#include <nlohmann/json.hpp>
#include <vector>

#include "crdt/delta.h"

namespace dovetail::crdt::model {

// The entries that were written and not superseded, without those whose
// parents are all gone.
Leaf ExpectedEntries(const std::vector<const Delta*>& reached);

// Null if the document is absent.
nlohmann::json ExpectedValue(const Leaf& entries);

}  // namespace dovetail::crdt::model

#endif  // DOVETAIL_TESTS_CRDT_JSON_MODEL_H_

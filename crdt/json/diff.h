// Edits that are given as a value: `save` and `update`. The containers that
// they create are mergeable, and atomic values stay atomic.
// element_match.h decides what has happened to the elements of an array.
#ifndef DOVETAIL_CRDT_JSON_DIFF_H_
#define DOVETAIL_CRDT_JSON_DIFF_H_

#include "absl/status/status.h"
#include "crdt/json/editor.h"
#include "crdt/json/value.h"

namespace dovetail::crdt {

// Both create the document if it is absent, and may change their argument.

// Makes the document equal to `edited`, changing only what differs.
absl::Status SaveDocument(JsonEditor& editor, JsonValue& edited);
// Applies a JSON Merge Patch (RFC 7386).
absl::Status UpdateDocument(JsonEditor& editor, JsonValue& patch);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_DIFF_H_

// Patches: JSON arrays of steps with JSON Pointers, applied in order and
// atomically. docs/json.md specifies them.
//
//   {"op": "set", "path": P, "value": V}        {"op": "remove", "path": P}
//   {"op": "insert", "path": P, "value": V}     {"op": "purge"}
//   {"op": "increment", "path": P, "value": N}
//   {"op": "move", "from": P, "path": P}
//   {"op": "update", "value": V, "create": true}
//   {"op": "save", "value": V, "origins": {P: [old index or -1, ...]}}
//
// A step with a value may list the pointers of its "atomic" parts.
#ifndef DOVETAIL_CRDT_JSON_PATCH_H_
#define DOVETAIL_CRDT_JSON_PATCH_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/edit.h"
#include "crdt/json/editor.h"
#include "crdt/leaf.h"
#include "crdt/types/position.h"

namespace dovetail::crdt {

// What `patch` does to the document in `leaf`: a function of its arguments.
// Errors: InvalidArgument (no patch); FailedPrecondition (the document or the
// target of a step is absent, or of the wrong kind); ResourceExhausted; those
// of ReadNode.
absl::StatusOr<JsonEdit> ResolvePatch(const Leaf& leaf, absl::string_view patch,
                                      PositionSeed seed,
                                      ContinuesIncrement continues);

// Runs one more patch in `editor`, with the same errors.
absl::Status RunPatch(absl::string_view patch, JsonEditor& editor);

// What can be told of a patch without its document.
struct PatchOutline {
  bool only_removes = true;
  size_t longest_value = 0;  // as of LongestValueIn
};
// Errors: InvalidArgument; ResourceExhausted.
absl::StatusOr<PatchOutline> OutlineOf(absl::string_view patch);

// The size of the largest scalar or atomic value, without a string's quotes.
size_t LongestValueIn(const JsonValue& value);
size_t LongestValueIn(const JsonEntry& entry);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_PATCH_H_

// Turns JSON values into entries under consecutive dots.
//
// Edges rebuild their pending deltas, so the order is a stored format: a
// container comes before its content, members in the order of their names, and
// an element before its value.
#ifndef DOVETAIL_CRDT_JSON_FLATTEN_H_
#define DOVETAIL_CRDT_JSON_FLATTEN_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/json/entry.h"
#include "crdt/json/schema_rule.h"
#include "crdt/json/value.h"
#include "crdt/leaf.h"
#include "crdt/types/position.h"

namespace dovetail::crdt {

// Errors of all methods: ResourceExhausted, once the entries alone are too much
// for a document.
class JsonFlattener {
 public:
  // `bytes`: about the size of the values that will be added.
  JsonFlattener(Dot first, Timestamp stamp, size_t bytes)
      : next_(first), stamp_(stamp), arena_(bytes) {}

  absl::StatusOr<Dot> AddEntry(const JsonContent& content);
  // With `positions`, its containers are mergeable. Otherwise the positions in
  // its arrays come from the indexes. What `rule` wants to be atomic becomes
  // so.
  absl::Status AddValue(const JsonValue& value, absl::Span<const Dot> parents,
                        absl::string_view name, PositionChooser* positions,
                        const SchemaRule* rule = nullptr);
  // An element at the packed `position`, and its value.
  absl::Status AddElement(const JsonValue& value, Dot array,
                          absl::string_view position,
                          PositionChooser* positions,
                          const SchemaRule* rule = nullptr);

  Leaf& entries() { return entries_; }

 private:
  Dot next_;
  const Timestamp stamp_;
  JsonArena arena_;
  Leaf entries_;
  size_t bytes_ = 0;
};

// PositionChooser::Between for the positions in entries, which are packed: the
// bytes that the digits stand for, without trailing zeros.
absl::StatusOr<std::string> PackedPositionBetween(
    PositionChooser& positions, absl::string_view before,
    absl::string_view after,
    PositionChooser::Purpose purpose = PositionChooser::Purpose::kInsert);
// Likewise PositionChooser::RightAfter.
std::string PackedPositionRightAfter(PositionChooser& positions,
                                     absl::string_view position);

// Errors: InvalidArgument unless it is an object that is not atomic.
absl::Status CheckIsDocument(const JsonValue& value);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_FLATTEN_H_

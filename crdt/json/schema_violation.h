// The error of a write that a schema refuses. Its message begins with
//
//   schema violation[ at "POINTER"][ (KEYWORD)]:
//
// which is part of the interface: it reaches programs unchanged through
// forwarding nodes, an edge's log and every binding.
#ifndef DOVETAIL_CRDT_JSON_SCHEMA_VIOLATION_H_
#define DOVETAIL_CRDT_JSON_SCHEMA_VIOLATION_H_

#include <optional>
#include <string>

#include "absl/status/status.h"

namespace dovetail::crdt {

struct SchemaViolation {
  // Absent for a writer that may not read, and if no one value is at fault.
  std::optional<std::string> pointer;
  std::string keyword;  // empty if the edit is at fault, not a value
  std::string reason;

  // InvalidArgument.
  absl::Status ToStatus() const;
};

// Nullopt for any other error.
std::optional<SchemaViolation> SchemaViolationOf(const absl::Status& status);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_SCHEMA_VIOLATION_H_

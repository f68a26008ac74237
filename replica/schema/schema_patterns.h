// The keyword `pattern` of schemas, by RE2, which matches in linear time. Edges
// and clients do not link it.
#ifndef DOVETAIL_REPLICA_SCHEMA_SCHEMA_PATTERNS_H_
#define DOVETAIL_REPLICA_SCHEMA_SCHEMA_PATTERNS_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/schema_rule.h"

namespace dovetail::replica {

// RE2's instructions for all patterns of a new schema. Every node compiles them
// on its event loop, at about a microsecond each.
inline constexpr int kSchemaInstructionsMax = 30'000;

// A crdt::CompilePattern for stored schemas. Release 0.4.0 stored patterns in
// RE2's own syntax, and those that are no ECMA-262 keep that meaning. Any
// thread may use the result.
absl::StatusOr<crdt::Pattern> CompileWithRe2(const std::string& pattern);

// Whether a schema may be set. `has_older_nodes`: some run release 0.4.0.
// Errors: as of JsonSchema::Parse.
absl::Status CheckNewSchema(absl::string_view text, bool has_older_nodes);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SCHEMA_SCHEMA_PATTERNS_H_

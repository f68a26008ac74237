// The keyword `pattern` of schemas, by RE2, which matches in linear time. Edges
// and clients do not link it.
#ifndef DOVETAIL_REPLICA_SCHEMA_SCHEMA_PATTERNS_H_
#define DOVETAIL_REPLICA_SCHEMA_SCHEMA_PATTERNS_H_

#include <string>

#include "absl/status/statusor.h"
#include "crdt/json/schema_rule.h"

namespace dovetail::replica {

// A crdt::CompilePattern. Any thread may use the result.
absl::StatusOr<crdt::Pattern> CompileWithRe2(const std::string& pattern);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SCHEMA_SCHEMA_PATTERNS_H_

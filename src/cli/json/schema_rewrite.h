// Rewrites a JSON Schema, as zod, pydantic or TypeBox export it, in the
// keywords that nodes and edges of every release check (crdt/json/schema.h).
#ifndef DOVETAIL_SRC_CLI_JSON_SCHEMA_REWRITE_H_
#define DOVETAIL_SRC_CLI_JSON_SCHEMA_REWRITE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "crdt/json/value.h"

namespace dovetail::cli {

struct RewrittenSchema {
  // What has no equivalent stays, so that JsonSchema::Parse reports it.
  std::string text;
  std::vector<std::string> warnings;
};

// Errors: ResourceExhausted if its references expand beyond any limit.
absl::StatusOr<RewrittenSchema> RewriteSchema(crdt::JsonValue& schema);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_SCHEMA_REWRITE_H_

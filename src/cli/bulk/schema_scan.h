// `dovetail schema check`: reads a bucket, and lists what its schemas would
// refuse today.
#ifndef DOVETAIL_SRC_CLI_BULK_SCHEMA_SCAN_H_
#define DOVETAIL_SRC_CLI_BULK_SCHEMA_SCAN_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "replica/schema/schemas.h"
#include "src/cli/commands.h"
#include "src/client/client.h"

namespace dovetail::cli {

// Of all buckets if `bucket` is empty.
absl::StatusOr<std::vector<replica::SchemaDefinition>> FetchSchemas(
    Client& client, const std::string& bucket);

struct SchemaScan {
  std::string bucket;
  // Only the keys that the schema with this prefix covers.
  std::optional<std::string> prefix = std::nullopt;
  // Counts as if it had been set.
  std::optional<replica::SchemaDefinition> candidate = std::nullopt;
};

// Fails if any object is invalid or cannot be read.
Exit ListInvalidObjects(Client& client, const SchemaScan& scan,
                        const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_SCHEMA_SCAN_H_

// A schema as the cluster stores it, and requests about schemas.
#ifndef DOVETAIL_REPLICA_SCHEMA_SCHEMA_DEFINITION_H_
#define DOVETAIL_REPLICA_SCHEMA_SCHEMA_DEFINITION_H_

#include <cstddef>
#include <cstdint>
#include <string>

namespace dovetail::replica {

// Of a cluster.
inline constexpr size_t kSchemasMax = 256;
inline constexpr size_t kAllSchemasBytesMax = 256 << 10;
inline constexpr size_t kSchemaPrefixBytesMax = 256;

struct SchemaDefinition {
  std::string bucket;
  std::string prefix = {};  // of keys, after the tag if they begin with one
  std::string text = {};    // JSON
  friend bool operator==(const SchemaDefinition&,
                         const SchemaDefinition&) = default;
};

enum class SchemaChange : uint8_t { kNone, kSet, kDrop };

// It is answered with all schemas of the bucket; without one, of the cluster.
struct SchemaRequest {
  SchemaChange change = SchemaChange::kNone;
  SchemaDefinition schema;
  friend bool operator==(const SchemaRequest&, const SchemaRequest&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SCHEMA_SCHEMA_DEFINITION_H_

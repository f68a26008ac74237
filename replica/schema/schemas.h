// The schemas of a bucket, ready to check writes: which one covers a key, and
// what a covered key accepts (docs/schemas.md).
#ifndef DOVETAIL_REPLICA_SCHEMA_SCHEMAS_H_
#define DOVETAIL_REPLICA_SCHEMA_SCHEMAS_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/delta.h"
#include "crdt/json/schema.h"
#include "crdt/operation.h"
#include "replica/schema/schema_definition.h"

namespace dovetail::replica {

// Of a stored schema, which may turn out to be unenforceable.
crdt::JsonSchema CompileSchema(absl::string_view text,
                               const crdt::CompilePattern& compile);

class BucketSchemas {
 public:
  void Add(const SchemaDefinition& definition, crdt::JsonSchema schema);
  void Add(const SchemaDefinition& definition,
           const crdt::CompilePattern& compile) {
    Add(definition, CompileSchema(definition.text, compile));
  }

  // That with the longest prefix; null if there is none.
  const crdt::JsonSchema* For(absl::string_view key) const;
  const std::vector<SchemaDefinition>& definitions() const {
    return definitions_;
  }

 private:
  std::vector<SchemaDefinition> definitions_;
  std::vector<crdt::JsonSchema> schemas_;  // in the same order
};

using SchemasByBucket = std::map<std::string, BucketSchemas>;
SchemasByBucket CompileSchemas(const std::vector<SchemaDefinition>& definitions,
                               const crdt::CompilePattern& compile);
// Null if no schema covers it.
const crdt::JsonSchema* SchemaOf(const SchemasByBucket& schemas,
                                 const crdt::ObjectId& object);

// For an object under a schema that has another type than json.
absl::Status NoDocumentError(const crdt::ObjectId& object);
// A leaf under a schema that is no document may only remove.
absl::Status CheckOtherType(const crdt::DeltaLeaf& leaf);

// Whether they only purge a document. Under a schema, that removes what it can.
bool IsPurge(absl::Span<const crdt::Operation> operations);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SCHEMA_SCHEMAS_H_

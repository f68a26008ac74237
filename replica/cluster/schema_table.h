// The schemas of a cluster, as part of its configuration: an observed-remove
// map (seen_stamps.h). Of concurrent changes to one, the later counts as a
// whole, and setting it outlasts a concurrent drop.
#ifndef DOVETAIL_REPLICA_CLUSTER_SCHEMA_TABLE_H_
#define DOVETAIL_REPLICA_CLUSTER_SCHEMA_TABLE_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/codec.h"
#include "replica/cluster/seen_stamps.h"
#include "replica/cluster/stamp.h"
#include "replica/schema/schema_definition.h"

namespace dovetail::replica {

// Of its bucket and prefix. Errors: InvalidArgument, ResourceExhausted.
absl::Status CheckSchemaPlace(const SchemaDefinition& schema);

class SchemaTable {
 public:
  // Requires: its text is a valid schema. Errors: of CheckSchemaPlace and
  // SeenStamps::Next; ResourceExhausted (kSchemasMax, kAllSchemasBytesMax).
  absl::Status Set(NodeId author, uint64_t wall_ms,
                   const SchemaDefinition& schema);
  // Errors: InvalidArgument if there is none.
  absl::Status Drop(const SchemaDefinition& schema);
  // Records beyond twice the limits then count as dropped, the oldest first.
  void Merge(const SchemaTable& theirs);

  // By bucket and prefix.
  std::vector<SchemaDefinition> All() const;
  // Nothing was ever in it.
  bool unused() const { return seen_.empty(); }
  const SeenStamps& seen() const { return seen_; }

  // docs/formats.md, "Cluster configuration".
  void AppendTo(crdt::Writer& out) const;
  static SchemaTable ReadFrom(crdt::Reader& in);
  friend bool operator==(const SchemaTable&, const SchemaTable&) = default;

 private:
  using Place = std::pair<std::string, std::string>;  // bucket, prefix

  // Whether the records are within so many times the limits.
  bool Fits(size_t times) const;
  bool Erase(const SchemaDefinition& schema);

  std::map<std::pair<Place, Stamp>, std::string> records_;
  SeenStamps seen_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_SCHEMA_TABLE_H_

// The schemas that an edge has learnt from its cluster. It checks its own
// writes against them, so that an application learns of a mistake at once.
// Nodes check them again, and only nodes check patterns. Grammar:
// docs/formats.md, "Edge replica".
#ifndef DOVETAIL_REPLICA_EDGE_KNOWN_SCHEMAS_H_
#define DOVETAIL_REPLICA_EDGE_KNOWN_SCHEMAS_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/delta.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"
#include "replica/schema/schemas.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

class KnownSchemas {
 public:
  // `storage` must outlive it.
  explicit KnownSchemas(Storage& storage) : storage_(storage) {}
  // Errors: of the storage; DataLoss.
  absl::Status Open();

  // The encoded subject of the end user whose edge this is.
  void set_user(std::string subject) { user_ = std::move(subject); }
  // They apply even if they cannot be stored. Errors: of the storage.
  absl::Status Learn(const std::vector<SchemaDefinition>& definitions);

  // Errors: a crdt::SchemaViolation; those of `rows`.
  absl::Status Check(const crdt::Delta& delta, crdt::StateView& rows) const;
  // Takes out of a resolved purge what Check would refuse.
  absl::Status Spare(crdt::Operation& purge, crdt::StateView& rows) const;

 private:
  Storage& storage_;
  std::optional<std::string> user_;
  std::vector<SchemaDefinition> stored_;
  SchemasByBucket schemas_;
  bool is_stored_ = true;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_KNOWN_SCHEMAS_H_

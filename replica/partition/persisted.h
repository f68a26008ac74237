// A persisted object stores "never" (crdt/expiry.h), but its callers must see
// an object without a TTL. Nodes and edges share the rule.
#ifndef DOVETAIL_REPLICA_PARTITION_PERSISTED_H_
#define DOVETAIL_REPLICA_PARTITION_PERSISTED_H_

#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/operation.h"
#include "replica/partition/object_rows.h"

namespace dovetail::replica {

inline bool RemovesTimes(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kPersist ||
         crdt::RemovesObject(operation);
}

// Sets `not_observed` for each operation that has found nothing to remove but
// "never". `rows` must not have the batch yet.
absl::Status IgnoreRemovalsOfNever(ObjectRows& rows,
                                   absl::Span<const crdt::Operation> operations,
                                   std::vector<bool>& not_observed);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PERSISTED_H_

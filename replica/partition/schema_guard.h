// Checks the deltas that a replica coordinates against the schemas of their
// buckets and the entries that it holds (crdt/json/schema_check.h).
#ifndef DOVETAIL_REPLICA_PARTITION_SCHEMA_GUARD_H_
#define DOVETAIL_REPLICA_PARTITION_SCHEMA_GUARD_H_

#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/delta.h"
#include "crdt/json/schema_check.h"
#include "crdt/mutate.h"
#include "replica/bucket_properties.h"
#include "replica/partition/mutation.h"

namespace dovetail::replica {

class Partition;

// Null if no schema covers it.
const crdt::JsonSchema* SchemaOf(const BucketDefaults& buckets,
                                 const crdt::ObjectId& object);

// For a DeltaBuilder. `buckets` may be null, and must outlive the result.
crdt::DeltaBuilder::FindSchema SchemasIn(const BucketDefaults* buckets);

// It borrows its arguments.
class SchemaGuard {
 public:
  SchemaGuard(Partition& partition, const SchemaContext& context,
              AuthorId author)
      : partition_(partition),
        context_(context),
        user_(IsUser(author) ? crdt::EndUser(context.subject) : std::nullopt) {}

  // Errors: a crdt::SchemaViolation; Unavailable if the delta builds on a write
  // that has not arrived; those of the storage.
  absl::Status Check(const crdt::Delta& delta);
  // The same for a delta of this node, which it may change: a purge or a
  // correction loses what Check would refuse, and may end as nullopt.
  absl::Status Check(absl::Span<const crdt::Operation> operations,
                     std::optional<crdt::Delta>& delta);

 private:
  using UseDocument =
      absl::FunctionRef<absl::Status(const crdt::Leaf&, crdt::CheckRemoved)>;

  const crdt::JsonSchema* SchemaFor(const crdt::DeltaLeaf& leaf) const;
  absl::Status Spare(crdt::Delta& delta);
  absl::Status WithDocument(const crdt::DotRun& events,
                            const crdt::DeltaLeaf& leaf, UseDocument use);
  absl::Status UnknownEventError(const crdt::ObjectId& object) const;

  Partition& partition_;
  const SchemaContext& context_;
  const crdt::EndUser user_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_SCHEMA_GUARD_H_

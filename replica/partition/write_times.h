// How deltas get their write times (crdt/write_time.h), and the rules for them
// that concern a whole object. ObjectRows merges them leaf by leaf.
#ifndef DOVETAIL_REPLICA_PARTITION_WRITE_TIMES_H_
#define DOVETAIL_REPLICA_PARTITION_WRITE_TIMES_H_

#include <cstddef>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/operation.h"
#include "replica/partition/coverage.h"
#include "replica/partition/mutation.h"
#include "replica/partition/object_rows.h"

namespace dovetail::replica {

// How many leaves, from the first on, belong to the same object.
size_t CountLeavesOfObject(absl::Span<const crdt::DeltaLeaf> leaves);

// Whether the batch replaces a value of `object` that this node has not
// applied, and for which its token shows no expiry time. The object then exists
// elsewhere, perhaps without a TTL, and no earlier value may be left there to
// cancel a default.
bool ReplacesUnseenValue(absl::Span<const crdt::Operation> operations,
                         const crdt::ObjectId& object, const Coverage& applied);

// Whether the writer has seen the object without a TTL, in values that have not
// arrived here.
using WasUntimed = absl::FunctionRef<bool(const crdt::ObjectId&)>;

// At the coordinator, before it applies `delta`. Only objects that get a value
// or a time need one.
absl::Status AddWriteTimes(ObjectRows& rows, const ExpiryClock& clock,
                           WasUntimed was_untimed, crdt::Delta& delta);
// For a retry of a delta that is applied here: it is no later write.
absl::Status AddStoredWriteTimes(ObjectRows& rows, crdt::Delta& delta);

// What a replica merges for a leaf that has a write time but adds no value. It
// cancels no expiry time.
crdt::WriteTime WriteTimeBesideValues(const crdt::DeltaLeaf& leaf);

// Before a replica joins the leaves of one object. If they replace all of its
// values, what the header says about those must not cancel the new time.
absl::Status ForgetReplacedWrites(ObjectRows& rows, const crdt::DotRun& events,
                                  absl::Span<const crdt::DeltaLeaf> leaves);

// Postpones each expiry time that the object's write time would cancel. It is
// set after those writes, however fast their clocks were.
absl::Status CoverObservedWrites(ObjectRows& rows,
                                 std::vector<crdt::Operation>& operations);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_WRITE_TIMES_H_

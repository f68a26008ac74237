// Cuts what commands want written into writes that one delta each can hold.
#ifndef DOVETAIL_REPLICA_COMMANDS_COMMAND_WRITES_H_
#define DOVETAIL_REPLICA_COMMANDS_COMMAND_WRITES_H_

#include <list>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/limits.h"
#include "crdt/operation.h"
#include "replica/partition/object_rows.h"
#include "replica/request.h"

namespace dovetail::replica {

// Of one write. The rest of a delta is for what is superseded.
inline constexpr size_t kWriteBytesMax = crdt::kDeltaBytesMax / 6 * 5;

// About what it takes in a delta, if it is no delete.
size_t BytesOf(const crdt::Operation& operation);
size_t BytesOf(absl::Span<const crdt::Operation> operations);

// Whether they are too many bytes for an intent, or delete a large object.
absl::StatusOr<bool> IsTooLargeForIntent(
    absl::Span<const crdt::Operation> operations, ObjectRows& rows);

// Mostly one. The delete of an object that takes several deltas is a write of
// its own; what came before it in that object is left out. Beside `one_delta`
// it comes first if nothing was written before it, or its key is afterwards.
// Errors: ResourceExhausted if the rest has to be `one_delta` and is too much;
// those of `rows`.
absl::StatusOr<std::list<WriteRequest>> CutIntoWrites(
    std::vector<crdt::Operation> operations, ObjectRows& rows, bool one_delta);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_COMMAND_WRITES_H_

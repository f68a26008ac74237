// Sync by the log, where a client has used numbers for two operations.
//
// One owner took an operation as events 1 and 2, another a second one as 2 and
// 3. Neither can apply the other's delta. Their E must become equal all the
// same: moves, hand-overs, logs and the sessions of other clients wait for it.
//
//   the sender     also streams a delta of which the peer has the beginning
//   the receiver   applies the events that it lacks of it as blanks: deltas
//                  that change no row
//
// With equal E the owners find that their rows differ, and unite them
// (range_sync.h), as after two operations under the very same numbers.
#ifndef DOVETAIL_REPLICA_REPAIR_REUSED_NUMBERS_H_
#define DOVETAIL_REPLICA_REPAIR_REUSED_NUMBERS_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/delta.h"
#include "crdt/event_set.h"
#include "replica/partition/partition_log.h"

namespace dovetail::replica {

// As PartitionLog::Read, for events of the log that it has not found: visits
// the deltas that begin before them. Cost: the entries of those sessions.
absl::Status ReadStraddling(
    const PartitionLog& log, const crdt::EventSet& unfound,
    absl::FunctionRef<bool(const crdt::DotRun&, absl::string_view)> visit);

// Empty unless `delta` is a session's, and `applied` has a part of its events.
// Of very many gaps the rest is left for its next arrival.
std::vector<crdt::Delta> BlanksFor(const crdt::Delta& delta,
                                   const Coverage& applied);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_REUSED_NUMBERS_H_

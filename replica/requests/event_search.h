// Under a schema or a guard, a coordinator must have the writes that a write
// builds on. If it lacks one, it first catches up with the other owners
// (removal_wait.h).
#ifndef DOVETAIL_REPLICA_REQUESTS_EVENT_SEARCH_H_
#define DOVETAIL_REPLICA_REQUESTS_EVENT_SEARCH_H_

#include <vector>

#include "replica/request.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// The entries that an edit replaces or is placed under.
std::vector<crdt::Dot> DotsNamedByEdit(const crdt::Operation& operation);
// The events of other writers that a guarded write names in an rwset.
std::vector<crdt::Dot> DotsToGuard(const WriteRequest& write,
                                   const crdt::Operation& operation);
// Whether `write` itself may create that event.
bool IsEventOf(const WriteRequest& write, crdt::Dot dot);

EventSearch SearchFor(const ShardCore& core, PartitionId partition,
                      const WriteRequest& write);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_EVENT_SEARCH_H_

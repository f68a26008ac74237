// A seal keeps session tokens small. It is one dot that stands for all events
// of clients (sessions and edges) that one owner had applied in a partition at
// one moment: 12 bytes, where 100,000 writers would take a megabyte.
//
// A replica *has* a seal only if it has applied all events that it stands for
// (requests/sealer.h). So tokens are checked against E and these seals, and
// nobody but its maker needs to know what a seal stands for.
//
// It is no event and never part of E. Its actor is the process that made it,
// its counter lies above 2^61, which no process reaches: so tokens keep their
// format, and clients of every release carry and unite them.
#ifndef DOVETAIL_REPLICA_CAUSALITY_SEAL_H_
#define DOVETAIL_REPLICA_CAUSALITY_SEAL_H_

#include <cstdint>

#include "crdt/dot.h"
#include "crdt/event_set.h"

namespace dovetail::replica {

// The seal with this number, from 1, of a process.
crdt::Dot SealOf(crdt::ActorId process, uint64_t number);
// Cost: O(intervals of nodes).
crdt::EventSet SealsIn(const crdt::EventSet& dots);
bool AreAllSeals(const crdt::EventSet& dots);

// Adds the token of an answer to what its session has seen. One with a seal or
// a fold covers what was sent with the request, and takes the place of that:
// otherwise a long session would gather every writer again.
void AddToken(crdt::EventSet& seen, const crdt::EventSet& sent,
              const crdt::EventSet& answer);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CAUSALITY_SEAL_H_

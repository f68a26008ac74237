// A fold is one dot that stands for a fixed set of events of clients (sessions
// and edges) in a partition. It replaces them in E, so that contexts, tokens
// and cursors grow with the active writers only. The owners keep what each fold
// stands for on disk (partition/fold_table.h).
//
// Its actor is the process that made it, and its counter lies above 2^62.
#ifndef DOVETAIL_REPLICA_CAUSALITY_FOLD_H_
#define DOVETAIL_REPLICA_CAUSALITY_FOLD_H_

#include <cstddef>
#include <cstdint>

#include "crdt/event_set.h"

namespace dovetail::replica {

inline constexpr uint64_t kFoldsAbove = uint64_t{1} << 62;
inline constexpr size_t kFoldRunsMax = 4096;

struct Fold {
  crdt::Dot name;
  crdt::EventSet events;
};

// The fold with this number, from 1, of a process.
constexpr crdt::Dot FoldOf(crdt::ActorId process, uint64_t number) {
  return {process, kFoldsAbove + number};
}
constexpr bool IsFold(crdt::Dot dot) {
  return dot.counter > kFoldsAbove &&
         crdt::KindOf(dot.actor) == crdt::ActorKind::kNode;
}

// Cost of all three: O(intervals of nodes).
crdt::EventSet NodeDotsAbove(const crdt::EventSet& dots, uint64_t counter);
inline crdt::EventSet FoldsIn(const crdt::EventSet& dots) {
  return NodeDotsAbove(dots, kFoldsAbove);
}
inline bool HasFolds(const crdt::EventSet& dots) {
  return !FoldsIn(dots).empty();
}

// Removes and returns the least dot. Requires: there is one.
crdt::Dot PopFirst(crdt::EventSet& dots);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CAUSALITY_FOLD_H_

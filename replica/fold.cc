#include "replica/fold.h"

#include <algorithm>

namespace dovetail::replica {

crdt::EventSet FoldsIn(const crdt::EventSet& dots) {
  crdt::EventSet folds;
  dots.ForEachRun([&folds](const crdt::DotRun& run) {
    // The actors of nodes come first.
    if (crdt::KindOf(run.actor) != crdt::ActorKind::kNode) return false;
    if (run.last() <= kFoldsAbove) return true;
    const uint64_t first = std::max(run.first, kFoldsAbove + 1);
    folds.InsertRun({run.actor, first, run.last() - first + 1});
    return true;
  });
  return folds;
}

crdt::Dot PopFirst(crdt::EventSet& dots) {
  crdt::Dot first;
  dots.ForEachRun([&first](const crdt::DotRun& run) {
    first = {run.actor, run.first};
    return false;
  });
  dots.EraseRun({first.actor, first.counter, 1});
  return first;
}

}  // namespace dovetail::replica

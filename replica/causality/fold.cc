#include "replica/causality/fold.h"

#include <algorithm>

namespace dovetail::replica {

crdt::EventSet NodeDotsAbove(const crdt::EventSet& dots, uint64_t counter) {
  crdt::EventSet above;
  dots.ForEachRun([&](const crdt::DotRun& run) {
    // The actors of nodes come first.
    if (crdt::KindOf(run.actor) != crdt::ActorKind::kNode) return false;
    if (run.last() <= counter) return true;
    const uint64_t first = std::max(run.first, counter + 1);
    above.InsertRun({run.actor, first, run.last() - first + 1});
    return true;
  });
  return above;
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

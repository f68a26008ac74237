#include "replica/causality/seal.h"

#include "replica/causality/fold.h"

namespace dovetail::replica {
namespace {

constexpr uint64_t kSealsAbove = uint64_t{1} << 61;

}  // namespace

crdt::Dot SealOf(crdt::ActorId process, uint64_t number) {
  return {process, kSealsAbove + number};
}

crdt::EventSet SealsIn(const crdt::EventSet& dots) {
  crdt::EventSet seals = NodeDotsAbove(dots, kSealsAbove);
  seals.Subtract(FoldsIn(seals));
  return seals;
}

bool AreAllSeals(const crdt::EventSet& dots) {
  bool all = true;
  dots.ForEachRun([&all](const crdt::DotRun& run) {
    return all = crdt::KindOf(run.actor) == crdt::ActorKind::kNode &&
                 run.first > kSealsAbove && run.last() <= kFoldsAbove;
  });
  return all;
}

void AddToken(crdt::EventSet& seen, const crdt::EventSet& sent,
              const crdt::EventSet& answer) {
  if (!SealsIn(answer).empty() || HasFolds(answer)) seen.Subtract(sent);
  seen.UnionWith(answer);
}

}  // namespace dovetail::replica

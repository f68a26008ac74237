#include "replica/partition/document_context.h"

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"

namespace dovetail::replica {

absl::StatusOr<bool> DocumentContext::Knows(crdt::Dot dot) const {
  DOVETAIL_ASSIGN_OR_RETURN(const bool known,
                            context_.Knows(folds_, row_key_, dot));
  if (known || !progress_.active || !progress_.done.Contains(row_key_))
    return known;
  return progress_.common.Knows(folds_, row_key_, dot);
}

absl::Status DocumentContext::Collect(
    crdt::Leaf& joined, const crdt::DeltaLeafContext& theirs) const {
  return crdt::CollectGarbage(
      joined, [&](crdt::Dot dot) -> absl::StatusOr<bool> {
        if (theirs.Contains(dot)) return true;
        if (DOVETAIL_MUTANT("json: only a delta's removals are collected"))
          return false;
        return Knows(dot);
      });
}

absl::Status DocumentContext::Collect(crdt::Leaf& joined,
                                      const FoldedContext& theirs) const {
  if (DOVETAIL_MUTANT("json: a repair collects nothing"))
    return absl::OkStatus();
  return crdt::CollectGarbage(
      joined, [&](crdt::Dot dot) -> absl::StatusOr<bool> {
        DOVETAIL_ASSIGN_OR_RETURN(const bool known, Knows(dot));
        return known ? true : theirs.Knows(folds_, row_key_, dot);
      });
}

absl::StatusOr<std::vector<uint32_t>> DocumentContext::FindLost(
    const crdt::Leaf& held, const crdt::DotRun& events,
    const crdt::DeltaLeaf& change) const {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<crdt::Dot> lost,
      crdt::FindLostEntries(held, change, [&](crdt::Dot dot) {
        return events.Contains(dot) ? false : Knows(dot);
      }));
  std::vector<uint32_t> offsets;
  offsets.reserve(lost.size());
  for (const crdt::Dot dot : lost)
    offsets.push_back(static_cast<uint32_t>(dot.counter - events.first));
  return offsets;
}

}  // namespace dovetail::replica

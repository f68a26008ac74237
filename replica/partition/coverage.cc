#include "replica/partition/coverage.h"

#include <optional>

#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::replica {

bool Coverage::Covers(const crdt::EventSet& wanted) const {
  if (table_.empty()) return wanted.IsSubsetOf(compact_);
  bool all = true;
  wanted.Minus(compact_).ForEachRun(
      [&](const crdt::DotRun& run) { return all = Covers(run); });
  return all;
}

bool Coverage::Covers(const crdt::DotRun& wanted) const {
  if (compact_.ContainsRun(wanted)) return true;
  if (table_.empty() || !crdt::IsClient(wanted.actor)) return false;
  const absl::StatusOr<crdt::EventSet> all = AllOf(wanted.actor);
  return all.ok() && all->ContainsRun(wanted);
}

crdt::EventSet Coverage::Missing(const crdt::EventSet& wanted) const {
  crdt::EventSet missing = wanted.Minus(compact_);
  RemoveFolded(missing).IgnoreError();  // the table has reported corruption
  return missing;
}

absl::Status Coverage::RemoveFolded(crdt::EventSet& events) const {
  if (table_.empty() || events.client_interval_count() == 0)
    return absl::OkStatus();
  const crdt::EventSet folds = FoldsIn(compact_);
  if (folds.empty()) return absl::OkStatus();
  crdt::EventSet candidates = events.OfClients();
  // No fold of the replica's own E covers what that lists. So a peer that is
  // far behind costs no lookups.
  if (folds.IsSubsetOf(table_.own())) candidates.Subtract(table_.own());
  absl::Status status;
  crdt::ActorId previous{};
  candidates.ForEachRun([&](const crdt::DotRun& candidate) {
    if (std::exchange(previous, candidate.actor) == candidate.actor)
      return true;
    const auto runs = table_.RunsOf(candidate.actor);
    status = runs.status();
    if (!runs.ok()) return false;
    for (const auto& [fold, run] : *runs) {
      if (folds.Contains(fold)) events.EraseRun(run);
    }
    return true;
  });
  return status;
}

absl::StatusOr<crdt::EventSet> Coverage::FoldedOf(crdt::ActorId writer) const {
  crdt::EventSet events;
  if (table_.empty() || !crdt::IsClient(writer)) return events;
  DOVETAIL_ASSIGN_OR_RETURN(const auto runs, table_.RunsOf(writer));
  for (const auto& [fold, run] : runs) {
    if (compact_.Contains(fold)) events.InsertRun(run);
  }
  return events;
}

absl::StatusOr<crdt::EventSet> Coverage::AllOf(crdt::ActorId writer) const {
  DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet events, FoldedOf(writer));
  events.UnionWith(compact_.OfActor(writer));
  return events;
}

absl::StatusOr<bool> Coverage::Intersects(const crdt::DotRun& run) const {
  if (compact_.IntersectsRun(run)) return true;
  if (table_.empty() || DOVETAIL_MUTANT("folds: a duplicate is applied again"))
    return false;
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet folded, FoldedOf(run.actor));
  return folded.IntersectsRun(run);
}

absl::StatusOr<bool> Coverage::IsFolded(crdt::Dot dot) const {
  if (table_.empty() || !crdt::IsClient(dot.actor)) return false;
  DOVETAIL_ASSIGN_OR_RETURN(const auto runs, table_.RunsOf(dot.actor));
  return std::ranges::any_of(runs, [&](const FoldTable::FoldedRun& one) {
    return one.run.Contains(dot) && compact_.Contains(one.fold);
  });
}

absl::StatusOr<crdt::EventSet> Coverage::MissingEvents(
    const crdt::EventSet& wanted, size_t runs_max) const {
  crdt::EventSet missing = wanted.Minus(compact_);
  std::vector<crdt::DotRun> runs;
  for (crdt::EventSet folds = FoldsIn(missing);
       !folds.empty() && runs.size() < runs_max;) {
    const crdt::Dot fold = PopFirst(folds);
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet events, table_.Open(fold));
    missing.EraseRun({fold.actor, fold.counter, 1});
    events.ForEachRun([&runs](const crdt::DotRun& run) {
      runs.push_back(run);
      return true;
    });
  }
  for (const crdt::DotRun& run : runs) {
    if (!compact_.ContainsRun(run)) missing.InsertRun(run);
  }
  if (!runs.empty()) missing.Subtract(compact_);
  DOVETAIL_RETURN_IF_ERROR(RemoveFolded(missing));
  return missing;
}

absl::StatusOr<crdt::EventSet> Coverage::Intersect(
    const crdt::EventSet& other) const {
  crdt::EventSet missing = other.Minus(compact_);
  DOVETAIL_RETURN_IF_ERROR(RemoveFolded(missing));
  crdt::EventSet common = other.Minus(missing);
  for (crdt::EventSet folds = FoldsIn(missing); !folds.empty();) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet events,
                              table_.Open(PopFirst(folds)));
    crdt::EventSet beyond = events.Minus(compact_);
    DOVETAIL_RETURN_IF_ERROR(RemoveFolded(beyond));
    common.UnionWith(events.Minus(beyond));
  }
  return common;
}

absl::StatusOr<FoldedContext::AtLeaf> FoldedContext::At(
    FoldTable& table, absl::string_view row_key, const crdt::Leaf& asked,
    const crdt::Leaf& held) const {
  AtLeaf at(compact_.At(row_key));
  std::optional<crdt::EventSet> folds;
  for (const auto& [dot, payload] : asked.entries()) {
    if (!crdt::IsClient(dot.actor) || held.Contains(dot) ||
        at.listed_.Contains(dot))
      continue;
    if (!folds) folds = FoldsIn(compact_.applied);
    if (folds->empty() || DOVETAIL_MUTANT("folds: a join ignores them")) break;
    DOVETAIL_ASSIGN_OR_RETURN(const bool folded, applied(table).IsFolded(dot));
    if (folded) {
      at.folded_.push_back(dot);
    } else if (!folds->IsSubsetOf(table.known())) {
      return absl::UnavailableError(
          "this node lacks part of the partition's fold table; ask an owner");
    }
  }
  return at;
}

absl::StatusOr<crdt::JoinResult> JoinFolded(
    FoldTable& table, absl::string_view row_key, crdt::Leaf& mine,
    const FoldedContext& my_context, const crdt::Leaf& theirs,
    const FoldedContext& their_context) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto here,
                            my_context.At(table, row_key, theirs, mine));
  DOVETAIL_ASSIGN_OR_RETURN(const auto there,
                            their_context.At(table, row_key, mine, theirs));
  return crdt::Join(mine, here, theirs, there);
}

}  // namespace dovetail::replica

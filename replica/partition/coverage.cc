#include "replica/partition/coverage.h"

#include <optional>

#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::replica {

namespace {

// For more intervals than this, reading folds is cheaper than lookups.
constexpr size_t kCoverageLookupsMax = 4096;

}  // namespace

absl::Status Coverage::FindFolded(const crdt::DotRun& events,
                                  std::vector<crdt::DotRun>& found) const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto runs, table_.RunsAround(events));
  for (const FoldTable::FoldedRun& one : runs) {
    if (one.run.last() >= events.first && compact_.Contains(one.fold))
      found.push_back(one.run);
  }
  return absl::OkStatus();
}

bool Coverage::Covers(const crdt::EventSet& wanted) const {
  if (table_.empty()) return wanted.IsSubsetOf(compact_);
  bool all = true;
  size_t lookups = 0;
  wanted.Minus(compact_).ForEachRun([&](const crdt::DotRun& run) {
    all = Covers(run);
    return all && ++lookups < kCoverageLookupsMax;
  });
  return all && (lookups < kCoverageLookupsMax || Missing(wanted).empty());
}

bool Coverage::CoversWithFolds(const crdt::DotRun& wanted) const {
  std::vector<crdt::DotRun> folded;
  if (table_.empty() || !table_.OkOrQuarantine(FindFolded(wanted, folded)))
    return false;
  uint64_t next = wanted.first;  // the gaps between them have to be listed
  for (const crdt::DotRun& run : folded) {
    if (run.first > next &&
        !compact_.ContainsRun({wanted.actor, next, run.first - next}))
      return false;
    if (run.last() >= wanted.last()) return true;
    next = std::max(next, run.last() + 1);
  }
  return compact_.ContainsRun({wanted.actor, next, wanted.last() - next + 1});
}

crdt::EventSet Coverage::Missing(const crdt::EventSet& wanted) const {
  crdt::EventSet missing = wanted.Minus(compact_);
  if (const size_t runs = missing.client_interval_count();
      runs > kCoverageLookupsMax && !table_.empty()) {
    // Mostly `wanted` is this set as it was before its latest folds.
    const crdt::EventSet later =
        FoldsIn(compact_).Minus(wanted).Intersect(table_.known());
    missing.Subtract(Coverage({}, table_)
                         .MissingEvents(later, 4 * runs)
                         .value_or(crdt::EventSet())
                         .OfClients());
  }
  table_.OkOrQuarantine(RemoveFolded(missing));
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
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet folded,
                            FoldedAround(candidates));
  events.Subtract(folded);
  return absl::OkStatus();
}

absl::StatusOr<crdt::EventSet> Coverage::FoldedAround(
    const crdt::EventSet& events) const {
  absl::Status status;
  std::vector<crdt::DotRun> folded;
  events.ForEachRun([&](const crdt::DotRun& run) {
    return (status = FindFolded(run, folded)).ok();
  });
  DOVETAIL_RETURN_IF_ERROR(status);
  return crdt::EventSet::OfRuns(std::move(folded));
}

absl::StatusOr<crdt::EventSet> Coverage::FoldedOf(
    absl::Span<const crdt::ActorId> writers) const {
  std::vector<crdt::DotRun> folded;
  for (const crdt::ActorId writer : writers) {
    DOVETAIL_RETURN_IF_ERROR(FindFolded({writer, 1, UINT64_MAX}, folded));
  }
  return crdt::EventSet::OfRuns(std::move(folded));
}

absl::StatusOr<crdt::EventSet> Coverage::AllOf(crdt::ActorId writer) const {
  DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet events, FoldedOf({writer}));
  events.UnionWith(compact_.OfActor(writer));
  return events;
}

absl::StatusOr<bool> Coverage::Intersects(const crdt::DotRun& run) const {
  if (compact_.IntersectsRun(run)) return true;
  if (table_.empty() || DOVETAIL_MUTANT("folds: a duplicate is applied again"))
    return false;
  std::vector<crdt::DotRun> folded;
  DOVETAIL_RETURN_IF_ERROR(FindFolded(run, folded));
  return !folded.empty();
}

absl::StatusOr<bool> Coverage::IsFolded(crdt::Dot dot) const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto runs,
                            table_.RunsAround({dot.actor, dot.counter, 1}));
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
  missing.UnionWith(crdt::EventSet::OfRuns(std::move(runs)).Minus(compact_));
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

absl::StatusOr<bool> FoldedContext::Knows(FoldTable& table,
                                          absl::string_view row_key,
                                          crdt::Dot dot) const {
  if (compact_.At(row_key).Contains(dot)) return true;
  DOVETAIL_ASSIGN_OR_RETURN(const AtLeaf at,
                            At(table, row_key, crdt::Leaf(dot, crdt::Unit{})));
  return at.Contains(dot);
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

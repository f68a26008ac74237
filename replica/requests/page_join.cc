#include "replica/requests/page_join.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

using crdt::LeafPage;

void TakeLeastEnd(LeafPage& mine, const LeafPage& theirs) {
  if (theirs.truncated && (!mine.truncated || theirs.end < mine.end)) {
    mine.truncated = true;
    mine.end = theirs.end;
  }
  if (theirs.entries_end &&
      (!mine.entries_end || theirs.entries_end < mine.entries_end))
    mine.entries_end = theirs.entries_end;
}

bool HasTotalsOf(const LeafPage& page, const LeafPage& other) {
  return std::ranges::all_of(
      other.leaves.children(), [&page](const auto& child) {
        const crdt::Total* const total = crdt::TotalOf(child.second);
        if (total == nullptr || !page.Covers(child.first)) return true;
        const crdt::Leaf* const leaf = page.leaves.Find(child.first);
        const crdt::Total* const same =
            leaf == nullptr ? nullptr : crdt::TotalOf(*leaf);
        return same != nullptr && *same == *total;
      });
}

// `mine` becomes the join, without what only one of them says anything about.
absl::StatusOr<crdt::JoinResult> JoinPage(FoldTable& table,
                                          const ObjectKey& key,
                                          ReplicaPage& mine,
                                          const ReplicaPage& theirs) {
  TakeLeastEnd(mine.page, theirs.page);
  if (!DOVETAIL_MUTANT("ttl: a read keeps its own write time"))
    mine.page.written.Merge(theirs.page.written);
  DOVETAIL_MARK_IF("read: the joined page ends at the least end",
                   mine.page.truncated);
  std::map<crdt::Path, crdt::Leaf> leaves = mine.page.leaves.children();
  for (const auto& [path, leaf] : theirs.page.leaves.children())
    leaves.try_emplace(path);
  mine.page.leaves = {};
  const crdt::Leaf none;
  for (auto& [path, leaf] : leaves) {
    if (!mine.page.Covers(path)) continue;
    const crdt::Leaf* const there = theirs.page.leaves.Find(path);
    const std::string row_key =
        DOVETAIL_MUTANT("read: joins under the events alone")
            ? ""
            : key.LeafKey(path);
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::JoinResult result,
        JoinFolded(table, row_key, leaf, mine.context,
                   there == nullptr ? none : *there, theirs.context));
    if (result != crdt::JoinResult::kOk) return result;
    mine.page.leaves.Set(path, std::move(leaf));
  }
  mine.context.UnionWith(theirs.context);
  return crdt::JoinResult::kOk;
}

}  // namespace

bool TotalsAgree(absl::Span<const ReplicaPage> replicas) {
  for (const ReplicaPage& one : replicas) {
    for (const ReplicaPage& other : replicas) {
      if (&one != &other && !HasTotalsOf(one.page, other.page)) return false;
    }
  }
  return true;
}

const LeafPage* NewestPage(FoldTable& table,
                           absl::Span<const ReplicaPage> replicas) {
  const auto covers = [&table](const ReplicaPage& a, const ReplicaPage& b) {
    return a.context.applied(table).Covers(b.context.compact().applied);
  };
  for (const ReplicaPage& one : replicas) {
    const auto is_older = [&](const ReplicaPage& other) {
      return &one == &other ||
             (covers(one, other) &&
              (!covers(other, one) || (HasTotalsOf(one.page, other.page) &&
                                       HasTotalsOf(other.page, one.page))));
    };
    if (one.exact && std::ranges::all_of(replicas, is_older)) return &one.page;
  }
  return DOVETAIL_MUTANT("wide: a read takes the coordinator's total")
             ? &replicas.front().page
             : nullptr;
}

absl::StatusOr<LeafPage> JoinPages(FoldTable& table,
                                   const crdt::ObjectId& object,
                                   const ObjectKey& key,
                                   std::vector<ReplicaPage> replicas) {
  ReplicaPage& joined = replicas.front();
  if (DOVETAIL_MUTANT("read: joins without contexts")) joined.context = {};
  // United pages still have to be cut at their end.
  if (replicas.size() == 1) {
    DOVETAIL_RETURN_IF_ERROR(JoinPage(table, key, joined, {}).status());
  }
  for (size_t i = 1; i < replicas.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::JoinResult result,
                              JoinPage(table, key, joined, replicas[i]));
    if (result == crdt::JoinResult::kOk) continue;
    return absl::DataLossError(
        absl::StrCat("replicas hold different values for the same dot at ",
                     crdt::ToString(object)));
  }
  return std::move(joined.page);
}

std::optional<crdt::Path> UnitePages(LeafPage& mine, const LeafPage& theirs) {
  std::optional<crdt::Path> differs;
  const auto look = [&](const crdt::Path& path) {
    const crdt::Leaf* const here = mine.leaves.Find(path);
    const crdt::Leaf* const there = theirs.leaves.Find(path);
    const bool same = here != nullptr && there != nullptr && *here == *there;
    if (same || !mine.Covers(path) || !theirs.Covers(path)) return;
    if (!differs || path < *differs) differs = path;
  };
  for (const auto& [path, leaf] : mine.leaves.children()) look(path);
  for (const auto& [path, leaf] : theirs.leaves.children()) look(path);
  for (const auto& [path, leaf] : theirs.leaves.children()) {
    crdt::Leaf all = leaf;
    if (const crdt::Leaf* const here = mine.leaves.Find(path)) {
      for (const auto& [dot, payload] : here->entries()) all.Set(dot, payload);
    }
    mine.leaves.Set(path, std::move(all));
  }
  TakeLeastEnd(mine, theirs);
  mine.written.Merge(theirs.written);
  return differs;
}

}  // namespace dovetail::replica

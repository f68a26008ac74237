#include "replica/partition/leaf_parts.h"

#include <cstddef>

#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::replica {
namespace {

constexpr size_t kEntriesPerLeafPart = 64;

struct LeafWalk {
  ObjectRows& rows;
  const crdt::ObjectId& object;
  const crdt::Path& after;
  const crdt::Path& last;
  WideLeaves wide;
  absl::FunctionRef<bool(const LeafPart&)> visit;

  // Returns whether the walk goes on.
  absl::StatusOr<bool> Visit(const crdt::Path& path,
                             const crdt::Leaf& held) const {
    if (!crdt::HasTallies(crdt::LeafTypeOf(object.type, path.bytes())))
      return visit({path, held, path});
    const crdt::Scope scope = ScopeBetween(path, after, last);
    const crdt::Path end = crdt::EntryPath(
        path, scope.spans.empty() ? kBeforeTotal : scope.spans.front().last);
    const crdt::Total* const total = crdt::TotalOf(held);
    if (total == nullptr) {
      const crdt::Leaf part = crdt::Inside(scope, held);
      return part.empty() || visit({path, part, end});
    }
    const crdt::Path base_end = crdt::EntryPath(path, kBeforeTotal);
    if (scope.base && !visit({path, crdt::Inside({true, {}}, held), base_end}))
      return false;
    if (scope.spans.empty()) return true;
    if (wide == WideLeaves::kTotals && (scope.base || after == base_end))
      return visit({path, {crdt::kTotalDot, *total}, end});
    return VisitEntries(path, scope.spans.front());
  }

  absl::StatusOr<bool> VisitEntries(const crdt::Path& path,
                                    const crdt::DotSpan& span) const {
    crdt::Leaf part;
    bool go_on = true;
    const auto flush = [&] {
      go_on = visit(
          {path, part, crdt::EntryPath(path, part.entries().back().first)});
      part = {};
    };
    DOVETAIL_RETURN_IF_ERROR(rows.ScanEntries(
        object, path, span, [&](crdt::Dot dot, const crdt::Tally& tally) {
          part.Append(dot, tally);
          if (part.size() == kEntriesPerLeafPart ||
              DOVETAIL_BUGGIFY("follow: few entries in a part"))
            flush();
          return go_on;
        }));
    if (!part.empty()) flush();
    return go_on;
  }
};

}  // namespace

absl::Status ForEachLeafPart(ObjectRows& rows, const crdt::ObjectId& object,
                             const crdt::Path& after, const crdt::Path& last,
                             WideLeaves wide,
                             absl::FunctionRef<bool(const LeafPart&)> visit) {
  const LeafWalk walk{rows, object, after, last, wide, visit};
  absl::StatusOr<bool> go_on = true;
  crdt::Path from = after;
  if (const auto inside = crdt::ParseEntryPath(after)) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              rows.Get(object, inside->leaf));
    if (!held.empty()) go_on = walk.Visit(inside->leaf, held);
    if (!go_on.value_or(false)) return go_on.status();
    from = crdt::EntryPath(inside->leaf, crdt::kClientDots.last);
  }
  DOVETAIL_RETURN_IF_ERROR(rows.ScanBetween(
      object, from, last, [&](const crdt::Path& path, const crdt::Leaf& held) {
        go_on = walk.Visit(path, held);
        return go_on.value_or(false);
      }));
  return go_on.status();
}

}  // namespace dovetail::replica

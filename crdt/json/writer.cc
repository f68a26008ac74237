#include "crdt/json/writer.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "crdt/session.h"

namespace dovetail::crdt {

void OwnIncrements::Note(const Delta& delta) {
  for (const DeltaLeaf& leaf : delta.leaves) {
    if (!IsDocument(leaf)) continue;
    for (const Dot dot : leaf.superseded) dots_.erase(dot);
    for (const Leaf::Entry& entry : leaf.store.entries()) {
      if (JsonOf(entry).kind() != JsonKind::kIncrement) continue;
      if (dots_.size() == kCountMax) dots_.erase(dots_.begin());
      dots_.insert(entry.first);
    }
  }
}

absl::StatusOr<std::vector<LostStep>> DescribeLostSteps(
    absl::Span<const Operation> operations, const OperationId& id,
    absl::Span<const uint32_t> lost,
    absl::FunctionRef<bool(Dot)> removed_later) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const SessionDelta built,
      BuildSessionDelta(operations, id, [&](Timestamp) { return id.stamp; }));
  std::vector<LostStep> steps;
  if (!built.delta) return steps;
  std::set<Dot> superseded;
  for (const DeltaLeaf& leaf : built.delta->leaves)
    superseded.insert(leaf.superseded.begin(), leaf.superseded.end());
  const std::set<uint64_t> offsets(lost.begin(), lost.end());
  auto first = built.edits.begin();
  for (const Operation& operation : operations) {
    if (operation.verb != Verb::kEdit) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const JsonEdit edit,
                              JsonEdit::Decode(operation.value));
    const uint64_t start = first++->counter - id.first.counter;
    const auto is_removed = [&](Dot dot) {
      return superseded.contains(dot) || removed_later(dot);
    };
    const auto is_lost = [&](const JsonEdit::Change& change) {
      const auto& entry =
          edit.entries.entries()[static_cast<size_t>(change.entry - 1)];
      return offsets.contains(start + change.entry - 1) &&
             std::ranges::none_of(JsonOf(entry).parents(), is_removed) &&
             std::ranges::none_of(
                 edit.targets[static_cast<size_t>(change.target)].lineage,
                 is_removed);
    };
    std::vector<Dot> targets;
    const auto select = [&](const JsonEdit::Change& change) {
      if (!is_lost(change)) return false;
      const auto& entry =
          edit.entries.entries()[static_cast<size_t>(change.entry - 1)];
      targets.push_back(JsonOf(entry).parents().front());
      return true;
    };
    size_t next = 0;
    for (JsonStep& step : edit.Describe(select))
      steps.push_back({operation.object, std::move(step), targets[next++]});
  }
  return steps;
}

}  // namespace dovetail::crdt

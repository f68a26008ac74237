// Mirror: writes that are discarded leave the rows and the log.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "replica/edge/mirror.h"
#include "replica/edge/overlay.h"

namespace dovetail::replica {
namespace {

// A write that extends or resets a counter's entry carries what that was.
const crdt::Tally* TallyBefore(const PendingWrite& write,
                               const crdt::DeltaLeaf& leaf, crdt::Dot entry) {
  for (const crdt::Operation& one : write.operations) {
    if (one.object != leaf.object || !one.observed) continue;
    const auto seen = one.observed->leaves.find(leaf.path);
    if (seen == one.observed->leaves.end()) continue;
    const crdt::ObservedLeaf& it = seen->second;
    const auto at = static_cast<size_t>(
        std::ranges::lower_bound(it.dots, entry) - it.dots.begin());
    if (at < it.tallies.size() && it.dots[at] == entry) return &it.tallies[at];
  }
  return nullptr;
}

using DocumentOrphans = std::pair<crdt::ObjectId, std::vector<crdt::Dot>>;

// A write that corrects a refused one is sent before it. What it has put under
// the containers of that write would wait for them forever.
crdt::Operation RemovalOfOrphans(const crdt::ObjectId& document,
                                 std::vector<crdt::Dot> orphans) {
  crdt::Operation removal;
  removal.object = document;
  removal.verb = crdt::Verb::kEdit;
  removal.value = crdt::JsonEdit{{}, std::move(orphans), {}, {}}.Encode();
  return removal;
}

absl::Status TakeOutOfRows(const PendingWrite& write, MirrorRows& rows,
                           std::vector<DocumentOrphans>& found) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta, DeltaOf(write));
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const auto take_out = [&](crdt::Leaf& held) {
      for (const auto& [dot, payload] : leaf.store.entries()) {
        if (!held.Contains(dot)) continue;
        if (const crdt::Tally* before = TallyBefore(write, leaf, dot)) {
          held.Set(dot, *before);
        } else {
          held.Erase(dot);
        }
      }
      if (!crdt::IsDocument(leaf)) return absl::OkStatus();
      if (auto orphans = crdt::DropUnreachable(held); !orphans.empty())
        found.emplace_back(leaf.object, std::move(orphans));
      // Until the replaced values are back, the rest would be a fragment.
      if (!leaf.superseded.empty()) crdt::OmitRoots(held);
      return absl::OkStatus();
    };
    DOVETAIL_RETURN_IF_ERROR(rows.Update(
        leaf.object, leaf.path, crdt::Scope::Of(delta.events, leaf), take_out));
  }
  return absl::OkStatus();
}

// Such a write has been accepted, and may have moved a stored value there.
absl::Status KeepAsLostEdits(const std::vector<DocumentOrphans>& found,
                             uint64_t from, PendingLog& log,
                             LostEditLog& lost) {
  absl::Status kept;
  DOVETAIL_RETURN_IF_ERROR(log.ScanSaved(from, [&](LoggedWrite&& saved) {
    for (const auto& [document, orphans] : found)
      kept.Update(lost.AddOrphans(saved, document, orphans));
    return kept.ok();
  }));
  return kept;
}

}  // namespace

absl::Status Mirror::TakeBack(const std::vector<LoggedWrite>& newest_first,
                              uint64_t wall_ms) {
  // Its own sums have these additions in them, and its numbers get gaps.
  writer_.reset();
  std::set<crdt::ObjectId> objects;
  for (const LoggedWrite& logged : newest_first) {
    for (const crdt::Operation& one : logged.write.operations) {
      objects.insert(one.object);
    }
  }
  DOVETAIL_RETURN_IF_ERROR(subscriptions_.Refill(objects, partitions_));
  rows_.turn().Mark();
  std::vector<DocumentOrphans> found;
  absl::Status status;
  for (const LoggedWrite& logged : newest_first) {
    if (status.ok()) status = TakeOutOfRows(logged.write, rows_, found);
  }
  if (status.ok() && !found.empty())
    status = KeepAsLostEdits(found, newest_first.back().place, pending_,
                             lost_edits_);
  lost_edits_.OnDiscard();
  if (!status.ok()) {
    rows_.turn().RollBack();
    return status;
  }
  DOVETAIL_RETURN_IF_ERROR(pending_.CommitWithout(newest_first, rows_.turn()));
  for (auto& [document, orphans] : found) {
    LocalWrite write{{RemovalOfOrphans(document, std::move(orphans))}};
    while (!write.done) DOVETAIL_RETURN_IF_ERROR(Step(write, wall_ms));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica

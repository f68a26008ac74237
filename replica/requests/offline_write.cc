#include "replica/requests/offline_write.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/patch.h"
#include "crdt/siblings.h"
#include "crdt/types/hll.h"
#include "crdt/types/register.h"
#include "replica/maybe.h"
#include "replica/requests/bucket_defaults.h"

namespace dovetail::replica {
namespace {

// The entries that no reader sees, because another one wins.
crdt::Leaf LosersOf(crdt::Type type, const crdt::Leaf& leaf) {
  if (type == crdt::Type::kJson) return crdt::LosingRoots(leaf);
  crdt::Leaf losers;
  if (type == crdt::Type::kExpiry) {
    losers = leaf;
    const crdt::Payload latest = crdt::Expiry{crdt::ExpiresMs(leaf)};
    losers.Erase(
        std::ranges::find(leaf.entries(), latest, &crdt::Leaf::Entry::second)
            ->first);
  } else if (type != crdt::Type::kMultiValue) {
    const crdt::Stamped* const winner = crdt::WinnerOf(leaf);
    for (const auto& [dot, payload] : leaf.entries()) {
      const crdt::Stamped* const value = crdt::StampedIn(payload);
      if (value != nullptr && value != winner) losers.Set(dot, payload);
    }
  }
  return losers;
}

}  // namespace

absl::StatusOr<MutateOutcome> OfflineWrite::Run(ApplyDelta apply_delta) {
  const auto stamp = [this](crdt::Timestamp) { return upload_.id.stamp; };
  DOVETAIL_ASSIGN_OR_RETURN(
      built_, crdt::BuildSessionDelta(upload_.operations, upload_.id, stamp,
                                      crdt::Effort::kLimited));
  UploadExpiry expiry(partition_, clock_, upload_, built_, corrections_);
  const auto apply = [&] { return apply_delta(expiry.ClockOfDelta()); };
  if (!built_.delta || partition_.applied().Covers(built_.delta->events)) {
    DOVETAIL_RETURN_IF_ERROR(expiry.FindTooLateAgain());
    DOVETAIL_ASSIGN_OR_RETURN(MutateOutcome again, apply());
    again.too_late = expiry.too_late();
    return again;
  }
  DOVETAIL_RETURN_IF_ERROR(partition_.state().Allows(Use::kMint));
  DOVETAIL_RETURN_IF_ERROR(CheckSizes());
  DOVETAIL_RETURN_IF_ERROR(CheckOrder());
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<MutateOutcome> part,
                            expiry.Prepare());
  if (part) return *std::move(part);
  absl::StatusOr<MutateOutcome> outcome = apply();
  if (absl::IsResourceExhausted(outcome.status())) {
    DOVETAIL_RETURN_IF_ERROR(RemoveLosers());
    outcome = apply();
  }
  if (!outcome.ok()) return outcome;
  absl::Status corrected = expiry.Correct(outcome->lost_entries);
  outcome->too_late = expiry.too_late();
  return corrected.ok() ? outcome : MarkMaybe(std::move(corrected));
}

absl::Status OfflineWrite::CheckSizes() const {
  if (!upload_.info.was_refused)
    return absl::OkStatus();  // the gateway has checked
  std::map<crdt::ObjectId, std::set<crdt::Path>> stored;
  for (const crdt::DeltaLeaf& leaf : built_.delta->leaves) {
    if (leaf.path.IsExpiry()) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf kept, KeptByJoin(leaf));
    if (!crdt::IsDocument(leaf)) {
      if (!kept.empty()) stored[leaf.object].insert(leaf.path);
      continue;
    }
    for (const crdt::Leaf::Entry& entry : kept.entries()) {
      DOVETAIL_RETURN_IF_ERROR(
          CheckValueSize(*clock_.buckets, leaf.object.bucket,
                         crdt::LongestValueIn(crdt::JsonOf(entry))));
    }
  }
  for (crdt::Operation one : upload_.operations) {
    const std::set<crdt::Path>& paths = stored[one.object];
    const crdt::Path place = crdt::Path::OfFields(one.fields);
    const auto next = paths.lower_bound(place);
    if (next == paths.end() || !next->HasPrefix(place)) continue;
    if (one.object.type != crdt::Type::kHll) {
      std::erase_if(one.elements, [&](const std::string& element) {
        return !paths.contains(place.Element(element));
      });
    }
    DOVETAIL_RETURN_IF_ERROR(CheckValueSize(*clock_.buckets, one));
  }
  return absl::OkStatus();
}

absl::StatusOr<crdt::Leaf> OfflineWrite::KeptByJoin(
    const crdt::DeltaLeaf& leaf) const {
  const std::string row =
      partition_.rows().KeyOf(leaf.object).LeafKey(leaf.path);
  const auto is_superseded = [&](crdt::Dot dot) {
    return partition_.context().superseded().Contains(row, dot);
  };
  crdt::Leaf kept;
  for (const auto& [dot, payload] : leaf.store.entries()) {
    if (built_.delta->events.Contains(dot) && !is_superseded(dot))
      kept.Append(dot, payload);
  }
  if (!crdt::IsDocument(leaf)) return kept;
  // Later writes may also have removed a parent that an earlier write made.
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf held,
      partition_.rows().objects().Get(leaf.object, leaf.path));
  DOVETAIL_RETURN_IF_ERROR(crdt::CollectGarbage(kept, [&](crdt::Dot dot) {
    return built_.delta->events.Contains(dot) || is_superseded(dot) ||
           (partition_.applied().Covers(dot) && !held.Contains(dot));
  }));
  return kept;
}

absl::Status OfflineWrite::CheckOrder() const {
  if (std::ranges::all_of(upload_.info.predecessors, [this](crdt::Dot dot) {
        return partition_.applied().Covers(dot);
      }))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the coordinator has not yet received an earlier write of this edge to ",
      crdt::ToString(upload_.operations.front().object),
      "; nothing was written"));
}

absl::Status OfflineWrite::RemoveLosers() {
  for (const crdt::DeltaLeaf& change : built_.delta->leaves) {
    const crdt::Type type =
        crdt::LeafTypeOf(change.object.type, change.path.bytes());
    if (!crdt::AddsSibling(type, change) && !crdt::IsDocument(change)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf held,
        partition_.rows().objects().Get(change.object, change.path));
    if (held.size() < 2 ||
        ((crdt::IsDocument(change) ||
          crdt::CheckSiblings(type, held, change.superseded).ok()) &&
         crdt::CheckLeafRoom(held, change).ok())) {
      continue;
    }
    if (type == crdt::Type::kHll) {
      // Without a token it replaces all sketches of the part by their union.
      crdt::Operation unite;
      unite.object = change.object;
      unite.verb = crdt::Verb::kWrite;
      unite.value = std::get<crdt::Value>(held.entries().front().second).bytes;
      DOVETAIL_RETURN_IF_ERROR(corrections_.Apply({unite}));
      continue;
    }
    crdt::ObservedToken losers{change.object, {}, {}};
    losers.Observe(change.path, type, LosersOf(type, held));
    DOVETAIL_RETURN_IF_ERROR(corrections_.Remove(std::move(losers)));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica

#include "replica/edge/later_removals.h"

#include <algorithm>

#include "crdt/check.h"
#include "replica/edge/overlay.h"

namespace dovetail::replica {

absl::Status LaterRemovals::Load(const LoggedWrite& logged) {
  const uint64_t begin = logged.place - logged.place % kLookahead;
  if (std::exchange(begin_, begin) != begin) Clear();
  const uint64_t end = std::min(begin + 2 * kLookahead, log_.end());
  if (end_ >= end) return absl::OkStatus();
  const auto is_json = [](const crdt::Operation& one) {
    return one.object.type == crdt::Type::kJson;
  };
  absl::StatusOr<crdt::Delta> delta = crdt::Delta();
  const auto add = [&](LoggedWrite&& later) {
    if (later.place >= end || !delta.ok()) return false;
    if (std::ranges::none_of(later.write.operations, is_json)) return true;
    delta = DeltaOf(later.write);
    if (!delta.ok()) return false;
    for (const crdt::DeltaLeaf& leaf : delta->leaves) {
      if (!crdt::IsDocument(leaf)) continue;
      const uint64_t document = ExpiryChains::HashOf(leaf.object);
      for (const crdt::Dot dot : leaf.superseded) {
        uint64_t& last = places_[{dot, document}];
        last = std::max(last, later.place);
      }
    }
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(log_.ScanSaved(end_, add));
  DOVETAIL_RETURN_IF_ERROR(log_.Scan(end_, add));
  if (delta.ok()) end_ = end;
  return delta.status();
}

bool LaterRemovals::Contains(const LoggedWrite& logged, crdt::Dot dot) const {
  // Dots are unique only within a partition.
  for (auto it = places_.lower_bound({dot, 0});
       it != places_.end() && it->first.first == dot; ++it) {
    const auto is_its_document = [&it](const crdt::Operation& one) {
      return ExpiryChains::HashOf(one.object) == it->first.second;
    };
    if (it->second > logged.place &&
        std::ranges::any_of(logged.write.operations, is_its_document))
      return true;
  }
  return false;
}

void LaterRemovals::Clear() {
  end_ = begin_;
  places_.clear();
}

}  // namespace dovetail::replica

#include "src/client/sessions/sealed_view.h"

#include <utility>

#include "replica/causality/seal.h"

namespace dovetail::internal {

crdt::EventSet SealedView::Ask(const crdt::EventSet& shown) {
  crdt::EventSet piece;
  size_t intervals = 0;
  shown.Minus(sent_).ForEachRun([&](const crdt::DotRun& run) {
    piece.InsertRun(run);
    return ++intervals < kPieceIntervals;
  });
  sent_.UnionWith(piece);
  piece.UnionWith(sealed_);
  return piece;
}

bool SealedView::OnAnswer(crdt::EventSet answer, crdt::EventSet& shown) {
  sealed_ = std::move(answer);
  if (replica::SealsIn(sealed_).empty()) {
    // From the start: the seal that was sent may be lost, as by a restore.
    sent_ = sealed_ = {};
    if (++failures_ < kAttempts) return false;
  } else if (shown.IsSubsetOf(sent_)) {
    // This copy shares its memory with the watch's cursor.
    sent_ = std::exchange(shown, sealed_);
  } else {
    return false;
  }
  failures_ = 0;
  return true;
}

}  // namespace dovetail::internal

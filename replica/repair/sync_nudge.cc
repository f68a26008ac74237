// The exchanges that requests start, and the limits on their rate.
#include <algorithm>

#include "crdt/hooks.h"
#include "replica/repair/sync.h"

namespace dovetail::replica {
namespace {

// A write that waits for half a second gets several attempts.
constexpr absl::Duration kRequestPullPauseMax = absl::Milliseconds(100);

}  // namespace

void Sync::Nudge(NodeId peer, PartitionId partition) {
  if (Concerns(peer, core_.Get(partition))) PullFrom(peer, partition);
}

void Sync::PullFrom(NodeId peer, PartitionId partition) {
  if (!core_.IsOwner(partition) && !Concerns(peer, core_.Get(partition)))
    return;
  if (!TakeNudge(peer, partition)) return;
  const bool is_whole = core_.IsProbablyWhole(core_.identity.self, partition);
  SendSummary(peer, partition, /*answer=*/true, /*periodic=*/false,
              is_whole ? Fetch::kAlways : Fetch::kIfBestSource);
}

void Sync::PullForRequest(NodeId peer, PartitionId partition) {
  PeerState& state = peers_[{partition, peer}];
  if (core_.steady >= state.next_pull_for_request)
    state.next_nudge = std::min(state.next_nudge, core_.steady);
  PullFrom(peer, partition);
}

bool Sync::TakeNudge(NodeId peer, PartitionId partition) {
  PeerState& state = peers_[{partition, peer}];
  const absl::Duration now = core_.steady;
  DOVETAIL_MARK_IF("sync: nudged a moment ago", now < state.next_nudge);
  if (now < state.next_nudge &&
      !DOVETAIL_MUTANT("sync: every nudge is an exchange")) {
    return false;
  }
  // Nobody wanted one for as long again: whatever was in the way is over.
  if (now >= state.next_nudge + state.nudge_pause) {
    state.nudge_pause = kNudgePauseMin;
  }
  const absl::Duration answered = now + core_.RoundTripTo(peer);
  state.next_nudge = answered + state.nudge_pause;
  state.next_pull_for_request = answered + kRequestPullPauseMax;
  state.nudge_pause =
      std::min(2 * state.nudge_pause,
               std::max(kNudgePauseMin, core_.options.sync_period_min));
  return true;
}

}  // namespace dovetail::replica

#include "replica/repair/source_choice.h"

#include <algorithm>
#include <cstddef>
#include <tuple>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

constexpr absl::Duration kPullPatience = absl::Seconds(2);
constexpr absl::Duration kStalledAfter = absl::Seconds(5);
constexpr uint64_t kAttemptsPerSource = 2;

}  // namespace

bool SourceChoice::HasNearer(NodeId peer, PartitionId partition,
                             absl::FunctionRef<bool(NodeId)> has_more) {
  if (!core_.peers.IsRemote(peer) || !core_.IsOwner(partition)) return false;
  if (std::ranges::none_of(core_.OwnersAndBefore(partition), [&](NodeId node) {
        return !core_.peers.IsRemote(node) && core_.peers.IsUp(node) &&
               core_.quorum.IsProbablyWhole(node, partition) && has_more(node);
      })) {
    precedence_.erase(partition);
    return false;
  }
  Precedence& near =
      precedence_.try_emplace(partition, Precedence{core_.steady})
          .first->second;
  near.is_lost |=
      core_.steady > std::max(near.since, progress_at_) + kStalledAfter;
  DOVETAIL_MARK_IF("sync: a source in this region has stalled", near.is_lost);
  return !near.is_lost;
}

absl::Duration SourceChoice::PullDeadline(NodeId peer) const {
  return core_.steady + kPullPatience + core_.peers.AllowanceFor(peer);
}

bool SourceChoice::MayPullFrom(NodeId peer, PartitionId partition) {
  if (DOVETAIL_BUGGIFY("sync: a pull waits for the next round")) return false;
  Pull& pull = pulls_.try_emplace(partition, Pull{peer, {}}).first->second;
  if (pull.from != peer) {
    const bool is_silent = pull.until < core_.steady;
    DOVETAIL_MARK_IF("sync: a source is given up for another", is_silent);
    const bool is_nearer = core_.peers.IsRemote(pull.from) &&
                           !core_.peers.IsRemote(peer) &&
                           core_.steady >= pull.streams_until;
    if (!is_silent && !is_nearer &&
        !DOVETAIL_BUGGIFY("sync: two sources at once")) {
      DOVETAIL_MARK("sync: a second source has to wait");
      return false;
    }
    pull = {peer, {}};
  }
  pull.until = PullDeadline(peer);
  return true;
}

void SourceChoice::OnChunk(NodeId from, PartitionId partition, bool more) {
  if (more) OnProgress();
  const auto pull = pulls_.find(partition);
  if (pull == pulls_.end() || pull->second.from != from) return;
  if (more) {
    pull->second.streams_until = PullDeadline(from);
  } else {
    pulls_.erase(pull);
  }
}

bool SourceChoice::IsStreamingFromAnother(NodeId peer,
                                          PartitionId partition) const {
  const auto pull = pulls_.find(partition);
  return pull != pulls_.end() && pull->second.from != peer &&
         core_.steady < pull->second.streams_until;
}

bool SourceChoice::IsInThisZone(NodeId node) const {
  const Placement::Member* const self =
      core_.placement.Find(core_.identity.self);
  const Placement::Member* const other = core_.placement.Find(node);
  return self != nullptr && other != nullptr && self->region == other->region &&
         self->zone == other->zone;
}

NodeId SourceChoice::Pick(PartitionId partition,
                          absl::Span<const NodeId> candidates) {
  absl::Duration nearest_region = absl::InfiniteDuration();
  for (const NodeId node : candidates) {
    if (core_.peers.IsRemote(node))
      nearest_region = std::min(nearest_region, core_.peers.RoundTripTo(node));
  }
  std::map<NodeId, uint64_t>& attempts = attempts_[partition];
  const NodeId picked = std::ranges::min(candidates, {}, [&](NodeId node) {
    const auto [is_remote, round_trip] = core_.peers.DistanceTo(node);
    // Measurements of one distance differ by less.
    const bool is_farther = round_trip > 1.25 * nearest_region;
    return std::tuple(attempts[node] / kAttemptsPerSource,
                      !preferred_[partition].contains(node), is_remote,
                      is_farther, attempts[node], !IsInThisZone(node),
                      last_pick_[node]);
  });
  ++attempts[picked];
  last_pick_[picked] = ++picks_;
  return picked;
}

void SourceChoice::OnPeerDown(NodeId peer) {
  const size_t ended = std::erase_if(
      pulls_, [&](const auto& pull) { return pull.second.from == peer; });
  DOVETAIL_MARK_IF("sync: the source goes down meanwhile", ended > 0);
}

void SourceChoice::OnPlacement() {
  pulls_.clear();
  precedence_.clear();
  attempts_.clear();
  preferred_.clear();
}

}  // namespace dovetail::replica

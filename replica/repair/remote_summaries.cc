#include "replica/repair/remote_summaries.h"

#include <algorithm>
#include <cstdint>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

constexpr int64_t kPeriodsMax = 10;
// Within so many periods a write is no longer taken to be in flight.
constexpr int64_t kSettlingPeriods = 3;

}  // namespace

absl::Duration RemoteSummaries::PauseFor(NodeId peer,
                                         PartitionId partition) const {
  const Placement& placement = core_.placement;
  if (!core_.peers.IsRemote(peer) || !core_.IsOwner(partition) ||
      !placement.Owns(peer, partition) ||
      core_.quorum.StandingOf(partition) != Standing::kComplete)
    return absl::ZeroDuration();
  const auto owners_beside = [&](NodeId node) -> int64_t {
    return std::ranges::count_if(
        placement.Owners(partition), [&](NodeId owner) {
          return placement.RegionOf(owner) == placement.RegionOf(node);
        });
  };
  const int64_t pairs =
      owners_beside(peer) * owners_beside(core_.identity.self);
  return (std::min(pairs, kPeriodsMax) - 1) * core_.options.sync_period_min;
}

bool RemoteSummaries::TakeTurn(NodeId peer, PartitionId partition) {
  const absl::Duration pause = PauseFor(peer, partition);
  if (pause == absl::ZeroDuration()) return true;
  Link& link = links_[{partition, peer}];
  if (core_.steady < link.next_turn && core_.steady >= alert_until_ &&
      !core_.placement.moves() && KeepsUp(peer, partition)) {
    DOVETAIL_MARK("sync: a summary to another region waits");
    return false;
  }
  // Pairs take their turns at different times.
  const absl::Duration period = core_.options.sync_period_min;
  const absl::Duration cycle = pause + period;
  const auto phase = static_cast<int64_t>(
      (3 * Index(peer) + Index(core_.identity.self) + Index(partition)) %
      kPeriodsMax);
  link.next_turn =
      core_.steady + cycle - (core_.steady + phase * period) % cycle;
  return true;
}

bool RemoteSummaries::KeepsUp(NodeId peer, PartitionId partition) const {
  const auto link = links_.find({partition, peer});
  return link != links_.end() && core_.steady < link->second.keeps_up_until;
}

void RemoteSummaries::OnSummary(NodeId from, const Partition& partition,
                                const Coverage& theirs) {
  const absl::Duration pause = PauseFor(from, partition.id());
  if (pause == absl::ZeroDuration()) return;
  links_[{partition.id(), from}].keeps_up_until =
      theirs.Covers(partition.log().settled())
          ? core_.steady + pause +
                kSettlingPeriods * core_.options.sync_period_min
          : -absl::InfiniteDuration();
}

void RemoteSummaries::OnRepaired(PartitionId partition) {
  for (auto link = links_.lower_bound({partition, NodeId{0}});
       link != links_.end() && link->first.first == partition; ++link)
    link->second.next_turn = -absl::InfiniteDuration();
}

void RemoteSummaries::OnPeerDown(NodeId peer) {
  std::erase_if(links_,
                [peer](const auto& link) { return link.first.second == peer; });
  // It may have been a relay that had not passed everything on.
  if (!core_.peers.IsRemote(peer))
    alert_until_ =
        core_.steady + kSettlingPeriods * core_.options.sync_period_min;
}

}  // namespace dovetail::replica

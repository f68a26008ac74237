#include "tests/sim/world/voting_operator.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::sim {
namespace {

// A forced commit alone leaves their regional gaps open.
absl::Status RemoveLostOutNodes(replica::Cluster& cluster, absl::Duration now) {
  const auto voted =
      cluster.config().ring->voted().value_or(replica::VotedRing());
  for (const replica::RegionalGap& gap : voted.gaps) {
    if (!gap.disk_lost || voted.FindOut(gap.node) == nullptr) continue;
    DOVETAIL_RETURN_IF_ERROR(cluster.StageNamed(
        {replica::ChangeKind::kRemove, gap.name, "", 0}, now));
  }
  return absl::OkStatus();
}

}  // namespace

void VotingOperator::Start() {
  const PlanOptions& options = world_.sim().options();
  if (options.votes == 0 || options.autopilot == 0) return;
  const size_t at = world_.random().Below(world_.size());
  if (world_.runs(at)) {
    const replica::ClusterConfig& config = world_.cluster(at).config();
    const absl::Duration steady = absl::Milliseconds(options.steady_us / 1000);
    if (config.autopilot.settings().steady() == steady &&
        world_.IsVotedEverywhere())
      return;
    world_
        .Do(at,
            [&](replica::Cluster& cluster, absl::Duration now) {
              if (config.autopilot.settings().steady() == steady)
                return absl::OkStatus();
              return cluster.voting().Set(
                  {true, steady, absl::Microseconds(options.dead_after_us)},
                  now);
            })
        .IgnoreError();  // tried again
  }
  world_.After(absl::Milliseconds(500), [this] { Start(); });
}

// It is idle if every node is a member or excluded, and only unsafe drains
// remain.
std::string VotingOperator::Activity() const {
  for (size_t id = 0; id < world_.size(); ++id) {
    if (!world_.runs(id)) return absl::StrCat("node ", id, " is down");
    const replica::AutopilotStatus& status =
        world_.cluster(id).voting().status();
    if (!status.next.empty()) return status.next;
    if (!status.reason.empty() && status.reason != "redundancy" &&
        status.reason != "region")
      return status.waiting;
  }
  if (!world_.IsVotedEverywhere()) return "the ring is not settled";
  // Not the history's ring, which may be a void one of the same epoch.
  const auto& gaps = world_.cluster(0).config().ring->voted()->gaps;
  return gaps.empty() ? "" : "a regional gap is open";
}

bool VotingOperator::MayForce() const {
  const auto& voted = world_.ring().voted();
  const bool has_lasting_gap =
      voted &&
      std::ranges::any_of(voted->gaps, &replica::RegionalGap::disk_lost);
  return (has_lasting_gap || world_.sim().history().MayNeedOperator()) &&
         world_.now() > ring_seen_at_ + absl::Seconds(30);
}

void VotingOperator::RemoveOutNodes() {
  uint32_t reported = 0;
  for (uint32_t id = 0; id < world_.size(); ++id) {
    world_.sim().Control(id, [&reported](replica::Shard& shard) {
      reported += shard.PartitionsWithStuckFollows();
    });
  }
  if (reported == 0)
    world_.Violate("an edge waits for a node that is out, and no node says so");
  DOVETAIL_MARK("edge: waits until a node that is out is removed");
  const absl::Status done =
      world_.Do(0, [](replica::Cluster& cluster, absl::Duration now) {
        const auto voted =
            cluster.config().ring->voted().value_or(replica::VotedRing());
        for (const replica::RingMember& member : voted.out) {
          DOVETAIL_RETURN_IF_ERROR(cluster.StageNamed(
              {replica::ChangeKind::kRemove, member.name, "", 0}, now));
        }
        return cluster.Commit(0, now, replica::CommitRule::kForce);
      });
  world_.Trace("the operator removes the nodes that are out: " +
               done.ToString());
}

std::string VotingOperator::Attend() {
  if (world_.sim().options().votes == 0) return "";
  if (std::exchange(last_ring_, world_.sim().newest_ring()) !=
      world_.sim().newest_ring())
    busy_at_ = ring_seen_at_ = world_.now();
  if (!world_.runs(0)) return Activity();
  const bool forces = !Activity().empty() && MayForce();
  const absl::Status done =
      world_.Do(0, [&](replica::Cluster& cluster, absl::Duration now) {
        if (cluster.config().transfers.paused)
          cluster.PauseTransfers(
              false, world_.node(0).clock.WallMs(world_.sim().now_us()), now);
        if (!cluster.config().staged.empty()) cluster.Abort(now);
        if (forces) DOVETAIL_RETURN_IF_ERROR(RemoveLostOutNodes(cluster, now));
        if (!forces || cluster.Commit(0, now, replica::CommitRule::kForce).ok())
          return absl::OkStatus();
        world_.sim().history().OnCommitWithoutVote();
        return cluster.Commit(0, now, replica::CommitRule::kWithoutVote);
      });
  if (forces) {
    world_.Trace("the operator forces a commit: " + done.ToString());
    ring_seen_at_ = world_.now();
  }
  std::string activity = Activity();
  if (!activity.empty()) busy_at_ = world_.now();
  return activity.empty() && world_.now() < busy_at_ + absl::Seconds(5)
             ? "the last change is recent"
             : activity;
}

}  // namespace dovetail::sim

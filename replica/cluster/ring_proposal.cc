#include "replica/cluster/ring_proposal.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/cluster/gap_survey.h"

namespace dovetail::replica {
namespace {

// Whether these owners of a partition are more than half of all, or of a region
// that cannot do without them.
bool AreTooMany(const ClusterSnapshot& cluster, const GapSurvey& gaps,
                const std::vector<NodeId>& lacking) {
  const auto region_of = [&](NodeId id) -> const std::string& {
    return cluster.nodes.at(id).member.region;
  };
  return 2 * lacking.size() > cluster.ring.replicas() ||
         std::ranges::any_of(lacking, [&](NodeId id) {
           return !gaps.Excuses(id) &&
                  2 * std::ranges::count(lacking, region_of(id), region_of) >
                      cluster.ring.replicas(region_of(id));
         });
}

absl::Status CheckHalf(const ClusterSnapshot& cluster, const GapSurvey& gaps,
                       bool (*lacks)(const NodeReport&),
                       absl::string_view problem, absl::string_view remedy) {
  if (std::ranges::none_of(cluster.nodes, [&](const auto& entry) {
        return entry.second.in_ring && lacks(entry.second);
      }))
    return absl::OkStatus();
  for (uint32_t p = 0; p < cluster.ring.partitions(); ++p) {
    std::vector<NodeId> owners;
    for (const NodeId owner :
         cluster.ring.Owners(static_cast<PartitionId>(p))) {
      if (lacks(cluster.nodes.at(owner))) owners.push_back(owner);
    }
    if (AreTooMany(cluster, gaps, owners)) {
      return absl::FailedPreconditionError(
          absl::StrCat("most replicas of partition ", p, " are ", problem, " (",
                       cluster.Names(owners), "); ", remedy,
                       ", or accept a possible loss with `dovetail cluster "
                       "commit --force`"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

size_t VoteQuorum(const CommittedRing& ring) {
  const size_t members = ring.ring().members.size();
  return ring.voted() || DOVETAIL_MUTANT("votes: a majority enables them")
             ? members / 2 + 1
             : members;
}

absl::Status CheckVoteQuorum(const ClusterSnapshot& cluster) {
  std::vector<NodeId> unreachable;
  std::vector<NodeId> wiped;
  for (const auto& [id, node] : cluster.nodes) {
    if (node.in_ring && !node.up_for) unreachable.push_back(id);
    if (node.new_disk) wiped.push_back(id);
  }
  const size_t members = cluster.ring.spec().members.size();
  const size_t voters = members - unreachable.size() - wiped.size();
  const size_t quorum = VoteQuorum(*cluster.config.ring);
  if (voters >= quorum) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the vote needs ", quorum, " of ", members, " members, but only ", voters,
      " can take part",
      unreachable.empty() ? "" : "; unreachable: ", cluster.Names(unreachable),
      wiped.empty() ? "" : "; on a new disk: ", cluster.Names(wiped),
      ". If their disks are permanently lost, see `dovetail cluster commit "
      "--without-vote`"));
}

std::set<NodeId> LeavingIn(const ClusterSnapshot& cluster, const Plan& plan) {
  std::set<NodeId> leaving;
  for (const RingMember& member : cluster.ring.spec().members) {
    if (FindMember(plan.target, member.id) == nullptr)
      leaving.insert(member.id);
  }
  return leaving;
}

absl::Status CheckRebalanced(const ClusterSnapshot& cluster,
                             const std::set<NodeId>& leaving) {
  const GapSurvey gaps(cluster, leaving);
  std::vector<NodeId> awaited;
  bool lost_disk = false;
  for (const auto& [id, node] : cluster.nodes) {
    if (!node.in_ring || node.done || node.member.weight == 0) continue;
    lost_disk |= node.new_disk;
    if (!leaving.contains(id) && !node.new_disk && !gaps.Excuses(id))
      awaited.push_back(id);
  }
  if (!awaited.empty() &&
      !DOVETAIL_MUTANT("votes: incomplete members are not awaited")) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data is still moving to its owners in the ring of epoch ",
        cluster.ring.epoch(), "; not complete yet: ", cluster.Names(awaited),
        lost_disk
            ? ". A disk was lost; if `dovetail cluster transfers` shows no "
              "progress, `dovetail cluster commit --force` accepts the loss"
            : ""));
  }
  return CheckHalf(
      cluster, gaps, [](const NodeReport& node) { return !node.done; },
      "incomplete or lost", "wait for them");
}

absl::Status CheckHalfIntact(const ClusterSnapshot& cluster) {
  return CheckHalf(
      cluster, GapSurvey(cluster, {}),
      [](const NodeReport& node) { return node.new_disk; }, "on new disks",
      "put the old disks back");
}

absl::StatusOr<ClusterConfig> MakeProposal(const ClusterSnapshot& cluster,
                                           const Plan& plan, bool forced) {
  const ClusterConfig& current = cluster.config;
  const std::optional<VotedRing>& last = current.ring->voted();
  ClusterConfig next{current.ring, current.staged, {}, {}, {}};
  next.autopilot = current.autopilot;
  DOVETAIL_RETURN_IF_ERROR(Commit(next, plan, cluster.self));

  const AutopilotConfig::Author author{cluster.self, cluster.wall_ms};
  const auto disk_of = [&](NodeId id) {
    return cluster.nodes.contains(id) ? cluster.nodes.at(id).disk : 0;
  };
  VotedRing voted{cluster.self, forced || !last, {},
                  {},           plan.out,        plan.full_weights};
  for (const RingMember& member : cluster.ring.spec().members) {
    voted.disks[member.id] =
        last ? last->DiskOf(member.id) : disk_of(member.id);
    if (cluster.nodes.at(member.id).new_disk && cluster.IsExcluded(member.id))
      next.autopilot.Drain(member.id, disk_of(member.id), author);
  }
  for (const RingMember& member : plan.target.members) {
    // It would count as being on a new disk, and could not vote.
    if (cluster.ring.Find(member.id) == nullptr && disk_of(member.id) == 0) {
      DOVETAIL_MARK("votes: a joiner has not connected");
      return absl::FailedPreconditionError(
          absl::StrCat(member.name,
                       " cannot join: it has not connected to this node yet; "
                       "start it, or run `dovetail cluster abort`"));
    }
    voted.disks[member.id] = disk_of(member.id);
    if (cluster.ring.Find(member.id) != nullptr &&
        cluster.nodes.at(member.id).new_disk)
      voted.new_disks.insert(member.id);
  }
  const GapSurvey gaps(cluster, LeavingIn(cluster, plan));
  DOVETAIL_ASSIGN_OR_RETURN(voted.gaps, gaps.GapsAfter(plan, forced));
  voted.forced |= gaps.RemovesAwaited(plan);
  next.ring = next.ring->WithVotes(std::move(voted));
  if (plan.included.empty()) return next;

  // The autopilot must not undo what an operator commits.
  for (const auto& [subject, change] : current.staged.Effective()) {
    using enum ChangeKind;
    if (change.kind == kJoin || change.kind == kReplace)
      next.autopilot.Include(change.member.id, author);
    if (change.kind == kLeave || change.kind == kRemove ||
        change.kind == kReplace)
      next.autopilot.Exclude(subject, disk_of(subject), author);
  }
  return next;
}

}  // namespace dovetail::replica

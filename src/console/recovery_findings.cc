#include "src/console/recovery_findings.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "replica/cluster/placement_of.h"
#include "replica/commands/lease_quorum.h"
#include "replica/ownership/placement.h"
#include "src/console/phrases.h"

namespace dovetail::console {
namespace {

std::vector<std::string> MembersWhere(
    const Survey& cluster,
    absl::FunctionRef<bool(const net::ClusterMember&)> test) {
  std::vector<std::string> names;
  for (const net::ClusterMember& member : cluster.view.members) {
    if (member.in_ring && test(member)) names.push_back(member.name);
  }
  return names;
}

std::string NamesText(std::vector<std::string> names) {
  for (std::string& name : names) name = crdt::Word(name);
  return ShortList(names);
}

std::string RemoveCommand(
    const std::vector<std::string>& nodes,
    absl::string_view commit = "dovetail cluster commit") {
  std::string command;
  for (const std::string& name : nodes)
    absl::StrAppend(&command, "dovetail cluster remove ", NameInCommand(name),
                    " && ");
  return absl::StrCat(command, commit);
}

std::vector<std::string> OnNewDisks(const Survey& cluster) {
  return MembersWhere(cluster, [](const auto& it) {
    return it.health && it.health->safety && it.health->safety->new_disk;
  });
}

std::vector<std::string> AbsentPreviousOwners(const Survey& cluster) {
  std::vector<std::string> names;
  const auto& before = cluster.config.ring->before();
  if (!before) return names;
  for (const replica::RingMember& owner : before->ring.members) {
    const net::ClusterMember* const known = cluster.Find(owner.id);
    if ((known == nullptr || !known->reachable) &&
        std::ranges::count(before->gone, owner.id) == 0)
      names.push_back(owner.name);
  }
  return names;
}

std::optional<Finding> FindUnderReplication(const Survey& cluster) {
  const net::CopyCensus& copies = cluster.copies;
  const replica::Ring& ring = *cluster.ring;
  // A single node has the warning about its one copy instead.
  if (copies.under_replicated == 0 || ring.spec().members.size() == 1)
    return std::nullopt;
  Finding finding{
      copies.fewest < replica::HalfOf(copies.wanted) ? Severity::kCritical
                                                     : Severity::kDegraded,
      "under_replicated",
      absl::StrCat("Under-replicated: ", copies.under_replicated, " of ",
                   ring.partitions(), " partitions have fewer than ",
                   Counted(copies.wanted, "complete, reachable replica"),
                   "; the fewest is ", copies.fewest),
      "",
      "",
      MembersWhere(
          cluster,
          [&](const auto& it) { return !copies.IsComplete(it.id, ring); })};
  if (finding.nodes.empty()) {
    finding.advice =
        "There are too few members. Start another node with --join";
    for (const char* joint = " in region ";
         const std::string& region : ring.regions()) {
      if (!region.empty() &&
          ring.replicas(region) < ring.replicas_wanted(region))
        absl::StrAppend(&finding.advice, std::exchange(joint, " and in "),
                        crdt::Word(region));
    }
    const bool by_itself = cluster.view.autopilot.state == "on";
    finding.advice += by_itself ? "." : ", then run:";
    if (!by_itself)
      finding.command = "dovetail cluster join && dovetail cluster commit";
  } else {
    finding.advice = absl::StrCat(
        "Incomplete or unreachable: ", NamesText(finding.nodes),
        ". Do not restart or replace other nodes until this has passed.");
  }
  return finding;
}

std::optional<Finding> FindStalledTransfers(const Survey& cluster) {
  const auto is_stalled = [](const net::ClusterMember& it) {
    return it.health && it.health->transfers_stalled();
  };
  const std::vector<std::string> stalled = MembersWhere(cluster, is_stalled);
  if (stalled.empty()) return std::nullopt;
  Finding finding{Severity::kCritical,
                  "transfers_stalled",
                  "Transfers make no progress: to " + NamesText(stalled),
                  "Resolve the other findings, and check the logs of these "
                  "nodes. To see what they wait for:",
                  "dovetail cluster transfers",
                  stalled};
  // Never advise giving up data while something else explains the wait.
  const auto is_hindered = [&](const net::ClusterMember& it) {
    return it.health && ((is_stalled(it) && it.health->disk_full()) ||
                         it.health->stalled_ms >= net::kStalledMs);
  };
  if (MayBeCutOff(cluster) || !MembersWhere(cluster, is_hindered).empty() ||
      cluster.view.autopilot.reason == "minority")
    return finding;
  const std::string commit = cluster.config.ring->voted()
                                 ? "dovetail cluster commit --force"
                                 : "dovetail cluster commit";
  if (const auto absent = AbsentPreviousOwners(cluster); !absent.empty()) {
    finding.advice = absl::StrCat(
        "They wait for previous owners that are down: ", NamesText(absent),
        ". Start those. Only if their disks are lost, give up the writes that "
        "no other node has:");
    finding.command = RemoveCommand(absent, commit);
  } else if (const auto wiped = OnNewDisks(cluster); !wiped.empty()) {
    finding.advice = absl::StrCat(
        "They wait for the data on the old disk of ", NamesText(wiped),
        ". If that is lost, continue with the remaining replicas, which may "
        "lack recent writes:");
    finding.command = commit;
  }
  return finding;
}

std::optional<Finding> FindBlockedAutopilot(const Survey& cluster) {
  const replica::AutopilotStatus& autopilot = cluster.view.autopilot;
  const std::vector<std::string> wiped = OnNewDisks(cluster);
  const bool cannot_vote =
      autopilot.reason == "minority" && !MayBeCutOff(cluster) &&
      2 * wiped.size() >= cluster.ring->spec().members.size();
  if (cannot_vote || autopilot.reason == "lost_replicas") {
    return Finding{Severity::kCritical,
                   "lost_replicas",
                   "Too many replicas are on new disks: " + NamesText(wiped),
                   "Strict requests fail, and the ring cannot change. Put the "
                   "old disks back, or continue with the remaining replicas, "
                   "which may lack recent writes. Run this at a node that has "
                   "kept its disk:",
                   cannot_vote ? "dovetail cluster commit --without-vote"
                               : "dovetail cluster commit --force",
                   wiped};
  }
  // These pass by themselves, or have findings of their own.
  const std::set<std::string> passing = {
      "", "steady", "down", "transfers", "hold", "paused", "stalled"};
  if (passing.contains(autopilot.reason)) return std::nullopt;
  return Finding{Severity::kDegraded, "autopilot",
                 cluster.config.ring->voted() ? "The autopilot is blocked"
                                              : "The first vote is waiting",
                 autopilot.waiting, "dovetail cluster autopilot"};
}

// Null if the member has sent none.
const net::SafetyReport* SafetyOf(const net::ClusterMember* member) {
  return member != nullptr && member->health && member->health->safety
             ? &*member->health->safety
             : nullptr;
}

replica::Placement PlacementIn(const Survey& cluster) {
  const replica::CommittedRing& ring = *cluster.config.ring;
  // Without votes the configuration does not say when a move has ended.
  const bool moves =
      ring.before() &&
      (ring.voted() ? !cluster.config.ring_settled
                    : !MembersWhere(cluster, [](const auto& it) {
                         return it.health && it.health->transfers > 0;
                       }).empty());
  if (!moves)
    return PlacementOf(*cluster.ring, ring.lineage(), nullptr, {},
                       ring.voted());
  return PlacementOf(*cluster.ring, ring.lineage(),
                     replica::ComputeShared(ring.before()->ring).get(),
                     ring.before()->gone, ring.voted());
}

// A majority is up, but too few of it are known to have lost nothing.
std::optional<Finding> FindBlockedLeases(const Survey& cluster) {
  std::set<replica::PartitionId> in_doubt;
  for (const net::ClusterMember& member : cluster.view.members) {
    if (const net::SafetyReport* const safety = SafetyOf(&member))
      in_doubt.insert(safety->in_doubt.begin(), safety->in_doubt.end());
  }
  if (in_doubt.empty() || MayBeCutOff(cluster)) return std::nullopt;
  const replica::Placement placement = PlacementIn(cluster);
  const replica::LeaseQuorum quorum(placement);
  std::vector<replica::PartitionId> blocked;
  std::set<std::string> doubtful;
  std::set<std::string> down;
  for (const replica::PartitionId partition : in_doubt) {
    if (Index(partition) >= placement.partitions()) break;
    const auto is_up = [&](replica::NodeId node) {
      const net::ClusterMember* const member = cluster.Find(node);
      return member != nullptr && member->reachable;
    };
    const auto counts = [&](replica::NodeId node) {
      const net::SafetyReport* const safety = SafetyOf(cluster.Find(node));
      return is_up(node) && !(safety && safety->in_doubt.contains(partition));
    };
    const auto standing = [&](replica::NodeId node) {
      using enum replica::Standing;
      if (!cluster.copies.partitions[Index(partition)].IsCompleteAt(node))
        return kPartial;
      return placement.Owns(node, partition) ? kComplete : kBefore;
    };
    std::vector<replica::NodeId> owners;
    for (const auto some :
         {placement.Owners(partition), placement.Before(partition)})
      owners.insert(owners.end(), some.begin(), some.end());
    if (std::ranges::all_of(owners, is_up) ||
        !quorum.AreMajorities(partition, is_up) ||
        quorum.HaveEveryWrite(partition, counts, standing))
      continue;
    blocked.push_back(partition);
    for (const replica::NodeId node : owners) {
      if (!counts(node))
        (is_up(node) ? doubtful : down).insert(placement.Find(node)->name);
    }
  }
  if (blocked.empty()) return std::nullopt;
  return Finding{
      Severity::kDegraded,
      "conditions_blocked",
      "Conditional batches and strict Redis commands fail in " +
          replica::PartitionsText(blocked),
      absl::StrCat(
          "These nodes have crashed or are new, and may lack acknowledged "
          "writes: ",
          NamesText({doubtful.begin(), doubtful.end()}),
          ". They count again once they have heard from ",
          NamesText({down.begin(), down.end()}),
          ". Start what is down. Only if its disk is lost, give up the writes "
          "that no other node has:"),
      RemoveCommand({down.begin(), down.end()}),
      {down.begin(), down.end()}};
}

std::optional<Finding> FindWaitingEdges(const Survey& cluster) {
  const auto& voted = cluster.config.ring->voted();
  const auto has_stuck_follows = [](const net::ClusterMember& it) {
    return SafetyOf(&it) != nullptr && SafetyOf(&it)->stuck_follows > 0;
  };
  if (!voted || MembersWhere(cluster, has_stuck_follows).empty())
    return std::nullopt;
  std::vector<std::string> out;
  for (const replica::RingMember& member : voted->out)
    out.push_back(member.name);
  // Otherwise they wait for a node with a regional gap, which has its finding.
  if (out.empty()) return std::nullopt;
  return Finding{
      Severity::kDegraded,
      "edges_waiting",
      "Edges or watches have seen writes that no member has, and "
      "wait for nodes that are out: " +
          NamesText(out),
      "They receive no changes of those partitions meanwhile. Start "
      "the nodes, and let them rejoin. If they will not, give up the writes:",
      RemoveCommand(out),
      out};
}

Finding DescribeGap(const Survey& cluster, const replica::RegionalGap& gap) {
  const net::ClusterMember* const node = cluster.Find(gap.node);
  const bool is_back = !gap.disk_lost && node != nullptr && node->reachable;
  Finding finding{
      Severity::kDegraded,
      "regional_gap",
      absl::StrCat(
          "Strict local_quorum and each_quorum requests fail for region ",
          crdt::Word(gap.region), ": ",
          Counted(gap.partitions.size(), "partition"),
          " may lack writes that only ",
          gap.disk_lost ? "the lost disk of " : "", crdt::Word(gap.name),
          " has"),
      gap.disk_lost ? "To give up those writes:"
      : is_back
          ? "It is back, and hands them off once all owners are up. Only if "
            "its disk is lost, give them up:"
          : "Start the node. Only if its disk is lost, give up those writes:",
      "dovetail cluster commit --force",
      {gap.name}};
  if (cluster.config.ring->voted()->FindOut(gap.node) != nullptr)
    finding.command = RemoveCommand({gap.name});
  return finding;
}

}  // namespace

std::vector<Finding> AssessRecovery(const Survey& cluster) {
  std::vector<Finding> findings;
  for (const auto find :
       {FindStalledTransfers, FindBlockedAutopilot, FindBlockedLeases,
        FindWaitingEdges, FindUnderReplication}) {
    if (std::optional<Finding> found = find(cluster))
      findings.push_back(*std::move(found));
  }
  if (const auto& voted = cluster.config.ring->voted()) {
    for (const replica::RegionalGap& gap : voted->gaps)
      findings.push_back(DescribeGap(cluster, gap));
  }
  return findings;
}

bool MayBeCutOff(const Survey& cluster) {
  const size_t down = MembersWhere(cluster, [](const auto& it) {
                        return !it.reachable;
                      }).size();
  return 2 * down >= cluster.ring->spec().members.size();
}

std::string NameInCommand(const std::string& node) {
  return crdt::Word(node) == node ? node : "NODE";
}

}  // namespace dovetail::console

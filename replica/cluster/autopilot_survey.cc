#include "replica/cluster/autopilot_survey.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "replica/cluster/gap_survey.h"
#include "replica/cluster/ring_plan.h"
#include "replica/cluster/ring_proposal.h"

namespace dovetail::replica {
namespace {

std::string InWholeSeconds(absl::Duration time) {
  return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1)));
}

// Nodes that fail together usually return together.
std::optional<AutopilotWait> FindOutage(const ClusterSnapshot& cluster) {
  struct Group {
    size_t members = 0;
    std::vector<NodeId> down;
  };
  // By region and zone; no zone stands for the whole region.
  std::map<std::pair<std::string, std::optional<std::string>>, Group> groups;
  for (const auto& [id, node] : cluster.nodes) {
    if (!node.in_ring) continue;
    for (Group* group : {&groups[{node.member.region, std::nullopt}],
                         &groups[{node.member.region, node.member.zone}]}) {
      ++group->members;
      if (node.down_for) group->down.push_back(id);
    }
  }
  for (const auto& [place, group] : groups) {
    const auto& [region, zone] = place;
    if (group.down.size() < 2 ||
        group.down.size() * (zone ? 2 : 4) <= group.members)
      continue;
    const std::string& name = zone ? *zone : region;
    return AutopilotWait{
        "outage",
        absl::StrCat(group.down.size(), " of ", group.members, " members",
                     name.empty()
                         ? ""
                         : absl::StrCat(zone ? " in zone " : " in region ",
                                        crdt::Word(name)),
                     " are down (", cluster.Names(group.down),
                     "), which looks like an outage; start them, or use "
                     "`dovetail cluster remove`")};
  }
  return std::nullopt;
}

std::optional<AutopilotWait> FindSuspension(const ClusterSnapshot& cluster) {
  const uint64_t until_ms = cluster.config.autopilot.settings().hold_until_ms;
  if (cluster.wall_ms < until_ms) {
    return AutopilotWait{
        "hold",
        absl::StrCat(
            "held for another ",
            InWholeSeconds(absl::Milliseconds(until_ms - cluster.wall_ms)),
            "; `dovetail cluster autopilot on` ends the hold")};
  }
  if (cluster.config.transfers.paused) {
    return AutopilotWait{"paused",
                         "transfers are paused; run `dovetail cluster resume`"};
  }
  if (DOVETAIL_MUTANT("autopilot: outages are ignored")) return std::nullopt;
  return FindOutage(cluster);
}

// Owners on new disks cannot make each other complete, so this wait never ends
// by itself.
std::optional<AutopilotWait> FindLostReplicas(const ClusterSnapshot& cluster) {
  const absl::Status intact = CheckHalfIntact(cluster);
  if (intact.ok()) return std::nullopt;
  return AutopilotWait{"lost_replicas", std::string(intact.message())};
}

// A node that is cut off must not suggest overruling the others.
std::string DescribeMinority(const ClusterSnapshot& cluster,
                             const absl::Status& no_quorum) {
  std::vector<NodeId> unreachable;
  for (const auto& [id, node] : cluster.nodes) {
    if (node.in_ring && !node.up_for) unreachable.push_back(id);
  }
  if (2 * unreachable.size() < cluster.ring.spec().members.size())
    return std::string(no_quorum.message());
  return absl::StrCat(
      "this node reaches no majority, and may be the one that is cut off; "
      "unreachable: ",
      cluster.Names(unreachable));
}

// Nodes whose regional gaps can be closed.
std::vector<NodeId> FindHandedOff(const ClusterSnapshot& cluster) {
  std::vector<NodeId> nodes;
  for (const RegionalGap& gap : cluster.config.ring->voted()->gaps) {
    if (IsHandedOff(cluster, gap)) nodes.push_back(gap.node);
  }
  return nodes;
}

// Whether a member is stranded, and no former member may be about to return.
bool IsStrandedForGood(const ClusterSnapshot& cluster) {
  bool any = false;
  for (const auto& [id, node] : cluster.nodes) {
    any |= node.stranded;
    if (!node.in_ring && !node.up_for &&
        node.down_for < cluster.config.autopilot.settings().dead_after() &&
        FormerMember(*cluster.config.ring, id) != nullptr)
      return false;
  }
  return any;
}

class Surveyor {
 public:
  explicit Surveyor(const ClusterSnapshot& cluster)
      : cluster_(cluster), settings_(cluster.config.autopilot.settings()) {}

  AutopilotSurvey Run() &&;

 private:
  // The first reason is reported.
  void Wait(const char* reason, absl::string_view text) {
    if (!survey_.wait) survey_.wait = AutopilotWait{reason, std::string(text)};
  }
  void FindChanges();
  std::vector<NodeId> FindNewNodes();
  bool AreMembersSteady(const std::set<NodeId>& leaving);
  void Offer(const AutopilotStep& step);

  const ClusterSnapshot& cluster_;
  const AutopilotSettings& settings_;
  AutopilotSurvey survey_;
};

AutopilotSurvey Surveyor::Run() && {
  const auto any_node = [this](auto test) {
    return std::ranges::any_of(
        cluster_.nodes, [&](const auto& entry) { return test(entry.second); });
  };
  survey_.suspended = true;
  if (const absl::Status quorum = CheckVoteQuorum(cluster_); !quorum.ok()) {
    Wait("minority", DescribeMinority(cluster_, quorum));
  } else if (!cluster_.config.ring->voted()) {
    // A lone node keeps its first ring, so that it can still join a cluster.
    // Without an origin, a long history of rings would let other clusters in.
    if (cluster_.nodes.size() > 1 && cluster_.config.origin) Offer({});
  } else {
    if (settings_.on) survey_.wait = FindSuspension(cluster_);
    survey_.suspended = !settings_.on || survey_.wait;
    if (!survey_.suspended) FindChanges();
    if (any_node([](const NodeReport& node) { return node.new_disk; }) ||
        !FindHandedOff(cluster_).empty() ||
        (!survey_.suspended && IsStrandedForGood(cluster_)))
      Offer({});
    if (const absl::Status done = CheckRebalanced(cluster_, {});
        settings_.on && !done.ok())
      Wait("transfers", done.message());
    if (auto lost = FindLostReplicas(cluster_)) survey_.wait = std::move(lost);
  }
  return std::move(survey_);
}

void Surveyor::FindChanges() {
  const auto& full_weights = cluster_.config.ring->voted()->full_weights;
  AutopilotStep due;
  for (const auto& [id, node] : cluster_.nodes) {
    if (!node.in_ring) continue;
    if (node.down_for && *node.down_for >= settings_.dead_after()) {
      due.dead.push_back(id);
    } else if (cluster_.IsExcluded(id)) {
      due.drains.push_back(id);
    } else if (node.down_for) {
      Wait("down",
           absl::StrCat(
               cluster_.Names({id}), " is down; it counts as dead in ",
               InWholeSeconds(settings_.dead_after() - *node.down_for)));
    } else if (full_weights.contains(id) &&
               node.member.weight < full_weights.at(id)) {
      due.joins.push_back(id);
    }
  }
  for (const NodeId id : FindNewNodes()) due.joins.push_back(id);
  if (!cluster_.config.staged.empty() &&
      !(due.joins.empty() && due.drains.empty())) {
    Wait("staged",
         "changes are staged; run `dovetail cluster commit` or `dovetail "
         "cluster abort`");
    due = {due.dead, {}, {}};
  }
  for (const AutopilotStep& step : {due, AutopilotStep{due.dead, due.joins, {}},
                                    AutopilotStep{due.dead, {}, {}}}) {
    if (step != AutopilotStep()) Offer(step);
  }
}

std::vector<NodeId> Surveyor::FindNewNodes() {
  std::vector<NodeId> ready;
  bool more_soon = false;
  bool overdue = false;
  for (const auto& [id, node] : cluster_.nodes) {
    if (node.in_ring || !node.up_for || node.member.weight == 0) continue;
    if (cluster_.IsExcluded(id) &&
        !DOVETAIL_MUTANT("autopilot: excluded nodes join"))
      continue;
    const bool was_out = cluster_.config.ring->voted()->FindOut(id) != nullptr;
    const absl::Duration needed =
        was_out ? std::max(settings_.dead_after(), settings_.steady())
                : settings_.steady();
    if (cluster_.ring.replicas(node.member.region) == 0) {
      Wait(
          "region",
          absl::StrCat(cluster_.Names({id}), " is in region ",
                       crdt::Word(node.member.region),
                       ", which has no members; correct its setting, or add "
                       "the region with `dovetail cluster join` and `commit`"));
    } else if (*node.up_for < needed) {
      Wait("steady", absl::StrCat(cluster_.Names({id}), " can join in ",
                                  InWholeSeconds(needed - *node.up_for)));
      more_soon |= !was_out;
    } else if (MustHandOffFirst(cluster_, id)) {
      Wait("transfers", absl::StrCat(cluster_.Names({id}),
                                     " is still handing off its old data"));
    } else {
      ready.push_back(id);
      overdue |= *node.up_for >= needed + settings_.steady();
    }
  }
  // Nodes that start together join together, but one that keeps restarting does
  // not keep the others out.
  if (more_soon && !overdue) ready.clear();
  return ready;
}

bool Surveyor::AreMembersSteady(const std::set<NodeId>& leaving) {
  std::vector<NodeId> unsteady;
  for (const auto& [id, node] : cluster_.nodes) {
    if (!node.in_ring || leaving.contains(id)) continue;
    if (!node.up_for || *node.up_for < settings_.steady())
      unsteady.push_back(id);
  }
  if (unsteady.empty() || DOVETAIL_MUTANT("autopilot: restarts are ignored"))
    return true;
  Wait("steady",
       absl::StrCat("joins and drains need every member to be up for ",
                    InWholeSeconds(settings_.steady()),
                    "; not yet: ", cluster_.Names(unsteady)));
  return false;
}

void Surveyor::Offer(const AutopilotStep& step) {
  if (std::ranges::count(survey_.steps, step) > 0) return;
  std::set<NodeId> leaving(step.dead.begin(), step.dead.end());
  leaving.insert(step.drains.begin(), step.drains.end());
  if (!(step.joins.empty() && step.drains.empty()) &&
      !AreMembersSteady(leaving))
    return;
  const absl::Status done = CheckRebalanced(cluster_, leaving);
  done.ok() ? survey_.steps.push_back(step) : Wait("transfers", done.message());
}

}  // namespace

std::string AutopilotStep::Describe(const ClusterSnapshot& cluster) const {
  if (!cluster.config.ring->voted()) return "voting on the first ring";
  std::vector<NodeId> wiped;
  for (const auto& [id, node] : cluster.nodes) {
    if (node.new_disk) wiped.push_back(id);
  }
  std::vector<std::string> parts;
  const auto add = [&](const char* action, const std::vector<NodeId>& nodes) {
    if (!nodes.empty()) parts.push_back(action + cluster.Names(nodes));
  };
  add(dead.size() == 1 ? "taking out dead node " : "taking out dead nodes ",
      dead);
  add("adding ", joins);
  add("draining ", drains);
  add("admitting the new disk of ", wiped);
  add("recording the handoff of ", FindHandedOff(cluster));
  if (parts.empty()) return "rebuilding without a dead previous owner";
  return absl::StrJoin(parts, " and ");
}

AutopilotSurvey SurveyCluster(const ClusterSnapshot& cluster) {
  return Surveyor(cluster).Run();
}

}  // namespace dovetail::replica

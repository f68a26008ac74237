#include "net/admin/cluster_view.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/io/repeated_log.h"
#include "net/view_config.h"
#include "replica/access/rule_checks.h"
#include "replica/cluster/plan_estimate.h"
#include "replica/requests/replica_set.h"

namespace dovetail::net {
namespace {

using replica::NodeId;

Condition ConditionOf(replica::MemberState state) {
  switch (state) {
    case replica::MemberState::kAlive:
      return Condition::kAlive;
    case replica::MemberState::kSuspect:
      return Condition::kSuspect;
    case replica::MemberState::kDead:
      return Condition::kDead;
    case replica::MemberState::kLeft:
      return Condition::kLeft;
  }
  return Condition::kUnknown;
}

std::string NameOf(const replica::Cluster& cluster, NodeId id) {
  const auto& members = cluster.membership().members();
  const auto found = members.find(id);
  return found != members.end() ? found->second.info.name
                                : absl::StrFormat("%016x", replica::Index(id));
}

// `member` is null for who is none.
std::string InWords(const replica::StagedChange& change,
                    const std::string& name,
                    const replica::RingMember* member) {
  switch (change.kind) {
    case replica::ChangeKind::kJoin:
      return absl::StrCat(name, " joins");
    case replica::ChangeKind::kRemove:
      return absl::StrCat(name, " is removed because its disk is lost");
    case replica::ChangeKind::kLeave:
      return absl::StrCat(name, " leaves");
    case replica::ChangeKind::kReplace:
      return absl::StrCat(change.member.name, " replaces ", name);
    case replica::ChangeKind::kReplicas:
      return absl::StrCat(name, " becomes ", change.weight);
    case replica::ChangeKind::kWeight:
      return absl::StrCat(name, " gets weight ", change.weight,
                          member == nullptr
                              ? ""
                              : absl::StrCat(" instead of ", member->weight));
  }
  return name;
}

std::vector<std::string> WarningsOf(const replica::Ring& ring,
                                    const replica::AwaitedOwners& awaited,
                                    bool may_grow) {
  std::vector<std::string> warnings;
  if (ring.replicas() == 1) {
    warnings.push_back(absl::StrCat(
        "each key has a single copy, so losing one disk loses data; ",
        may_grow ? "add nodes"
                 : "the replication factor of this cluster is 1; see `dovetail "
                   "cluster replicas`"));
  }
  if (awaited.without_copy > 0) {
    warnings.push_back(absl::StrCat(
        "no copy is left of ", awaited.without_copy,
        " partitions: their data is lost unless you restore a backup"));
  }
  if (!awaited.names.empty()) warnings.push_back(awaited.Describe());
  return warnings;
}

void WarnOfFewPartitions(const replica::Ring& ring,
                         std::vector<std::string>& warnings) {
  constexpr size_t kPartitionsPerNodeMin = 12;
  const size_t nodes = ring.spec().members.size();
  if (nodes <= ring.replicas()) return;  // each has everything
  const size_t each = size_t{ring.partitions()} * ring.replicas() / nodes;
  if (each >= kPartitionsPerNodeMin) return;
  warnings.push_back(
      absl::StrCat("nodes own about ", each,
                   " partitions each; with fewer than ", kPartitionsPerNodeMin,
                   ", load is uneven and rebuilds are slow (docs/sizing.md)"));
}

// They cannot hand off their writes, or learn that they have left.
void WarnOfUnreachableLeavers(const replica::Ring& before,
                              const replica::Ring& after,
                              absl::FunctionRef<bool(NodeId)> is_up,
                              std::vector<std::string>& warnings) {
  for (const replica::RingMember& member : before.spec().members) {
    if (after.Find(member.id) != nullptr || is_up(member.id)) continue;
    warnings.push_back(
        absl::StrCat(member.name,
                     " is unreachable, so this plan can lose writes that only "
                     "it has; make sure that it serves no clients"));
  }
}

// Whether every read meets every write. With two local levels: in one region.
bool LevelsOverlap(const replica::BucketProperties& levels,
                   const replica::Ring& ring) {
  using Kind = replica::Level::Kind;
  return std::ranges::all_of(ring.regions(), [&](const std::string& region) {
    const auto count = [&](const replica::Level& level) {
      if (level.kind == Kind::kCount) return level.count;
      if (level.kind == Kind::kLocalOne) return 1u;
      if (level.kind == Kind::kAll) return ring.replicas();
      return (IsLocal(level) ? ring.replicas(region) : ring.replicas()) / 2 + 1;
    };
    const bool local = IsLocal(levels.read) && IsLocal(levels.write);
    return count(levels.read) + count(levels.write) >
           (local ? ring.replicas(region) : ring.replicas());
  });
}

// A member keeps its place in the ring whatever its settings say later.
void WarnOfMovedMembers(const replica::Cluster& cluster,
                        std::vector<std::string>& warnings) {
  for (const auto& [id, known] : cluster.membership().members()) {
    const replica::RingMember* const placed = cluster.ring().Find(id);
    if (placed == nullptr) continue;
    const auto compare = [&](const char* label, const std::string& is,
                             const std::string& was) {
      if (is.empty() || is == was) return;
      warnings.push_back(
          absl::StrCat(placed->name, " runs in ", label, " ", crdt::Word(is),
                       ", but the ring places it in ", label, " ",
                       crdt::Word(was), ", so replicas may share a ", label,
                       "; move it back, or let it leave and join again"));
    };
    compare("zone", known.info.zone, placed->zone);
    compare("region", known.info.region, placed->region);
  }
}

// Of buckets whose levels stop overlapping.
void WarnOfQuorums(const replica::Cluster& cluster, const replica::Ring& after,
                   std::vector<std::string>& warnings) {
  for (const auto& [bucket, info] : cluster.config().buckets.All()) {
    const replica::BucketProperties levels = PropertiesOf(info.settings);
    if (!LevelsOverlap(levels, cluster.ring()) || LevelsOverlap(levels, after))
      continue;
    warnings.push_back(absl::StrCat(
        "in bucket ", crdt::Word(bucket), ", R + W no longer exceeds ",
        after.replicas(), ", so reads can miss acknowledged writes"));
  }
}

std::vector<std::string> WarningsOf(const replica::Cluster& cluster) {
  const auto& origin = cluster.config().origin;
  return WarningsOf(cluster.ring(), cluster.Awaited(),
                    cluster.ring().spec().replicas > 1 ||
                        (origin && origin->replicas_goal > 1 &&
                         !cluster.config().ring->voted()));
}

PlanView PlanOf(const replica::Cluster& cluster) {
  PlanView view;
  view.warnings = WarningsOf(cluster);
  view.epoch = cluster.config().epoch();
  view.transfers_paused = cluster.config().transfers.paused;
  std::map<std::string, std::string> changes;
  for (const auto& [subject, change] : cluster.config().staged.Effective()) {
    const replica::RingMember* member = cluster.ring().Find(subject);
    if (member == nullptr)
      member = FormerMember(*cluster.config().ring, subject);
    const auto& voted = cluster.config().ring->voted();
    if (member == nullptr && voted) member = voted->FindOut(subject);
    std::string name = member != nullptr ? member->name : change.member.name;
    if (change.kind == replica::ChangeKind::kReplicas) {
      const std::string& region = change.member.region;
      name = absl::StrCat("the replication factor",
                          region.empty() ? "" : " of region ", region);
    }
    changes[name] = InWords(change, name, member);
  }
  for (auto& [name, words] : changes) {
    view.staged.push_back(name);
    view.changes.push_back(std::move(words));
  }
  return view;
}

// Adds what `plan` would do or has done.
void Show(const replica::Plan& plan, PlanView& view) {
  view.planned = true;
  view.partitions_moved = plan.moves.size();
  for (const replica::NodeChange& change : plan.nodes) {
    view.nodes.push_back({change, 0, 0});
  }
  const auto partitions = [](const auto& shortfalls) {
    std::set<replica::PartitionId> distinct;
    for (const auto& one : shortfalls) distinct.insert(one.partition);
    return distinct.size();
  };
  view.below_n = partitions(plan.below_n);
  const bool has_zones = std::ranges::any_of(
      plan.target.members, [](const auto& it) { return !it.zone.empty(); });
  view.zones_shared = has_zones ? partitions(plan.zones_shared) : 0;
}

// Adds what `plan`, which is not committed yet, will cost.
void ShowCost(const replica::Plan& plan, const replica::Cluster& cluster,
              PlanView& view) {
  const NodeId self = cluster.membership().self().info.id;
  const replica::PlanEstimate estimate =
      replica::Estimate(plan, cluster.ring(), cluster.loads(), [&](NodeId id) {
        const bool gone = std::find(plan.gone.begin(), plan.gone.end(), id) !=
                          plan.gone.end();
        return !gone && (id == self || cluster.IsReachable(id));
      });
  for (PlanNode& node : view.nodes) {
    const auto moved = estimate.bytes.find(node.change.id);
    if (moved == estimate.bytes.end()) continue;
    node.bytes_in = moved->second.in;
    node.bytes_out = moved->second.out;
  }
  const auto after = replica::Ring::Compute(plan.target);
  DOVETAIL_CHECK(after.ok());  // the plan was made from it
  const auto is_up = [&](NodeId id) {
    return id == self || cluster.IsReachable(id);
  };
  view.warnings = WarningsOf(
      *after, FindAwaitedOwners(cluster.ring(), *after, plan.gone, is_up),
      plan.target.replicas > 1);
  WarnOfFewPartitions(*after, view.warnings);
  WarnOfUnreachableLeavers(cluster.ring(), *after, is_up, view.warnings);
  WarnOfQuorums(cluster, *after, view.warnings);
  view.bytes_unknown = estimate.unknown;
  view.below_n_meanwhile = estimate.below_n_meanwhile;
  view.meanwhile = estimate.time;
}

}  // namespace

bool IsForgotten(const replica::Cluster& cluster,
                 const replica::Member& member) {
  const NodeId id = member.info.id;
  const auto is_staged = [&](const auto& entry) {
    return entry.second.member.id == id;
  };
  return (member.state == replica::MemberState::kDead ||
          member.state == replica::MemberState::kLeft) &&
         cluster.ring().Find(id) == nullptr &&
         (cluster.settled() ||
          FormerMember(*cluster.config().ring, id) == nullptr) &&
         std::ranges::none_of(cluster.config().staged.entries(), is_staged);
}

std::vector<ClusterMember> MembersOf(const replica::Cluster& cluster,
                                     absl::Duration now) {
  std::map<NodeId, ClusterMember> members;
  const replica::Ring& ring = cluster.ring();
  for (const replica::RingMember& owner : ring.spec().members) {
    ClusterMember& member = members[owner.id];
    member.name = owner.name;
    member.zone = owner.zone;
    member.region = owner.region;
    member.weight = owner.weight;
    member.in_ring = true;
  }
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const replica::PartitionId partition{static_cast<uint16_t>(p)};
    for (NodeId owner : ring.Owners(partition)) ++members[owner].partitions;
  }
  for (const auto& [id, known] : cluster.membership().members()) {
    if (IsForgotten(cluster, known)) continue;
    ClusterMember& member = members[id];
    member.name = known.info.name;
    if (!member.in_ring) {
      member.zone = known.info.zone;
      member.region = known.info.region;
    }
    member.client_address = known.info.client_address;
    member.peer_address = known.info.peer_address;
    member.condition = ConditionOf(known.state);
    member.since = absl::Trunc(now - known.since, absl::Milliseconds(1));
  }
  for (const auto& [subject, change] : cluster.config().staged.Effective()) {
    const auto member = members.find(subject);
    if (member != members.end()) member->second.staged = true;
  }
  std::vector<ClusterMember> out;
  const NodeId self = cluster.membership().self().info.id;
  for (auto& [id, member] : members) {
    member.id = id;
    member.reachable = id == self || cluster.IsReachable(id);
    member.epoch = cluster.EpochOf(id);
    if (const auto* known = cluster.loads().Of(id)) {
      member.load = known->load;
      member.load_age = absl::Trunc(now - known->at, absl::Milliseconds(1));
    }
    for (const NodeId finder : cluster.loads().SlowFor(id, now)) {
      member.slow_for.push_back(NameOf(cluster, finder));
    }
    out.push_back(std::move(member));
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) {
    return std::tie(a.name, a.id) < std::tie(b.name, b.id);
  });
  return out;
}

void AddIdentities(const Trust& trust, const PeerLinks& links,
                   ClusterView& view) {
  for (ClusterMember& member : view.members) {
    member.identity_ends = member.id == view.node
                               ? trust.context()->ends()
                               : links.identity_ends(member.id);
  }
}

ClusterView ForRouting(ClusterView view) {
  for (ClusterMember& member : view.members) {
    member.load.reset();
    member.slow_for.clear();
    member.peer_address.clear();
  }
  return view;
}

ClusterView ViewOf(const replica::Cluster& cluster, absl::Duration now) {
  ClusterView view;
  view.node = cluster.membership().self().info.id;
  view.node_name = cluster.membership().self().info.name;
  // Clients go by the ring, also those that know no properties of buckets.
  view.config = replica::EncodeClusterConfig(ForClients(cluster.config()));
  view.redis = cluster.config().redis;
  view.origin = cluster.config().origin;
  view.provisional = cluster.provisional();
  view.members = MembersOf(cluster, now);
  view.transfers_paused = cluster.config().transfers.paused;
  if (cluster.superseded().has_value()) {
    view.superseded_epoch = cluster.superseded()->epoch();
    const NodeId by = cluster.superseded()->committed_by();
    for (const ClusterMember& member : view.members) {
      if (member.id == by) view.superseded_by = member.name;
    }
  }
  return view;
}

absl::StatusOr<PlanView> Administer(replica::Cluster& cluster,
                                    const ClusterAdmin& admin, uint64_t wall_ms,
                                    absl::Duration now) {
  if (const auto* stage = std::get_if<StageJoins>(&admin)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.StageJoins(stage->names, now).status());
  } else if (std::holds_alternative<AbortStaged>(admin)) {
    cluster.Abort(now);
  } else if (std::holds_alternative<FinishUpgrade>(admin)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.CheckUpgraded());
    // If every member has lost its file CLUSTER, there is nobody to learn from.
    // Only the operator can know that no other node has one.
    replica::ClusterConfig config = cluster.config();
    if (!std::exchange(config.complete, true))
      cluster.MergeConfig(config, std::nullopt, now);
    return PlanOf(cluster);
  } else if (const auto* restore = std::get_if<RestoreSettings>(&admin)) {
    DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig backup,
                              replica::DecodeClusterConfig(restore->config));
    DOVETAIL_RETURN_IF_ERROR(cluster.Restore(backup, now));
    return PlanOf(cluster);
  } else if (const auto* mark = std::get_if<MarkRestore>(&admin)) {
    DOVETAIL_RETURN_IF_ERROR(
        cluster.MarkRestore(mark->cluster, mark->unfinished, wall_ms, now));
    return PlanOf(cluster);
  } else if (const auto* pause = std::get_if<PauseTransfers>(&admin)) {
    cluster.PauseTransfers(pause->paused, wall_ms, now);
  } else if (const auto* change = std::get_if<replica::NamedChange>(&admin)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.StageNamed(*change, now));
  } else if (std::holds_alternative<EnableVotes>(admin)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.voting().CheckVoted(now));
    return PlanOf(cluster);
  } else if (const auto* set = std::get_if<replica::SetAutopilot>(&admin)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.voting().Set(*set, now));
    return PlanOf(cluster);
  } else if (const auto* drain = std::get_if<DrainNode>(&admin)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.voting().Drain(drain->name, now));
    return PlanOf(cluster);
  } else if (const auto* commit = std::get_if<CommitPlan>(&admin)) {
    using Rule = replica::CommitRule;
    const Rule rule = commit->without_vote ? Rule::kWithoutVote
                      : commit->force      ? Rule::kForce
                                           : Rule::kSafe;
    DOVETAIL_ASSIGN_OR_RETURN(const replica::Plan plan, cluster.MakePlan(rule));
    DOVETAIL_RETURN_IF_ERROR(cluster.Commit(commit->base_epoch, now, rule));
    PlanView view = PlanOf(cluster);
    Show(plan, view);
    return view;
  }
  PlanView view = PlanOf(cluster);
  if (view.staged.empty()) return view;
  DOVETAIL_ASSIGN_OR_RETURN(const replica::Plan plan, cluster.MakePlan());
  Show(plan, view);
  ShowCost(plan, cluster, view);
  return view;
}

void RefreshPlan(const replica::Cluster& cluster, PlanView& view) {
  PlanView now = PlanOf(cluster);
  view.epoch = now.epoch;
  view.staged = std::move(now.staged);
  view.changes = std::move(now.changes);
  view.warnings = std::move(now.warnings);
}

void AddDetails(const replica::Cluster& cluster, ClusterView& view) {
  view.warnings = WarningsOf(cluster);
  WarnOfMovedMembers(cluster, view.warnings);
  SetFeatureNames(cluster.config(), view);
  view.restoring = cluster.config().restores.Unfinished();
  view.rule_faults = replica::FaultsOfRules(cluster.config().rights.Rules());
  view.upgrade_blocked_by = std::string(cluster.CheckUpgraded().message());
  if (!cluster.config().complete && view.upgrade_blocked_by.empty()) {
    view.warnings.push_back(
        "this node has a database but has lost the cluster's configuration, so "
        "it refuses documents. If no other node has it, run `dovetail cluster "
        "upgrade finish`, and set schemas, indexes and permissions again");
  }
  SetVotingConfig(cluster.config(), view);
  view.autopilot = cluster.voting().status();
  const std::set<NodeId> excluded = cluster.voting().Excluded();
  for (ClusterMember& member : view.members)
    member.excluded = excluded.contains(member.id);
}

}  // namespace dovetail::net

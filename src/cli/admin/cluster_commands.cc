#include "src/cli/admin/cluster_commands.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/tls/identity.h"
#include "net/view_config.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/placement_of.h"
#include "replica/cluster/ring.h"
#include "replica/hash.h"
#include "src/cli/admin/autopilot_commands.h"
#include "src/cli/admin/regions.h"
#include "src/cli/forms.h"
#include "src/console/members.h"

namespace dovetail::cli {
namespace {

using net::ClusterMember;
using replica::NodeId;

// A report that is younger is as good as new: they come once a second.
constexpr absl::Duration kFresh = absl::Seconds(5);

// The ring of what a node answered.
struct Seen {
  ClusterView view;
  replica::ClusterConfig config;
  replica::Ring ring;
};

absl::StatusOr<Seen> See(Client& client) {
  DOVETAIL_ASSIGN_OR_RETURN(ClusterView view, client.Cluster());
  DOVETAIL_ASSIGN_OR_RETURN(replica::ClusterConfig config,
                            replica::DecodeClusterConfig(view.config));
  if (!config.ring.has_value()) {
    return absl::FailedPreconditionError("the node has no ring");
  }
  DOVETAIL_ASSIGN_OR_RETURN(replica::Ring ring,
                            replica::Ring::Compute(config.ring->ring()));
  return Seen{std::move(view), std::move(config), std::move(ring)};
}

using Gaps = std::vector<replica::RegionalGap>;

absl::StatusOr<Gaps> OpenGaps(Client& client) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client.Cluster());
  if (view.regional_gaps.empty()) return Gaps();
  DOVETAIL_ASSIGN_OR_RETURN(const auto config, net::ConfigIn(view));
  return config.ring && config.ring->voted() ? config.ring->voted()->gaps
                                             : Gaps();
}

// A node of an earlier release does not know that anything is pending.
absl::Status CheckSameRelease(const ClusterView& view) {
  if (view.features.empty() && view.pending_features.empty())
    return absl::OkStatus();  // the caller may not see them
  for (const replica::FeatureRow& row : replica::kFeatureTable) {
    if (std::ranges::contains(view.features, row.name) ||
        std::ranges::contains(view.pending_features, row.name))
      continue;
    return absl::FailedPreconditionError(
        replica::UnsupportedBy(crdt::Word(view.node_name), {row.feature}));
  }
  return absl::OkStatus();
}

void WarnOfOpenGaps(const Gaps& gaps, std::ostream& out) {
  for (const replica::RegionalGap& gap : gaps) {
    out << "dovetail: warning: " << crdt::Word(gap.name)
        << " has a regional gap; removing that node, or `commit --force` "
           "unless "
           "it is out, gives up any writes that it has not handed off\n";
  }
}

void ReportClosedGaps(Client& client, const Gaps& before, std::ostream& out) {
  const absl::StatusOr<Gaps> open = OpenGaps(client);
  for (const replica::RegionalGap& gap : before) {
    if (open.ok() &&
        std::ranges::count(*open, gap.node, &replica::RegionalGap::node) > 0)
      continue;
    out << "dovetail: the regional gap of " << crdt::Word(gap.name)
        << (open.ok() ? " is" : " may be")
        << " closed; any writes that it had not handed off are given up\n";
  }
}

std::string NameIn(const replica::Ring& ring, NodeId id) {
  const replica::RingMember* member = ring.Find(id);
  return member == nullptr ? IdText(id) : member->name;
}

std::string AddressIn(const ClusterView& view, NodeId id) {
  for (const ClusterMember& member : view.members) {
    if (member.id == id) return member.client_address;
  }
  return "";
}

// "alive", "dead for 12s", "alive, no link"
std::string ConditionText(const ClusterMember& member) {
  std::string text(net::ToString(member.condition));
  if (member.condition != net::Condition::kAlive &&
      member.condition != net::Condition::kUnknown) {
    absl::StrAppend(
        &text, " for ",
        absl::FormatDuration(absl::Trunc(member.since, absl::Seconds(1))));
  }
  if (member.condition == net::Condition::kAlive && !member.reachable) {
    absl::StrAppend(&text, ", no link");
  }
  return text;
}

std::string PlaceText(const ClusterMember& member) {
  if (member.zone.empty() && member.region.empty()) return "";
  if (member.region.empty()) return absl::StrCat(" in zone ", member.zone);
  if (member.zone.empty()) return absl::StrCat(" in region ", member.region);
  return absl::StrCat(" in zone ", member.zone, " of region ", member.region);
}

// Whether anybody has said that there is anything.
bool HasData(const ClusterView& view) {
  return std::any_of(view.members.begin(), view.members.end(),
                     [](const ClusterMember& member) {
                       return member.load.has_value() &&
                              member.load->entries > 0;
                     });
}

// What it said last that it carries, or that nothing is known.
std::string LoadText(const ClusterMember& member, const ClusterView& view) {
  if (!member.load.has_value()) return "load unknown";
  const replica::NodeLoad& load = *member.load;
  std::string text =
      absl::StrCat(BytesText(load.data_bytes), ", ", load.entries, " entries");
  if (load.filling > 0) {
    // With an empty disk it asks the others first, in a new cluster as well:
    // there nothing is on its way.
    absl::StrAppend(
        &text,
        HasData(view) ? ", filling " : ", asking other nodes for data of ",
        load.filling, " partitions");
  }
  if (load.hints > 0) {
    absl::StrAppend(&text, ", holds ", load.hints, " deltas (",
                    BytesText(load.hint_bytes), ") for others");
  }
  if (!member.slow_for.empty()) {
    absl::StrAppend(&text, ", slow for ", absl::StrJoin(member.slow_for, " "));
  }
  if (member.load_age >= kFresh) {
    absl::StrAppend(
        &text, ", as of ",
        absl::FormatDuration(absl::Trunc(member.load_age, absl::Seconds(1))),
        " ago");
  }
  return text;
}

// ", identity ends on 2027-01-07"
std::string IdentityText(const ClusterMember& member) {
  if (member.identity_ends - absl::Now() >
      net::WarnBeforeEnd(console::CertificateLifetime(member)))
    return "";
  return absl::FormatTime(", identity ends on %Y-%m-%d", member.identity_ends,
                          absl::UTCTimeZone());
}

Json LoadJson(const ClusterMember& member) {
  if (!member.load.has_value()) return nullptr;
  const replica::NodeLoad& load = *member.load;
  return {{"age_ms", absl::ToInt64Milliseconds(member.load_age)},
          {"epoch", load.epoch},
          {"data_bytes", load.data_bytes},
          {"entries", load.entries},
          {"hints", load.hints},
          {"hint_bytes", load.hint_bytes},
          {"partitions_held", load.held},
          {"partitions_filling", load.filling}};
}

Json MemberJson(const ClusterMember& member) {
  Json json = {{"id", IdText(member.id)},
               {"name", member.name},
               {"zone", member.zone},
               {"region", member.region},
               {"weight", member.weight},
               {"address", member.client_address},
               {"peer_address", member.peer_address},
               {"state", std::string(net::ToString(member.condition))},
               {"since_ms", absl::ToInt64Milliseconds(member.since)},
               {"reachable", member.reachable},
               {"epoch", member.epoch},
               {"member", member.in_ring},
               {"partitions", member.partitions},
               {"staged", member.staged},
               {"load", LoadJson(member)},
               {"slow_for", member.slow_for}};
  if (member.identity_ends != absl::InfiniteFuture()) {
    json["identity_ends"] = absl::FormatTime(
        absl::RFC3339_sec, member.identity_ends, absl::UTCTimeZone());
  }
  return json;
}

Json StatusJson(const Seen& seen) {
  Json members = Json::array();
  for (const ClusterMember& member : seen.view.members) {
    members.push_back(MemberJson(member));
  }
  Json json = {{"cluster", seen.view.cluster},
               {"node", seen.view.node_name},
               {"epoch", seen.ring.epoch()},
               {"partitions", seen.ring.partitions()},
               {"replicas", seen.ring.replicas()},
               {"owners_by_region", OwnersByRegion(seen.ring.spec())},
               {"members", members},
               {"hints", seen.view.hints},
               {"hint_bytes", seen.view.hint_bytes},
               {"data_bytes", seen.view.data_bytes},
               {"transfers_paused", seen.view.transfers_paused},
               {"restoring", seen.view.restoring},
               {"redis", seen.view.redis},
               {"warnings", seen.view.warnings},
               {"features", seen.view.features},
               {"pending_features", seen.view.pending_features},
               {"upgrade_blocked_by", seen.view.upgrade_blocked_by},
               {"plain_clients", seen.view.plain_clients}};
  json["autopilot"] = {{"state", seen.view.autopilot.state},
                       {"waiting", seen.view.autopilot.waiting}};
  if (seen.view.origin)
    json["origin"] = replica::OriginName(seen.view.origin->ids);
  if (seen.view.superseded_epoch != 0) {
    json["superseded"] = {{"epoch", seen.view.superseded_epoch},
                          {"committed_at", seen.view.superseded_by}};
  }
  return json;
}

// ", about 1.2 MiB come, 3.4 MiB go"
std::string MovedText(const net::PlanNode& node) {
  std::vector<std::string> parts;
  if (node.bytes_in > 0) {
    parts.push_back(absl::StrCat(BytesText(node.bytes_in), " in"));
  }
  if (node.bytes_out > 0) {
    parts.push_back(absl::StrCat(BytesText(node.bytes_out), " out"));
  }
  return parts.empty() ? ""
                       : absl::StrCat(", about ", absl::StrJoin(parts, ", "));
}

// What RegionsText() says of the ring that `plan` makes. Empty also if the node
// does not say who is where: the plan stands without it.
std::string RegionsAfter(Client& client, const PlanView& plan) {
  if (!plan.planned) return "";
  const auto seen = See(client);
  if (!seen.ok()) return "";
  // A staged replication factor is not in the ring yet.
  const auto config = net::ConfigIn(seen->view);
  if (!config.ok() ||
      std::ranges::any_of(config->staged.entries(), [](const auto& entry) {
        return entry.second.kind == replica::ChangeKind::kReplicas;
      }))
    return "";
  replica::RingSpec after = seen->ring.spec();
  after.members.clear();
  for (const net::PlanNode& node : plan.nodes) {
    if (node.change.after == 0) continue;
    for (const ClusterMember& member : seen->view.members) {
      if (member.id != node.change.id) continue;
      replica::RingMember& owner = after.members.emplace_back();
      owner.id = member.id;
      owner.region = member.region;
    }
  }
  return RegionsText(after);
}

void PrintWarnings(const std::vector<std::string>& warnings,
                   std::ostream& out) {
  for (const std::string& one : warnings) out << "warning: " << one << "\n";
}

void PrintPlan(const PlanView& plan, bool committed, const std::string& regions,
               std::ostream& out) {
  if (!plan.planned) {
    out << "nothing is staged; the ring is at epoch " << plan.epoch << "\n";
    return PrintWarnings(plan.warnings, out);
  }
  out << (committed ? "committed: the ring is at epoch "
                    : "staged on the ring of epoch ")
      << plan.epoch;
  if (!plan.staged.empty()) {
    out << ": " << absl::StrJoin(plan.changes, ", ");
  }
  out << "\n"
      << (committed ? "owners changed for " : "owners would change for ")
      << plan.partitions_moved << " partitions\n";
  for (const net::PlanNode& node : plan.nodes) {
    const replica::NodeChange& change = node.change;
    out << absl::StrFormat("  %-12s %4d -> %4d partitions (+%d -%d)%s\n",
                           change.name, change.before, change.after,
                           change.gained, change.lost, MovedText(node));
  }
  if (plan.bytes_unknown > 0) {
    out << "  size unknown for " << plan.bytes_unknown
        << " partitions: no owner has reported it\n";
  }
  if (plan.meanwhile) {
    out << "  moving the data takes at least "
        << absl::FormatDuration(absl::Ceil(*plan.meanwhile, absl::Seconds(1)))
        << (plan.transfers_paused ? ", once transfers are resumed" : "")
        << "\n";
  }
  if (plan.below_n_meanwhile > 0) {
    out << "  until the data has moved, " << plan.below_n_meanwhile
        << " partitions have fewer than N reachable owners\n";
  }
  if (plan.below_n > 0) {
    out << "  " << plan.below_n << " partitions have fewer than N owners: "
        << "there are too few members\n";
  }
  if (plan.zones_shared > 0) {
    out << "  " << plan.zones_shared
        << " partitions have owners that share a zone: there are too few "
           "zones\n";
  }
  if (!regions.empty()) out << "  " << regions << "\n";
  PrintWarnings(plan.warnings, out);
  if (!committed) out << "`dovetail cluster commit` applies these changes\n";
}

std::string PlanJson(const PlanView& plan, bool committed) {
  Json json = {
      {"epoch", plan.epoch},       {"committed", committed},
      {"staged", plan.staged},     {"changes", plan.changes},
      {"warnings", plan.warnings}, {"transfers_paused", plan.transfers_paused}};
  if (plan.planned) {
    Json nodes = Json::array();
    for (const net::PlanNode& node : plan.nodes) {
      nodes.push_back({{"id", IdText(node.change.id)},
                       {"name", node.change.name},
                       {"before", node.change.before},
                       {"after", node.change.after},
                       {"gained", node.change.gained},
                       {"lost", node.change.lost},
                       {"bytes_in", node.bytes_in},
                       {"bytes_out", node.bytes_out}});
    }
    json["partitions_moved"] = plan.partitions_moved;
    json["nodes"] = nodes;
    json["below_n"] = plan.below_n;
    json["zones_shared"] = plan.zones_shared;
    json["bytes_unknown"] = plan.bytes_unknown;
    json["below_n_meanwhile"] = plan.below_n_meanwhile;
    if (plan.meanwhile) json["seconds"] = absl::ToInt64Seconds(*plan.meanwhile);
  }
  return Dump(json);
}

}  // namespace

Exit RunClusterStatus(Client& client, const Output& output) {
  const auto seen = See(client);
  if (!seen.ok()) return Fail(output, OperationKind::kRead, seen.status());
  if (output.json) {
    output.out << Dump(StatusJson(*seen)) << "\n";
    return Exit::kOk;
  }
  const ClusterView& view = seen->view;
  output.out << "cluster " << view.cluster << " as " << view.node_name
             << " sees it: ring of epoch " << seen->ring.epoch() << " with "
             << seen->ring.spec().members.size() << " members, "
             << seen->ring.partitions() << " partitions, "
             << seen->ring.replicas() << " owners each\n";
  const std::string regions = RegionsText(seen->ring.spec());
  if (!regions.empty()) output.out << regions << "\n";
  bool staged = false;
  for (const ClusterMember& member : view.members) {
    staged |= member.staged;
    output.out << absl::StrFormat(
        "  %-12s %-16s %-22s %s%s%s; %s\n", member.name, ConditionText(member),
        member.client_address.empty() ? "-" : member.client_address,
        member.in_ring ? absl::StrCat("owns ", member.partitions)
                       : "not a member: owns nothing",
        PlaceText(member),
        member.epoch != 0 && member.epoch != seen->ring.epoch()
            ? absl::StrCat(", still at epoch ", member.epoch)
            : "",
        absl::StrCat(LoadText(member, view), IdentityText(member)));
  }
  if (!view.plain_clients.empty()) {
    output.out << "unencrypted clients of " << view.node_name << ": "
               << absl::StrJoin(view.plain_clients, ", ") << "\n";
  }
  if (view.transfers_paused) {
    output.out << "transfers by ranges are paused; `dovetail cluster resume` "
                  "continues them\n";
  }
  if (!view.pending_features.empty()) {
    output.out << "features not enabled yet: "
               << absl::StrJoin(view.pending_features, ", ")
               << (view.upgrade_blocked_by.empty() ? "" : "; ")
               << view.upgrade_blocked_by << "\n";
  }
  if (const absl::Status same = CheckSameRelease(view); !same.ok())
    output.out << "features not enabled yet: " << same.message() << "\n";
  if (!view.voting_config.empty())
    output.out << "autopilot: " << AutopilotSummary(view.autopilot) << "\n";
  PrintWarnings(view.warnings, output.out);
  if (staged) {
    output.out << "changes are staged: see `dovetail cluster plan`\n";
  }
  if (view.superseded_epoch != 0) {
    output.out << "void: the ring of epoch " << view.superseded_epoch
               << " (another was committed at the same time)"
               << (view.superseded_by.empty()
                       ? ""
                       : absl::StrCat(", committed at ", view.superseded_by))
               << "\n";
  }
  return Exit::kOk;
}

Exit RunClusterMembers(Client& client, const Output& output) {
  const auto view = client.Cluster();
  if (!view.ok()) return Fail(output, OperationKind::kRead, view.status());
  Json json = Json::array();
  for (const ClusterMember& member : view->members) {
    if (output.json) {
      json.push_back(MemberJson(member));
      continue;
    }
    output.out << absl::StrFormat(
        "%-12s %s clients %-22s peers %-22s%s%s\n", member.name,
        IdText(member.id),
        member.client_address.empty() ? "-" : member.client_address,
        member.peer_address.empty() ? "-" : member.peer_address,
        PlaceText(member),
        member.in_ring ? absl::StrCat(" weight ", member.weight)
                       : " (not a member)");
  }
  if (output.json) output.out << Dump(json) << "\n";
  return Exit::kOk;
}

Exit RunClusterRing(Client& client, const Output& output) {
  const auto seen = See(client);
  if (!seen.ok()) return Fail(output, OperationKind::kRead, seen.status());
  Json partitions = Json::array();
  for (uint32_t p = 0; p < seen->ring.partitions(); ++p) {
    std::vector<std::string> owners;
    for (NodeId id :
         seen->ring.Owners(replica::PartitionId{static_cast<uint16_t>(p)})) {
      owners.push_back(NameIn(seen->ring, id));
    }
    if (output.json) {
      partitions.push_back(owners);
    } else {
      output.out << absl::StrFormat("%5d  %s\n", p, absl::StrJoin(owners, " "));
    }
  }
  if (output.json) {
    output.out << Dump({{"epoch", seen->ring.epoch()},
                        {"partitions", partitions}})
               << "\n";
  }
  return Exit::kOk;
}

Exit RunClusterWhere(Client& client, const std::string& bucket,
                     const std::string& key, const Output& output) {
  const auto seen = See(client);
  if (!seen.ok()) return Fail(output, OperationKind::kRead, seen.status());
  const replica::PartitionId partition = replica::PartitionOf(
      bucket, key, seen->ring.partitions(), seen->view.redis);
  const replica::Placement placement = replica::PlacementOf(
      seen->ring,
      {.ring = {seen->ring.epoch(), {}}, .parent = {}, .grandparent = {}});
  const auto list = [&](absl::Span<const NodeId> ids) {
    Json json = Json::array();
    for (NodeId id : ids) {
      const std::string address = AddressIn(seen->view, id);
      if (output.json) {
        json.push_back({{"name", placement.NameOf(id)}, {"address", address}});
      } else {
        output.out << "  " << placement.NameOf(id) << " "
                   << (address.empty() ? "-" : address) << "\n";
      }
    }
    return json;
  };
  if (output.json) {
    output.out << Dump({{"partition", replica::Index(partition)},
                        {"epoch", seen->ring.epoch()},
                        {"owners", list(placement.Owners(partition))},
                        {"stand_ins", list(placement.StandIns(partition))}})
               << "\n";
    return Exit::kOk;
  }
  output.out << "partition " << replica::Index(partition) << ", owned by\n";
  list(placement.Owners(partition));
  if (!placement.StandIns(partition).empty()) {
    output.out << "stand-ins, in this order\n";
    list(placement.StandIns(partition));
  }
  return Exit::kOk;
}

Exit RunClusterAdmin(Client& client, const ClusterAdmin& admin,
                     const Output& output) {
  const bool committed = std::holds_alternative<net::CommitPlan>(admin);
  const bool previews = std::holds_alternative<net::ShowPlan>(admin);
  const auto gaps = committed || previews ? OpenGaps(client) : Gaps();
  if (std::holds_alternative<net::FinishUpgrade>(admin)) {
    const auto view = client.Cluster();
    const absl::Status same =
        view.ok() ? CheckSameRelease(*view) : view.status();
    if (!same.ok()) return Fail(output, OperationKind::kRead, same);
  }
  const auto plan = client.Administer(admin);
  if (!plan.ok()) return Fail(output, OperationKind::kMutation, plan.status());
  if (!previews) output.NoteEffect();
  if (gaps.ok() && !gaps->empty()) {
    previews ? WarnOfOpenGaps(*gaps, output.error)
             : ReportClosedGaps(client, *gaps, output.error);
  }
  if (output.json) {
    output.out << PlanJson(*plan, committed) << "\n";
  } else if (std::holds_alternative<net::PauseTransfers>(admin)) {
    output.out << (plan->transfers_paused
                       ? "transfers by ranges are paused, on each node as soon "
                         "as it hears of this\n"
                       : "transfers by ranges continue\n");
  } else if (std::holds_alternative<net::MarkRestore>(admin)) {
    output.out << "the restore is abandoned; what it has brought stays\n";
  } else if (std::holds_alternative<net::EnableRedis>(admin)) {
    output.out << "the cluster is open for Redis; nodes take its clients at "
                  "their redis_listen\n";
  } else if (std::holds_alternative<net::EnableVotes>(admin)) {
    output.out
        << "votes are enabled: a commit now needs a majority of the members\n";
  } else if (std::holds_alternative<net::FinishUpgrade>(admin)) {
    output.out << "upgrade finished: all features are enabled\n";
  } else {
    PrintPlan(*plan, committed, RegionsAfter(client, *plan), output.out);
  }
  return Exit::kOk;
}

}  // namespace dovetail::cli

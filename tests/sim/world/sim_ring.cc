// The ring of a simulated cluster: how it changes, and who has heard of that.
#include "tests/sim/world/sim_ring.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/cluster/placement_of.h"
#include "replica/cluster/ring_plan.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

using replica::Cluster;
using replica::ClusterConfig;
using replica::ClusterEvent;
using replica::NodeId;
using replica::RingStamp;

namespace {

// The place in the list of nodes rotates with the partition.
replica::Placement Rotating(const PlanOptions& plan) {
  const auto nodes = static_cast<uint32_t>(plan.nodes);
  const auto partitions = static_cast<uint32_t>(plan.partitions);
  const replica::Placement all(nodes, partitions);
  if (plan.owners == 0) return all;
  std::vector<replica::Placement::Member> members;
  for (const auto& [id, member] : all.members()) members.push_back(member);
  // The last one may be kept for restores.
  const uint32_t placed = nodes - (plan.restores != 0 ? 1 : 0);
  const replica::Placement orders(placed, partitions);
  std::vector<replica::Placement::Row> rows;
  for (uint32_t p = 0; p < partitions; ++p) {
    const auto order =
        orders.Owners(replica::PartitionId{static_cast<uint16_t>(p)});
    rows.push_back({{order.begin(), order.end()},
                    std::min(placed, static_cast<uint32_t>(plan.owners))});
  }
  return replica::Placement(1, members, std::move(rows));
}

std::string Name(const char* kind, uint64_t number) {
  return absl::StrCat(kind, number);
}

}  // namespace

std::string RegionOf(const Plan& plan, uint32_t node) {
  const auto regions =
      static_cast<uint64_t>(std::max<int64_t>(plan.options.regions, 1));
  if (node < regions) return Name("region", node);
  return Name("region", Stream(plan.seed, "region", node).Below(regions));
}

std::string ZoneOf(const Plan& plan, uint32_t node) {
  const auto zones =
      static_cast<uint64_t>(std::max<int64_t>(plan.options.zones, 1));
  return Name("zone", Stream(plan.seed, "zone", node).Below(zones));
}

replica::RingMember MemberOf(const Plan& plan, uint32_t node) {
  replica::RingMember member;
  member.id = NodeId{node};
  member.name = Name("n", node);
  member.zone = ZoneOf(plan, node);
  member.region = RegionOf(plan, node);
  return member;
}

replica::CommittedRing FirstRingOf(const Plan& plan) {
  const PlanOptions& options = plan.options;
  DOVETAIL_CHECK(options.ring != 0);
  const int64_t owners = options.owners == 0 ? options.nodes : options.owners;
  const int64_t far = options.owners_far == 0 ? owners : options.owners_far;
  replica::RingSpec spec;
  spec.partitions = static_cast<uint32_t>(options.partitions);
  spec.replicas = static_cast<uint32_t>(owners);
  for (int64_t region = 1; region < options.regions; ++region) {
    spec.replicas_in_region[Name("region", static_cast<uint64_t>(region))] =
        static_cast<uint32_t>(far);
  }
  const int64_t members = std::max<int64_t>(options.nodes - options.joiners, 1);
  for (uint32_t node = 0; node < members; ++node) {
    replica::RingMember member = MemberOf(plan, node);
    member.place = Stream(plan.seed, "place", node).Next();
    spec.members.push_back(std::move(member));
  }
  auto ring = replica::FirstRing(std::move(spec), NodeId{});
  DOVETAIL_CHECK(ring.ok());
  return *std::move(ring);
}

std::shared_ptr<const replica::Placement> FirstPlacement(const Plan& plan) {
  if (plan.options.ring == 0) {
    return std::make_shared<replica::Placement>(Rotating(plan.options));
  }
  const replica::CommittedRing first = FirstRingOf(plan);
  const auto ring = replica::Ring::Compute(first.ring());
  DOVETAIL_CHECK(ring.ok());
  return std::make_shared<replica::Placement>(
      replica::PlacementOf(*ring, first.lineage()));
}

absl::Status CommitAsRelease040(Cluster& cluster, absl::Duration now,
                                replica::CommitRule rule) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::Plan plan, cluster.MakePlan());
  const replica::ClusterSnapshot snapshot = cluster.voting().Snapshot(now);
  // It does not wait for nodes that it cannot reach.
  const auto is_filling = [](const auto& entry) {
    const replica::NodeReport& node = entry.second;
    return node.in_ring && node.member.weight > 0 && node.up_for && !node.done;
  };
  if (rule == replica::CommitRule::kSafe && !cluster.settled() &&
      std::ranges::any_of(snapshot.nodes, is_filling))
    return absl::FailedPreconditionError("data is still moving");
  const auto stays = [&cluster](const replica::RingMember& member) {
    return cluster.ring().Find(member.id) != nullptr;
  };
  if (cluster.provisional() && std::ranges::none_of(plan.target.members, stays))
    return absl::FailedPreconditionError("a founder has to stay");
  ClusterConfig next = cluster.config();
  DOVETAIL_RETURN_IF_ERROR(replica::Commit(next, plan, snapshot.self));
  cluster.MergeConfig(next, std::nullopt, now);
  return absl::OkStatus();
}

uint64_t SimCluster::RegionMates(uint32_t node) const {
  uint64_t mates = 0;
  for (uint32_t id = 0; id < size(); ++id) {
    const bool same = RegionOf(plan_, id) == RegionOf(plan_, node);
    mates |= same ? uint64_t{1} << id : 0;
  }
  return mates;
}

uint64_t SimCluster::ZoneMates(uint32_t node) const {
  uint64_t mates = 0;
  for (uint32_t id = 0; id < size(); ++id) {
    const bool same = ZoneOf(plan_, id) == ZoneOf(plan_, node);
    mates |= same ? uint64_t{1} << id : 0;
  }
  return mates & RegionMates(node);
}

const replica::Placement& SimCluster::PlacementAt(
    uint32_t id, replica::PartitionId partition) const {
  return *nodes_[id].process->lanes[LaneOf(id, partition)].placement;
}

bool SimCluster::IsBeingFilled(uint32_t id, replica::PartitionId partition) {
  const auto transfers = ShardOf(id, partition).Transfers();
  return std::any_of(transfers.begin(), transfers.end(),
                     [&](const replica::Transfer& transfer) {
                       return transfer.partition == partition;
                     });
}

const replica::RingStamp& SimCluster::RingAt(
    uint32_t id, replica::PartitionId partition) const {
  return nodes_[id].process->lanes[LaneOf(id, partition)].ring;
}

bool SimCluster::RingKnownSince(int64_t at_us) const {
  if (plan_.options.ring == 0) return true;
  // Of two things at one moment nobody knows which was first at a shard.
  if (ring_heard_us_ >= at_us) return false;
  for (const Node& node : nodes_) {
    if (!node.running()) continue;
    for (const Lane& lane : node.process->lanes) {
      if (lane.ring != newest_ring_) return false;
    }
  }
  return true;
}

bool SimCluster::Follows(const replica::RingStamp& later,
                         const replica::RingStamp& ring, bool all_knew) const {
  replica::RingStamp its = later;
  for (int rings = 0; its != ring; ++rings) {
    const auto parent = parents_.find({its.epoch, its.digest});
    if (its.epoch <= ring.epoch || parent == parents_.end() ||
        (rings > 0 && !all_knew)) {
      return false;
    }
    its = parent->second;
  }
  return true;
}

std::shared_ptr<const replica::Placement> SimCluster::PlacementFor(
    const ClusterEvent::NewRing& ring) {
  auto& placement =
      placements_[{ring.lineage.ring.epoch, ring.lineage.ring.digest,
                   ring.before != nullptr}];
  if (placement == nullptr) {
    placement = std::make_shared<replica::Placement>(replica::PlacementOf(
        *ring.ring, ring.lineage, ring.before.get(), ring.gone, ring.voted));
    const RingStamp& its = ring.lineage.ring;
    parents_.try_emplace({its.epoch, its.digest}, ring.lineage.parent);
  }
  return placement;
}

// The greatest that somebody runs by, or will after its next start.
void SimCluster::FindNewestRing() {
  std::optional<replica::CommittedRing> newest;
  const auto look = [&](const ClusterConfig& config) {
    if (!config.ring) return;
    if (!newest || replica::Precedes(*newest, *config.ring)) {
      newest = config.ring;
    }
  };
  for (const Node& node : nodes_) {
    if (node.running() && node.process->control != nullptr) {
      look(node.process->control->cluster().config());
    } else if (!node.disk.file().empty()) {
      look(NodeFiles::ReadFrom(node.disk)->config);
    }
  }
  if (!newest || newest_ring_ == newest->stamp()) return;
  newest_ring_ = newest->stamp();
  ring_changed_ |= newest_ring_.epoch > 1;
  placement_ = PlacementFor(NewRingOf(*newest));
}

std::string SimCluster::RingUnsettled() const {
  for (uint32_t id = 0; id < size(); ++id) {
    const Process& process = *nodes_[id].process;
    const bool moves =
        std::any_of(process.lanes.begin(), process.lanes.end(),
                    [](const Lane& lane) { return lane.placement->moves(); });
    if (moves || (process.control && !process.control->cluster().settled())) {
      return absl::StrCat("node ", id,
                          " has not heard that all owners are complete");
    }
  }
  return "";
}

std::string SimCluster::GossipDiffers() const {
  if (plan_.options.ring == 0) return "";
  const auto of = [&](uint32_t id) -> const Cluster& {
    return nodes_[id].process->control->cluster();
  };
  for (uint32_t id = 0; id < size(); ++id) {
    if (!nodes_[id].running()) return absl::StrCat("node ", id, " is down");
  }
  for (uint32_t id = 0; id < size(); ++id) {
    if (!(of(id).config() == of(0).config())) {
      return absl::StrCat("nodes 0 and ", id, " have different configurations");
    }
    for (uint32_t peer = 0; peer < size(); ++peer) {
      if (peer == id || of(id).IsReachable(NodeId{peer})) continue;
      const auto& members = of(id).membership().members();
      const auto held = members.find(NodeId{peer});
      if (held == members.end()) {
        return absl::StrCat("node ", id, " does not know node ", peer);
      }
      return absl::StrCat("node ", id, " holds node ", peer, " in state ",
                          static_cast<int>(held->second.state),
                          ", incarnation ", held->second.incarnation,
                          "; its own is ",
                          of(peer).membership().self().incarnation);
    }
  }
  if (!rule_gone_.empty()) return rule_gone_;
  return RightsBack(of(0).config());
}

// What a new process knows: its files, or the list of initial members, or the
// configuration of a node that it joins. Nullopt: none can be asked.
std::optional<NodeFiles> SimCluster::StartFiles(uint32_t id) const {
  if (auto stored = NodeFiles::ReadFrom(nodes_[id].disk)) return stored;
  NodeFiles files;
  if (FindMember(first_ring_->ring(), NodeId{id}) != nullptr &&
      (plan_.options.votes == 0 || nodes_[id].starts == 0)) {
    files.config.ring = first_ring_;
    files.announcements.Record(NodeId{id}, {.founder = true});
    return files;
  }
  for (uint32_t peer = 0; peer < size(); ++peer) {
    if (peer == id || !nodes_[peer].running() || network_.IsCut(id, peer) ||
        network_.IsCut(peer, id))
      continue;
    files.config = control(peer).cluster().config();
    if (control(peer).cluster().provisional()) {
      DOVETAIL_MARK("cluster: a node joins before the founders have met");
      files.announcements.Record(NodeId{id}, {.founder = true});
    }
    return files;
  }
  return std::nullopt;
}

std::shared_ptr<const replica::Ring> SimCluster::RingOf(
    const replica::RingSpec& spec) {
  auto& shared = computed_[spec.epoch];
  if (shared == nullptr || shared->spec() != spec) shared = ComputeShared(spec);
  return shared;
}

ClusterEvent::NewRing SimCluster::NewRingOf(
    const replica::CommittedRing& ring) {
  if (!ring.before()) return {RingOf(ring.ring()), ring.lineage(), nullptr, {}};
  return {RingOf(ring.ring()), ring.lineage(), RingOf(ring.before()->ring),
          ring.before()->gone, ring.voted()};
}

void SimCluster::OnRing(uint32_t id, const ClusterEvent::NewRing& event) {
  const RingStamp& stamp = event.lineage.ring;
  trace_.Add(now_us(), "ring", id, stamp.epoch, stamp.digest.high, [&] {
    std::string text =
        absl::StrCat("node ", id, " uses epoch ", stamp.epoch,
                     event.before ? "" : ", settled", "; owners:");
    for (uint32_t p = 0; p < partitions(); ++p) {
      text += " ";
      for (const NodeId owner :
           event.ring->Owners(static_cast<replica::PartitionId>(p)))
        absl::StrAppend(&text, "n", Index(owner));
    }
    return text;
  });
  const replica::CommittedRing& ring = *control(id).cluster().config().ring;
  const uint64_t unsafe = history_.unsafe_rings();
  if (!history_.OnRing(ring, event))
    observer_.OnViolation(absl::StrCat("two rings of epoch ", ring.epoch()));
  if (ring.voted() && history_.unsafe_rings() > unsafe) {
    loose_us_ = now_us();
    loose_epoch_ = std::max(loose_epoch_, ring.epoch());
  }
  FindNewestRing();
}

}  // namespace dovetail::sim

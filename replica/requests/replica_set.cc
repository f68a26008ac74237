#include "replica/requests/replica_set.h"

#include <algorithm>
#include <bit>
#include <set>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

uint32_t MajorityOf(uint32_t replicas) { return replicas / 2 + 1; }

// How many of `replicas` owners a level wants, of those that count for it.
uint32_t WantedOf(const Level& level, uint32_t fallback, uint32_t replicas) {
  switch (level.kind) {
    case Level::Kind::kDefault:
      return fallback == 0 ? MajorityOf(replicas)
                           : std::min(fallback, replicas);
    case Level::Kind::kCount:
      return level.count;
    case Level::Kind::kLocalOne:
      return 1;
    case Level::Kind::kQuorum:
    case Level::Kind::kLocalQuorum:
    case Level::Kind::kEachQuorum:
      return MajorityOf(replicas);
    case Level::Kind::kAll:
      return replicas;
  }
  DOVETAIL_CHECK(false);
}

}  // namespace

bool IsLocal(const Level& level) {
  return level.kind == Level::Kind::kLocalOne ||
         level.kind == Level::Kind::kLocalQuorum;
}

absl::StatusOr<uint32_t> ResolveCount(const Level& level, uint32_t fallback,
                                      uint32_t replicas,
                                      absl::string_view name) {
  const uint32_t wanted = WantedOf(level, fallback, replicas);
  if (wanted >= 1 && wanted <= replicas) return wanted;
  return absl::InvalidArgumentError(absl::StrCat(
      name, "=", ToString(level), ": there are ", replicas, " replicas"));
}

absl::Status CheckDiskAdmitted(const Placement& placement, NodeId node,
                               const RingStamp& ring) {
  if (ring != EpochOnly(placement.ring())) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat(placement.NameOf(node),
                   " has a new disk, which does not count for strict quorums "
                   "until the next ring; see `dovetail cluster health`"));
}

absl::StatusOr<ReplicaSet> ReplicaSet::Resolve(
    const ShardCore& core, PartitionId partition, const Level& level,
    uint32_t fallback, const RequestOptions& options, absl::string_view name) {
  ReplicaSet set(core, partition);
  set.strict_ = core.quorum.IsStrict(options);
  const absl::Span<const NodeId> owners = core.placement.Owners(partition);
  const std::string& here = core.peers.Region();
  if (level.kind == Level::Kind::kEachQuorum) {
    std::set<std::string> regions;
    for (NodeId owner : owners) regions.insert(core.placement.RegionOf(owner));
    for (const std::string& region : regions) {
      set.demands_.push_back({.everywhere = false, .region = region});
    }
  } else {
    const bool local = IsLocal(level);
    set.demands_.push_back(
        {.everywhere = !local, .region = local ? here : std::string()});
  }
  for (NodeId owner : owners) {
    const size_t demand = set.DemandOf(owner);
    if (demand != Tally::kNoDemand) ++set.demands_[demand].owners;
  }
  for (Demand& demand : set.demands_) {
    if (demand.owners == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat(name, "=", ToString(level),
                       ": no replica is in region \"", demand.region, "\""));
    }
    DOVETAIL_ASSIGN_OR_RETURN(
        demand.required, ResolveCount(level, fallback, demand.owners, name));
    if (demand.everywhere || level.kind == Level::Kind::kLocalOne ||
        !set.fenced())
      continue;
    // Writes fail too: the absent owner may be alive, and serve reads that
    // would miss them.
    const RegionalGap* const gap =
        core.placement.FindGap(partition, demand.region);
    if (gap != nullptr && !DOVETAIL_MUTANT("votes: regional gaps are ignored"))
      return GapError(*gap);
  }
  const bool by_number =
      level.kind == Level::Kind::kCount || level.kind == Level::Kind::kDefault;
  set.asked_as_ = absl::StrCat(
      name, "=", by_number ? absl::StrCat(set.required()) : ToString(level),
      set.strict_ ? " strict" : "");
  set.ListNodes();
  if (core.placement.moves()) set.DemandOfOthersBefore(level, fallback);
  set.self_counts_ = core.IsOwner(partition) || set.missing_owners_ > 0 ||
                     (options.here && set.required() == 1);
  if (set.fenced() && !core.quorum.IsDiskAdmitted()) set.self_counts_ = false;
  return set;
}

void ReplicaSet::DemandOfOthersBefore(const Level& level, uint32_t fallback) {
  const ShardCore& core = *core_;
  const Placement& placement = core.placement;
  const absl::Span<const NodeId> before = placement.Before(partition_);
  for (NodeId node : before) {
    if (node == core.identity.self || !core.peers.IsUp(node) ||
        placement.Owns(node, partition_)) {
      continue;
    }
    former_.push_back(node);
  }
  for (Demand& demand : demands_) {
    const auto in_region = [&](NodeId node) {
      return demand.everywhere || placement.RegionOf(node) == demand.region;
    };
    auto left = static_cast<uint32_t>(
        std::count_if(before.begin(), before.end(), in_region));
    // In a region that had none, whatever is known comes from others.
    demand.before_everywhere = demand.everywhere || left == 0;
    if (left == 0) left = static_cast<uint32_t>(before.size());
    if (left == 0) continue;  // nothing is left of what was
    const uint32_t all =
        demand.before_everywhere ? placement.replicas_before(partition_)
        : fenced() ? placement.replicas_before(partition_, &demand.region)
                   : left;
    demand.before = std::min(WantedOf(level, fallback, all), left);
    if (strict_) continue;
    const auto counts = [&](NodeId node) {
      return core.peers.IsUp(node) &&
             core.quorum.IsProbablyWhole(node, partition_) &&
             (demand.before_everywhere || in_region(node));
    };
    uint32_t reachable = 0;
    for (NodeId node : placement.Owners(partition_)) {
      reachable += counts(node) ? 1 : 0;
    }
    for (NodeId node : before) {
      reachable += !placement.Owns(node, partition_) && counts(node) ? 1 : 0;
    }
    demand.before = std::min(demand.before, reachable);
  }
}

std::optional<Tally> ReplicaSet::NewTallyOfBefore() const {
  Tally tally;
  bool any = false;
  for (const Demand& demand : demands_) {
    if (demand.before == 0) continue;
    tally.AddDemand(demand.before);
    any = true;
  }
  if (!any) return std::nullopt;
  return tally;
}

size_t ReplicaSet::DemandOfBefore(NodeId node) const {
  const Placement& placement = core_->placement;
  if (!placement.Concerns(node, partition_)) return Tally::kNoDemand;
  size_t at = 0;
  for (const Demand& demand : demands_) {
    if (demand.before == 0) continue;
    if (demand.before_everywhere || demand.region == placement.RegionOf(node)) {
      return at;
    }
    ++at;
  }
  return Tally::kNoDemand;
}

void ReplicaSet::ListNodes() {
  const ShardCore& core = *core_;
  const Placement& placement = core.placement;
  std::set<std::string> missing_in;
  other_owners_.reserve(placement.Owners(partition_).size());
  for (NodeId owner : placement.Owners(partition_)) {
    if (owner != core.identity.self) other_owners_.push_back(owner);
    if (core.peers.IsUp(owner)) continue;
    // Who stood in for owners of another region at a local level would be
    // counted for those of this one, which miss nobody; and what these have is
    // all that the others will lack.
    if (DemandOf(owner) == Tally::kNoDemand) continue;
    ++missing_owners_;
    missing_in.insert(placement.RegionOf(owner));
  }
  const PeerTimes& times = core.peers.times();
  // Mostly all can be reached, none is slow and there is one region: nothing to
  // sort.
  if (missing_owners_ > 0 || times.any_slow() || !placement.one_region()) {
    const auto rank = [&](NodeId node) {
      return std::tuple(!core.peers.IsUp(node), times.IsSlow(node),
                        core.peers.DistanceTo(node));
    };
    std::stable_sort(other_owners_.begin(), other_owners_.end(),
                     [&](NodeId a, NodeId b) { return rank(a) < rank(b); });
  }
  if (strict_) return;
  // A node that has just started may not have dialled the owners yet.
  if (missing_owners_ > 0 &&
      core.steady - core.opened <
          std::min(ShardCore::kConnectTime, core.options.newborn_patience))
    return;
  for (NodeId node : placement.StandIns(partition_)) {
    if (node != core.identity.self && core.peers.IsUp(node)) {
      stand_ins_.push_back(node);
    }
  }
  if (times.any_slow()) {
    std::stable_partition(stand_ins_.begin(), stand_ins_.end(),
                          [&](NodeId node) { return !times.IsSlow(node); });
  }
  if (missing_in.empty()) return;
  std::stable_partition(stand_ins_.begin(), stand_ins_.end(), [&](NodeId node) {
    return missing_in.contains(placement.RegionOf(node));
  });
}

bool ReplicaSet::OwnersSuffice(const Tally& tally) const {
  Tally owners = NewTally();
  for (const NodeId owner : core_->placement.Owners(partition_)) {
    if (core_->peers.IsUp(owner) && !tally.Failed(owner))
      owners.Ask(owner, DemandOf(owner));
  }
  return owners.verdict() != Verdict::kImpossible &&
         !DOVETAIL_MUTANT("quorum: a fallback node overtakes a healthy owner");
}

size_t ReplicaSet::DemandOf(NodeId node) const {
  const Placement& placement = core_->placement;
  if (strict_ && !placement.Owns(node, partition_) &&
      !DOVETAIL_MUTANT("strict: a stand-in counts")) {
    return Tally::kNoDemand;
  }
  if (node == core_->identity.self && !self_counts_) return Tally::kNoDemand;
  for (size_t i = 0; i < demands_.size(); ++i) {
    if (demands_[i].everywhere ||
        demands_[i].region == placement.RegionOf(node) ||
        DOVETAIL_MUTANT("level: other regions count")) {
      return i;
    }
  }
  return Tally::kNoDemand;
}

absl::Status ReplicaSet::CheckReachable(absl::string_view effect) const {
  const ShardCore& core = *core_;
  // No demand exceeds its owners.
  if (core.quorum.IsDiskAdmitted() &&
      std::ranges::all_of(
          core.placement.Owners(partition_),
          [&core](NodeId owner) { return core.peers.IsUp(owner); })) {
    return absl::OkStatus();
  }
  // At most as many as there are owners ever count.
  absl::InlinedVector<uint32_t, 4> reachable(demands_.size());
  absl::InlinedVector<NodeId, 8> nodes;
  const auto add = [&](NodeId node) {
    if (!core.peers.IsUp(node)) return;
    const size_t demand = DemandOf(node);
    if (demand == Tally::kNoDemand) return;
    ++reachable[demand];
    nodes.push_back(node);
  };
  for (NodeId owner : core.placement.Owners(partition_)) add(owner);
  if (!core.placement.Owns(core.identity.self, partition_)) {
    add(core.identity.self);
  }
  for (NodeId node : stand_ins_) add(node);
  for (size_t i = 0; i < demands_.size(); ++i) {
    const Demand& demand = demands_[i];
    if (reachable[i] >= demand.required) continue;
    std::vector<std::string> names;
    names.reserve(nodes.size());
    for (NodeId node : nodes) names.push_back(core.placement.NameOf(node));
    std::sort(names.begin(), names.end());
    return absl::UnavailableError(absl::StrCat(
        asked_as_, ": ", reachable[i], " of ", demand.owners,
        strict_ ? " owners" : " replicas", " reachable",
        demand.everywhere ? ""
                          : absl::StrCat(" in region \"", demand.region, "\""),
        names.empty() ? "" : ": ", absl::StrJoin(names, " "),
        demand.everywhere && !core.placement.one_region()
            ? " (N applies to each region; local_quorum asks only this region)"
            : "",
        effect));
  }
  return absl::OkStatus();
}

bool ReplicaSet::Ignores(const RingStamp& ring) const {
  return fenced() && ring != core_->placement.ring() &&
         !DOVETAIL_MUTANT("votes: answers by the previous ring count");
}

bool ReplicaSet::AwaitsFence(const std::vector<NodeId>& acknowledged) const {
  const Placement& placement = core_->placement;
  if (!fenced() || !placement.moves() ||
      DOVETAIL_MUTANT("votes: writes are not fenced"))
    return false;
  const auto standing_of = [&](NodeId node) -> std::optional<Standing> {
    if (node == core_->identity.self)
      return core_->quorum.ExactStandingOf(partition_);
    if (const auto said = core_->quorum.ExactReportOf(partition_, node))
      return said;
    if (std::ranges::count(acknowledged, node) > 0) return Standing::kPartial;
    return std::nullopt;
  };
  absl::InlinedVector<NodeId, 8> switched;
  absl::InlinedVector<NodeId, 8> complete;
  for (const NodeId node : placement.Before(partition_)) {
    if (standing_of(node)) switched.push_back(node);
  }
  for (const NodeId node : placement.Owners(partition_)) {
    if (standing_of(node) == Standing::kComplete) complete.push_back(node);
  }
  return std::ranges::any_of(demands_, [&](const Demand& demand) {
    const std::string* const region =
        demand.everywhere ? nullptr : &demand.region;
    return placement.CountIn(region, switched) <
               HalfOf(placement.replicas_before(partition_, region)) &&
           placement.CountIn(region, complete) < HalfOf(demand.owners);
  });
}

Tally ReplicaSet::NewTally() const {
  Tally tally;
  for (const Demand& demand : demands_) tally.AddDemand(demand.required);
  return tally;
}

absl::Duration ReplicaSet::HedgeWriteAfter(size_t bytes) const {
  absl::Duration round_trip;
  for (const NodeId owner : other_owners_) {
    const absl::Duration its = core_->peers.RoundTripTo(owner);
    if (its > round_trip && core_->peers.IsUp(owner) &&
        DemandOf(owner) != Tally::kNoDemand)
      round_trip = its;
  }
  const absl::Duration on_lan = core_->options.write_hedge_after;
  if (round_trip == absl::ZeroDuration()) return on_lan;
  // After an idle time, TCP doubles its window from this size each round trip.
  constexpr size_t kInitialWindowBytes = 12 << 10;
  const auto doublings =
      static_cast<int64_t>(std::bit_width(bytes / kInitialWindowBytes));
  return on_lan + PeerTimes::AllowanceFor(round_trip) + doublings * round_trip;
}

uint32_t ReplicaSet::required() const {
  uint32_t sum = 0;
  for (const Demand& demand : demands_) sum += demand.required;
  return sum;
}

}  // namespace dovetail::replica

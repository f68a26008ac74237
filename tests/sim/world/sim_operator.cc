// The operator of a simulated cluster, and nodes that are to join it.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/cluster/ring_plan.h"
#include "replica/partition/range_progress.h"
#include "replica/store/keys.h"
#include "replica/store/log_entry.h"
#include "tests/sim/world/sim_cluster.h"
#include "tests/sim/world/sim_ring.h"

namespace dovetail::sim {

using replica::Cluster;
using replica::ClusterConfig;
using replica::NodeId;

namespace {

// Before it asks again whom it is to join (src/server/joining/start.cc).
constexpr int64_t kJoinRetryUs = 1'000'000;
const std::string kBucket = "b";

constexpr replica::Right kRights[] = {
    replica::Right::kRead, replica::Right::kWrite,   replica::Right::kDelete,
    replica::Right::kList, replica::Right::kBuckets, replica::Right::kInspect};

replica::RightsPlace PlaceOf(int64_t program) {
  return {absl::StrCat("client/", program), kBucket, ""};
}

replica::Level LevelOf(WayLevel level) {
  switch (level) {
    case WayLevel::kSaid:
      return replica::Level();
    case WayLevel::kLocalOne:
      return replica::Level::LocalOne();
    case WayLevel::kLocalQuorum:
      return replica::Level::LocalQuorum();
    case WayLevel::kEachQuorum:
      return replica::Level::EachQuorum();
    case WayLevel::kQuorum:
      return replica::Level::Quorum();
    case WayLevel::kAll:
      return replica::Level::All();
  }
  return replica::Level();
}

std::optional<replica::StagedChange> ChangeOf(const Plan& plan,
                                              const replica::Ring& ring,
                                              uint32_t subject,
                                              int64_t change) {
  switch (change % 8) {
    case kStageJoin:
      return replica::Join(MemberOf(plan, subject));
    case kStageLeave:
      return replica::Leave(NodeId{subject});
    case kStageReplace:
      for (uint32_t node = 0; node < plan.options.nodes; ++node) {
        if (ring.Find(NodeId{node}) != nullptr) continue;
        return replica::Replace(NodeId{subject}, MemberOf(plan, node));
      }
      return std::nullopt;
    case kStageRemove:
      return replica::Remove(NodeId{subject});
    case kStageWeight:
      return replica::SetWeight(NodeId{subject},
                                static_cast<uint32_t>(change / 8));
    default:
      return std::nullopt;
  }
}

}  // namespace

void SimCluster::Stage(uint32_t id, uint32_t subject, int64_t change) {
  if (!nodes_[id].running() || plan_.options.ring == 0) return;
  control(id).QueueCommand(
      [this, id, subject, change](Cluster& cluster, absl::Duration now) {
        if (change % 8 >= kStageReplicas) {
          const std::string region =
              change % 8 == kStageReplicas ? "" : RegionOf(plan_, subject);
          // It may be refused, for example if a bucket needs more.
          return cluster
              .StageNamed({replica::ChangeKind::kReplicas, region, "",
                           static_cast<uint32_t>(change / 8)},
                          now)
              .IgnoreError();
        }
        auto staged = ChangeOf(plan_, cluster.ring(), subject, change);
        if (!staged) return;
        const absl::Status status = cluster.Stage(*std::move(staged), now);
        if (!status.ok()) {
          observer_.OnViolation(
              absl::StrCat("node ", id, " cannot stage: ", status.ToString()));
        }
      });
}

// What the others said of their data may be a moment old; what this node says,
// not.
void SimCluster::Commit(uint32_t id, bool force) {
  if (!nodes_[id].running() || plan_.options.ring == 0) return;
  const auto commit = [this, id, force](Cluster& cluster, absl::Duration now) {
    const uint64_t epoch = cluster.config().epoch();
    // Not everybody is waited for who cannot be reached.
    const bool settled = cluster.settled();
    const auto commit_by = [&](replica::CommitRule rule) {
      return CanVote() ? cluster.Commit(0, now, rule)
                       : CommitAsRelease040(cluster, now, rule);
    };
    absl::Status status = commit_by(replica::CommitRule::kSafe);
    const bool refused = absl::IsFailedPrecondition(status);
    if (force && refused) status = commit_by(replica::CommitRule::kForce);
    const auto& ring = cluster.config().ring;
    if (status.ok() && ring->epoch() > epoch && !ring->voted() &&
        (refused || !settled || !ring->before()->gone.empty())) {
      history_.OnUnsafeRing();
      loose_us_ = scheduler_.now_us();
      loose_epoch_ = std::max(loose_epoch_, ring->epoch());
    }
    trace_.Add(scheduler_.now_us(), "commit", id, cluster.config().epoch(),
               static_cast<uint64_t>(status.code()), [&] {
                 return absl::StrCat("node ", id, force ? ", forced: " : ": ",
                                     status.ToString());
               });
    return status;
  };
  control(id).Queue([commit](replica::ControlPlane& plane, replica::Now) {
    plane.RefreshHoldings([commit, &plane](bool, replica::Now now) {
      plane.Do(commit, now).IgnoreError();  // traced
    });
  });
}

void SimCluster::SetBucket(uint32_t id, const BucketSays& says) {
  if (!nodes_[id].running() || plan_.options.ring == 0) return;
  using Property = replica::BucketProperty;
  replica::BucketChange change;
  change.bucket = kBucket;
  change.settings = {
      {Property::kRead, replica::LevelNumber(LevelOf(says.read))},
      {Property::kWrite, replica::LevelNumber(LevelOf(says.write))},
      {Property::kDurability, static_cast<uint64_t>(says.durability)},
      {Property::kQuorums, static_cast<uint64_t>(says.quorums)}};
  control(id).QueueCommand([this, id, change = std::move(change)](
                               Cluster& cluster, absl::Duration now) mutable {
    change.kind = cluster.config().buckets.Has(kBucket)
                      ? replica::BucketChange::Kind::kUpdate
                      : replica::BucketChange::Kind::kCreate;
    const absl::Status status = cluster.ChangeBucket(
        change, nodes_[id].clock.WallMs(scheduler_.now_us()), now);
    trace_.Add(
        scheduler_.now_us(), "bucket", id, static_cast<uint64_t>(status.code()),
        0, [&] { return absl::StrCat("node ", id, ": ", status.ToString()); });
  });
}

void SimCluster::ChangeRights(uint32_t id, const RightsSay& say) {
  if (!nodes_[id].running() || plan_.options.ring == 0) return;
  control(id).QueueCommand([this, id, say](Cluster& cluster,
                                           absl::Duration now) {
    const replica::RightsChange change{
        PlaceOf(say.program), static_cast<replica::RightsMask>(say.rights),
        say.give};
    const absl::Status status = cluster.ChangeRights(
        change, nodes_[id].clock.WallMs(scheduler_.now_us()), now);
    trace_.Add(
        scheduler_.now_us(), "rights", id, static_cast<uint64_t>(status.code()),
        0, [&] { return absl::StrCat("node ", id, ": ", status.ToString()); });
    if (!status.ok()) return;
    for (const replica::Right right : kRights) {
      if ((change.rights & static_cast<replica::RightsMask>(right)) == 0) {
        continue;
      }
      taken_.erase({say.program, right});
      if (!say.give) taken_[{say.program, right}] = id;
    }
  });
}

void SimCluster::CheckRulesKept(uint32_t id,
                                const std::vector<replica::RightsRule>& before,
                                const std::vector<replica::RightsRule>& rules) {
  for (const replica::RightsRule& had : before) {
    if (std::none_of(rules.begin(), rules.end(), [&](const auto& rule) {
          return rule.place == had.place;
        })) {
      rule_gone_ =
          absl::StrCat("node ", id, " lost the rule for ", had.place.who);
    }
  }
}

void SimCluster::ForgetTakenAt(uint32_t id) {
  std::erase_if(taken_, [id](const auto& one) { return one.second == id; });
}

std::string SimCluster::RightsBack(const ClusterConfig& config) const {
  const std::vector<replica::RightsRule> rules = config.rights.Rules();
  for (const auto& [what, node] : taken_) {
    const replica::RightsPlace place = PlaceOf(what.first);
    if (replica::RightsOf(rules, place.who).May(what.second, kBucket, "")) {
      return absl::StrCat(place.who, " has a right again that was taken away",
                          " at node ", node);
    }
  }
  return "";
}

bool SimCluster::WaitsToJoin(uint32_t id) {
  if (plan_.options.ring == 0 || StartFiles(id)) return false;
  const int64_t at = scheduler_.now_us() + kJoinRetryUs;
  nodes_[id].start_at_us = at;
  scheduler_.At(at, [this, id, at] {
    if (nodes_[id].start_at_us == at) Start(id);
  });
  return true;
}

bool SimCluster::IsOnlyCopyLost(uint32_t id, replica::PartitionId partition) {
  const SimDisk& disk = nodes_[id].disk;
  const SimDisk::Keys& meta = disk.keys(replica::Family::kMeta);
  const auto stored = meta.find(replica::RangesKey(partition));
  if (stored == meta.end()) return false;
  const auto progress = replica::RangeProgress::Decode(stored->second);
  if (!progress.ok() || progress->lost.empty()) return false;
  crdt::EventSet events = AppliedAt(ShardOf(id, partition), partition);
  for (uint32_t other = 0; other < size(); ++other) {
    if (other == id || !nodes_[other].running()) continue;
    events.Subtract(AppliedAt(ShardOf(other, partition), partition));
  }
  const SimDisk::Keys& log = disk.keys(replica::Family::kLog);
  const std::string prefix = replica::LogPrefix(partition);
  for (auto it = log.lower_bound(prefix);
       it != log.end() && absl::StartsWith(it->first, prefix); ++it) {
    const auto entry = replica::DecodeLogEntry(it->first, it->second);
    if (entry.ok()) events.EraseRun(entry->events);
  }
  return !events.empty();
}

bool SimCluster::AcceptLosses() {
  std::vector<uint32_t> damaged;
  for (uint32_t id = 0; id < size(); ++id) {
    for (uint32_t p = 0; nodes_[id].running() && p < partitions(); ++p) {
      if (!IsOnlyCopyLost(id, replica::PartitionId{static_cast<uint16_t>(p)})) {
        continue;
      }
      damaged.push_back(id);
      break;
    }
  }
  shard_options_.accept_loss |= !damaged.empty();
  for (const uint32_t id : damaged) Crash(id, 0, 0);
  return !damaged.empty();
}

}  // namespace dovetail::sim

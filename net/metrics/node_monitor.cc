#include "net/metrics/node_monitor.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/admin/cluster_view.h"
#include "replica/shard/shard.h"

namespace dovetail::net {
namespace {

uint64_t WholeUs(absl::Duration time) {
  return static_cast<uint64_t>(
      std::max<int64_t>(0, absl::ToInt64Microseconds(time)));
}
uint64_t WholeMs(absl::Duration time) { return WholeUs(time) / 1000; }

absl::Status CheckCountsForQuorums(const HealthReport& node) {
  if (node.disk_full()) return absl::UnavailableError("its disk is full");
  if (node.quarantined > 0)
    return absl::UnavailableError("it is repairing corrupt partitions");
  if (node.safety && node.safety->new_disk)
    return absl::UnavailableError(
        "the members have not admitted its new disk yet");
  return absl::OkStatus();
}

}  // namespace

void NodeMonitor::Measure(
    std::function<void(std::vector<ShardMeasures>)> done) {
  node_.host.Measure([&loop = node_.loop, weak = weak_from_this(),
                      done](std::vector<ShardMeasures> shards) {
    loop.Post([weak, done, shards = std::move(shards)]() mutable {
      if (const auto self = weak.lock()) done(std::move(shards));
    });
  });
}

void NodeMonitor::Sample() {
  const absl::Duration now = SteadyNow();
  report_.uptime_ms = WholeMs(now - started_);
  if (measuring_since_) {
    report_.stalled_ms = WholeMs(now - *measuring_since_);
  } else {
    measuring_since_ = now;
    Measure([this](const auto& shards) { OnMeasured(shards); });
  }
  if (node_.hooks.disk_space) {
    const std::filesystem::space_info space = node_.hooks.disk_space();
    report_.disk_bytes = space.capacity;
    report_.disk_free_bytes = space.available;
  }
  report_.disk_reserve_bytes = node_.config.disk_reserve_bytes;
  report_.fsync_us = WholeUs(node_.host.FsyncLatency());
  report_.disk_read_us = WholeUs(node_.host.DiskReadLatency());
  report_.memory_bytes = node_.rpc.memory().used;
  report_.memory_budget_bytes = node_.rpc.memory().budget;
  if (const auto& trust = node_.config.trust) {
    const TlsContext& identity = *trust->context();
    report_.identity_ends_ms = WholeMs(identity.ends() - absl::UnixEpoch());
    report_.safety->identity_lifetime_ms = WholeMs(identity.lifetime());
    report_.safety->foreign_ca = !identity.IsFromBuiltInCa();
  }
  if (node_.hooks.last_backup_ms)
    report_.last_backup_ms = node_.hooks.last_backup_ms();
  if (node_.hooks.token_keys) report_.token_keys = node_.hooks.token_keys();
  SamplePeers();
  activity_.OnTransfers(node_.load.transfers(), now, report_);
  node_.cluster.links().SetHealth(report_);
  node_.loop.After(absl::Seconds(1), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Sample();
  });
}

void NodeMonitor::SamplePeers() {
  using replica::SpaceUse;
  const PeerLinks& links = node_.cluster.links();
  report_.unreachable.clear();
  report_.safety->untrusted.clear();
  report_.safety->duplicates = links.duplicates();
  std::map<replica::NodeId, SpaceUse> full;
  for (const auto& member : node_.cluster.cluster().ring().spec().members) {
    if (!Reaches(member.id)) report_.unreachable.push_back(member.id);
    if (links.stats(member.id).untrusted)
      report_.safety->untrusted.push_back(member.id);
    const std::optional<HealthReport> peer = links.health(member.id);
    if (!peer || !peer->disk_full()) continue;
    const bool repairs =
        peer->disk_free_bytes >=
        FreeBytesRequired(SpaceUse::kRepair, peer->disk_reserve_bytes);
    full[member.id] = repairs ? SpaceUse::kRepair : SpaceUse::kRemoval;
  }
  if (std::exchange(full_peers_, full) == full) return;
  for (uint32_t i = 0; i < node_.host.shards(); ++i)
    node_.host.Query(
        i, [full](replica::Shard& shard) { shard.HandleFullPeers(full); });
}

void NodeMonitor::OnMeasured(const std::vector<ShardMeasures>& shards) {
  const absl::Duration now = SteadyNow();
  measuring_since_.reset();
  report_.stalled_ms = report_.quarantined = report_.expiry_held_back = 0;
  report_.lagging.clear();
  report_.safety->in_doubt.clear();
  report_.safety->stuck_follows = 0;
  replica::RequestCounts requests = node_.commands.outcomes();
  const replica::Cluster& cluster = node_.cluster.cluster();
  replica::CopyStates copies;
  uint64_t commits = 0;
  uint64_t steps = 0;
  bool ring_is_current = true;
  for (const ShardMeasures& shard : shards) {
    AddShardCopies(shard.copies, copies);
    commits += shard.stats.commits;
    steps += shard.stats.bootstrap_steps;
    ring_is_current &= shard.epoch == cluster.ring().epoch();
    requests.Add(shard.requests);
    report_.quarantined += shard.stats.quarantined;
    report_.expiry_held_back += shard.stats.expiry_held_back;
    report_.safety->in_doubt.insert(shard.in_doubt.begin(),
                                    shard.in_doubt.end());
    report_.safety->stuck_follows += shard.stuck_follows;
    for (const replica::SyncLag& lag : shard.sync_lags) {
      const absl::Duration behind = now - lag.has_all_until;
      if (WholeMs(behind) < kLagReportedMs && lag.partitions_unheard == 0)
        continue;
      uint64_t& worst_ms = report_.lagging[lag.peer];
      worst_ms = std::max(worst_ms, WholeMs(behind));
    }
  }
  activity_.OnRequests(requests, now, report_);
  report_.restoring = !cluster.config().restores.Unfinished().empty();
  report_.schema_fault = cluster.schema_fault();
  report_.redis_fault = node_.commands.fault();
  report_.safety->transfers_stalled_ms =
      WholeMs(cluster.config().transfers.paused
                  ? activity_.StalledFor({}, steps, now)
                  : activity_.StalledFor(node_.load.transfers(), steps, now));
  node_.buckets.Tick(node_.cluster, copies, commits, *report_.safety);
  if (!CheckReady().ok()) unready_at_ = now;
  if (ring_is_current) {
    ReportCopies(copies);
    if (!caught_up_.ok()) caught_up_ = CheckHasAllData(copies);
  }
  node_.cluster.links().SetHealth(report_);
}

// A previous owner drops a partition once the owners are complete, which their
// reports show a moment later. Until then it still reports its copy.
void NodeMonitor::ReportCopies(const replica::CopyStates& copies) {
  constexpr size_t kOverlapSamples = 4;
  const replica::Cluster& cluster = node_.cluster.cluster();
  replica::CopyStates reported = copies;
  for (size_t p = 0; p < copies.size(); ++p) {
    if (cluster.ring().Owns(cluster.membership().self().info.id,
                            static_cast<replica::PartitionId>(p)))
      continue;
    for (const replica::CopyStates& earlier : recent_copies_) {
      if (earlier[p] == replica::CopyState::kComplete) reported[p] = earlier[p];
    }
  }
  if (recent_copies_.size() == kOverlapSamples) recent_copies_.pop_front();
  recent_copies_.push_back(copies);
  report_.safety->copies = EncodeCopyStates(reported);
  report_.safety->new_disk = !cluster.voting().IsDiskAdmitted();
}

absl::Status NodeMonitor::CheckHasAllData(
    const replica::CopyStates& copies) const {
  const replica::Cluster& cluster = node_.cluster.cluster();
  const replica::Ring& ring = cluster.ring();
  const replica::NodeId self = cluster.membership().self().info.id;
  if (ring.spec().members.size() == 1 && ring.Find(self) != nullptr &&
      cluster.settled())
    return absl::OkStatus();
  // A replacement under a new name has none of the data yet.
  if (ring.Find(self) == nullptr && node_.config.voting.weight > 0)
    return absl::UnavailableError("it has not joined the ring yet");
  if (report_.safety->new_disk)
    return absl::UnavailableError(
        "the members have not admitted its new disk yet");
  std::vector<replica::PartitionId> incomplete;
  for (size_t p = 0; p < copies.size(); ++p) {
    const auto partition = static_cast<replica::PartitionId>(p);
    if (ring.Owns(self, partition) && copies[p] == replica::CopyState::kNone)
      incomplete.push_back(partition);
  }
  if (!incomplete.empty())
    return absl::UnavailableError("it is still receiving " +
                                  PartitionsText(incomplete));
  // Peers take this long to report that it is behind.
  if (WholeMs(SteadyNow() - unready_at_) < 2 * kLagReportedMs)
    return absl::UnavailableError("it has just connected");
  const std::vector<ClusterMember> members = HealthView().members;
  if (!CountCopies(members, cluster.config(), ring).IsComplete(self, ring))
    return absl::UnavailableError(
        "it started empty, and an unreachable owner may have writes that it "
        "lacks");
  const bool behind =
      std::ranges::any_of(members, [&](const ClusterMember& it) {
        return it.health && it.health->lagging.contains(self);
      });
  return behind ? absl::UnavailableError("it is behind other replicas")
                : absl::OkStatus();
}

absl::Status NodeMonitor::CheckCaughtUp() const {
  DOVETAIL_RETURN_IF_ERROR(CheckReady());
  DOVETAIL_RETURN_IF_ERROR(caught_up_);
  const absl::Status counts = CheckCountsForQuorums(report_);
  if (counts.ok()) return counts;
  // If no member is better off, clients need this one to read and to delete.
  for (const auto& member : node_.cluster.cluster().ring().spec().members) {
    const auto peer = node_.cluster.links().health(member.id);
    if (peer && Reaches(member.id) && CheckCountsForQuorums(*peer).ok())
      return counts;
  }
  return absl::OkStatus();
}

bool NodeMonitor::IsEstablished() const {
  // Longer than peers take to recognize a copy.
  constexpr absl::Duration kEstablishedAfter = absl::Seconds(15);
  return SteadyNow() - unready_at_ > kEstablishedAfter &&
         report_.unreachable.size() + 1 <
             node_.cluster.cluster().ring().spec().members.size();
}

ClusterView NodeMonitor::HealthView() const {
  const replica::Cluster& cluster = node_.cluster.cluster();
  ClusterView view;
  view.node = cluster.membership().self().info.id;
  view.members = MembersOf(cluster, node_.cluster.now());
  view.autopilot = cluster.voting().status();
  AddHealth(view);
  return view;
}

bool NodeMonitor::Reaches(replica::NodeId id) const {
  const replica::Cluster& cluster = node_.cluster.cluster();
  return id == cluster.membership().self().info.id || cluster.IsReachable(id);
}

void NodeMonitor::AddHealth(ClusterView& view) const {
  for (ClusterMember& member : view.members) {
    if (member.id == view.node) {
      member.health = report_;
    } else if (member.reachable) {
      member.health = node_.cluster.links().health(member.id);
    }
    if (!member.health || !member.health->safety) continue;
    member.health->safety->bucket_sizes.clear();
    // The autopilot sees who is incomplete, but not who makes progress.
    if (member.health->transfers_stalled() &&
        view.autopilot.reason == "transfers") {
      view.autopilot.reason = "stalled";
      view.autopilot.waiting = absl::StrCat(
          "the transfers to ", member.name,
          " make no progress; `dovetail cluster health` says what helps");
    }
  }
}

// A region that is cut off from the others still serves `local_quorum`.
absl::Status NodeMonitor::CheckReady() const {
  if (node_.rpc.draining()) return absl::UnavailableError("stopping");
  if (stalled()) return absl::UnavailableError("a shard is not responding");
  int margin = 0;
  int local_margin = 0;
  for (const auto& member : node_.cluster.cluster().ring().spec().members) {
    if (member.weight == 0) continue;
    const int vote = Reaches(member.id) ? 1 : -1;
    margin += vote;
    if (member.region == node_.config.region) local_margin += vote;
  }
  if (margin > 0 || local_margin > 0) return absl::OkStatus();
  return absl::UnavailableError("no majority of the members is reachable");
}

void NodeMonitor::CollectMetrics(std::function<void(std::string)> done) {
  Measure([this, done](std::vector<ShardMeasures> shards) {
    done(ToPrometheusText(MetricsOf(std::move(shards))));
  });
}

NodeMetrics NodeMonitor::MetricsOf(std::vector<ShardMeasures> shards) const {
  NodeMetrics metrics;
  metrics.version = node_.config.version;
  metrics.started = started_at_;
  metrics.now = SteadyNow();
  metrics.shards = std::move(shards);
  metrics.host = node_.host.stats();
  metrics.client_connections = node_.rpc.connections();
  metrics.memory = node_.rpc.memory();
  metrics.rates = node_.rpc.rates();
  metrics.users = node_.rpc.users();
  if (node_.config.trust != nullptr) {
    metrics.identity_left = node_.config.trust->context()->ends() - absl::Now();
  }
  const replica::Cluster& cluster = node_.cluster.cluster();
  ClusterView view = HealthView();
  metrics.copies = CountCopies(view.members, cluster.config(), cluster.ring());
  for (ClusterMember& member : view.members) {
    if (member.id == cluster.membership().self().info.id) continue;
    metrics.peers.push_back({.id = member.id,
                             .name = std::move(member.name),
                             .reachable = member.reachable,
                             .link = node_.cluster.links().stats(member.id)});
  }
  const replica::Membership& membership = cluster.membership();
  for (const auto& [id, member] : membership.members()) {
    if (IsForgotten(cluster, member)) continue;
    ++metrics.members[static_cast<size_t>(member.state)];
  }
  metrics.gossip = membership.counters();
  metrics.local_health = membership.local_health();
  metrics.rumors_queued = membership.rumors_queued();
  metrics.ring_epoch = cluster.config().epoch();
  metrics.autopilot_waiting = view.autopilot.reason;
  if (node_.hooks.storage) metrics.storage = node_.hooks.storage();
  if (node_.hooks.counters) metrics.counters = node_.hooks.counters();
  metrics.health = report_;
  metrics.redis = node_.commands.outcomes();
  return metrics;
}

}  // namespace dovetail::net

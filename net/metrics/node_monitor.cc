#include "net/metrics/node_monitor.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "net/admin/cluster_view.h"

namespace dovetail::net {
namespace {

uint64_t WholeUs(absl::Duration time) {
  return static_cast<uint64_t>(
      std::max<int64_t>(0, absl::ToInt64Microseconds(time)));
}
uint64_t WholeMs(absl::Duration time) { return WholeUs(time) / 1000; }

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
  if (const auto& trust = node_.config.trust)
    report_.identity_ends_ms =
        WholeMs(trust->context()->ends() - absl::UnixEpoch());
  if (node_.hooks.last_backup_ms)
    report_.last_backup_ms = node_.hooks.last_backup_ms();
  report_.unreachable.clear();
  for (const auto& member : node_.cluster.cluster().ring().spec().members) {
    if (!Reaches(member.id)) report_.unreachable.push_back(member.id);
  }
  activity_.OnTransfers(node_.load.transfers(), now, report_);
  node_.cluster.links().SetHealth(report_);
  node_.loop.After(absl::Seconds(1), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Sample();
  });
}

void NodeMonitor::OnMeasured(const std::vector<ShardMeasures>& shards) {
  const absl::Duration now = SteadyNow();
  measuring_since_.reset();
  report_.stalled_ms = report_.quarantined = report_.expiry_held_back = 0;
  report_.lagging.clear();
  replica::RequestCounts requests = node_.commands.outcomes();
  for (const ShardMeasures& shard : shards) {
    requests.Add(shard.requests);
    report_.quarantined += shard.stats.quarantined;
    report_.expiry_held_back += shard.stats.expiry_held_back;
    for (const replica::SyncLag& lag : shard.sync_lags) {
      const absl::Duration behind = now - lag.has_all_until;
      if (WholeMs(behind) < kLagReportedMs && lag.partitions_unheard == 0)
        continue;
      uint64_t& worst_ms = report_.lagging[lag.peer];
      worst_ms = std::max(worst_ms, WholeMs(behind));
    }
  }
  activity_.OnRequests(requests, now, report_);
  node_.cluster.links().SetHealth(report_);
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
  if (node_.config.trust != nullptr) {
    metrics.identity_left = node_.config.trust->context()->ends() - absl::Now();
  }
  const replica::Cluster& cluster = node_.cluster.cluster();
  for (ClusterMember& member : MembersOf(cluster, node_.cluster.now())) {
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
  metrics.autopilot_waiting = cluster.voting().status().reason;
  if (node_.hooks.storage) metrics.storage = node_.hooks.storage();
  if (node_.hooks.counters) metrics.counters = node_.hooks.counters();
  metrics.health = report_;
  metrics.redis = node_.commands.outcomes();
  return metrics;
}

}  // namespace dovetail::net

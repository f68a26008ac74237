// Samples a node's health once a second, and collects its metrics on demand.
// It runs on the loop's thread and keeps reporting while a shard hangs.
#ifndef DOVETAIL_NET_METRICS_NODE_MONITOR_H_
#define DOVETAIL_NET_METRICS_NODE_MONITOR_H_

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "net/admin/bucket_meter.h"
#include "net/copy_census.h"
#include "net/metrics/load_watch.h"
#include "net/metrics/node_metrics.h"
#include "net/metrics/recent_activity.h"
#include "net/node.h"

namespace dovetail::net {

class NodeMonitor : public std::enable_shared_from_this<NodeMonitor> {
 public:
  // All must outlive the monitor.
  struct Parts {
    EventLoop& loop;
    const Node::Config& config;
    const Node::Hooks& hooks;
    Host& host;
    RpcServer& rpc;
    CommandPort& commands;
    ClusterDriver& cluster;
    const LoadWatch& load;
    BucketMeter& buckets;
  };
  explicit NodeMonitor(const Parts& node) : node_(node) {
    report_.safety.emplace();
  }

  void Start() { Sample(); }
  void CollectMetrics(std::function<void(std::string)> done);
  void AddHealth(ClusterView& view) const;
  // Whether clients should be sent to this node.
  absl::Status CheckReady() const;
  // Whether it is ready, counts toward quorums, and has had all its data at
  // some time since its start. A rolling update can then go on, and a ring
  // change does not fail this again.
  absl::Status CheckCaughtUp() const;
  // Whether it has been working with other members for a while.
  bool IsEstablished() const;
  bool stalled() const { return report_.stalled_ms >= kStalledMs; }

 private:
  // `done` runs only while the monitor exists.
  void Measure(std::function<void(std::vector<ShardMeasures>)> done);
  void Sample();
  void OnMeasured(const std::vector<ShardMeasures>& shards);
  NodeMetrics MetricsOf(std::vector<ShardMeasures> shards) const;
  bool Reaches(replica::NodeId id) const;
  void SamplePeers();
  void ReportCopies(const replica::CopyStates& copies);
  absl::Status CheckHasAllData(const replica::CopyStates& copies) const;
  // The members with their health, and the autopilot's status.
  ClusterView HealthView() const;

  const Parts node_;
  const absl::Duration started_ = SteadyNow();
  const absl::Time started_at_ = absl::Now();
  std::optional<absl::Duration> measuring_since_;
  RecentActivity activity_;
  HealthReport report_;
  std::deque<replica::CopyStates> recent_copies_;
  std::map<replica::NodeId, replica::SpaceUse> full_peers_;
  absl::Duration unready_at_ = started_;
  absl::Status caught_up_ = absl::UnavailableError("it has just started");
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_METRICS_NODE_MONITOR_H_

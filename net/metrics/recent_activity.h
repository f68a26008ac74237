// Turns a node's growing counters into the recent figures of its health report.
#ifndef DOVETAIL_NET_METRICS_RECENT_ACTIVITY_H_
#define DOVETAIL_NET_METRICS_RECENT_ACTIVITY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "net/health_report.h"
#include "replica/measure/request_stats.h"
#include "replica/shard/shard_stats.h"

namespace dovetail::net {

class RecentActivity {
 public:
  // Call each about once a second.
  void OnRequests(const replica::RequestCounts& counts, absl::Duration now,
                  HealthReport& report);
  void OnTransfers(const std::vector<replica::TransferProgress>& transfers,
                   absl::Duration now, HealthReport& report);
  // For how long the transfers have made no progress. Pass none while they are
  // paused. `steps`: ShardStats::bootstrap_steps.
  absl::Duration StalledFor(
      const std::vector<replica::TransferProgress>& transfers, uint64_t steps,
      absl::Duration now);

 private:
  struct Totals {
    absl::Duration at;
    uint64_t reads = 0;
    uint64_t writes = 0;
    std::map<absl::StatusCode, uint64_t> failures = {};
    decltype(replica::RequestCounts::Durations::buckets) buckets = {};
  };
  std::deque<Totals> totals_;
  // Partitions left, counting fractions, when their number last grew.
  double work_at_start_ = 0;
  absl::Duration work_started_;
  size_t transfers_ = 0;

  struct Progress {
    size_t transfers = 0;
    uint64_t steps = 0;
    uint64_t bytes = 0;
    double ranges_done = 0;
    friend bool operator==(const Progress&, const Progress&) = default;
  };
  Progress progress_;
  absl::Duration progress_at_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_METRICS_RECENT_ACTIVITY_H_

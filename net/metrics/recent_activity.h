// Turns a node's growing counters into the recent figures of its health report.
#ifndef DOVETAIL_NET_METRICS_RECENT_ACTIVITY_H_
#define DOVETAIL_NET_METRICS_RECENT_ACTIVITY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "absl/time/time.h"
#include "net/health_report.h"
#include "replica/measure/request_stats.h"
#include "replica/shard_stats.h"

namespace dovetail::net {

class RecentActivity {
 public:
  // Call each about once a second.
  void OnRequests(const replica::RequestCounts& counts, absl::Duration now,
                  HealthReport& report);
  void OnTransfers(const std::vector<replica::TransferProgress>& transfers,
                   absl::Duration now, HealthReport& report);

 private:
  struct Totals {
    absl::Duration at;
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t failures = 0;
    decltype(replica::RequestCounts::Durations::buckets) buckets = {};
  };
  std::deque<Totals> totals_;
  // Partitions left, counting fractions, when their number last grew.
  double work_at_start_ = 0;
  absl::Duration work_started_;
  size_t transfers_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_METRICS_RECENT_ACTIVITY_H_

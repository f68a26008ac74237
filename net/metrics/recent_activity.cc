#include "net/metrics/recent_activity.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "absl/types/span.h"

namespace dovetail::net {
namespace {

constexpr size_t kActivitySamples = 10;

// Interpolated within its bucket, as Prometheus does.
uint64_t QuantileUs(absl::Span<const uint64_t> buckets, double quantile) {
  double rank = quantile * std::accumulate(buckets.begin(), buckets.end(), 0.0);
  double low = 0;
  for (size_t i = 0; rank > 0 && i < replica::kDurationBucketsUs.size(); ++i) {
    const auto high = static_cast<double>(replica::kDurationBucketsUs[i]);
    const auto count = static_cast<double>(buckets[i]);
    low = rank < count ? low + (high - low) * rank / count : high;
    rank -= count;
  }
  return static_cast<uint64_t>(low);
}

}  // namespace

void RecentActivity::OnRequests(const replica::RequestCounts& counts,
                                absl::Duration now, HealthReport& report) {
  using enum absl::StatusCode;
  if (totals_.size() > kActivitySamples) totals_.pop_front();
  Totals sum{now};
  for (size_t k = 0; k < replica::kRequestKinds; ++k) {
    for (size_t l = 0; l < replica::kLevelClasses; ++l) {
      const auto kind = static_cast<replica::RequestKind>(k);
      const auto level = static_cast<replica::LevelClass>(l);
      const auto& durations = counts.durations(kind, level);
      (kind == replica::RequestKind::kWrite ? sum.writes : sum.reads) +=
          durations.count;
      for (const auto outcome :
           {kUnavailable, kDeadlineExceeded, kResourceExhausted, kDataLoss})
        sum.failures[outcome] += counts.count(kind, level, outcome);
      for (size_t i = 0; i < sum.buckets.size(); ++i)
        sum.buckets[i] += durations.buckets[i];
    }
  }
  totals_.push_back(sum);
  const Totals& first = totals_.front();
  for (size_t i = 0; i < sum.buckets.size(); ++i)
    sum.buckets[i] -= first.buckets[i];
  report.window_ms =
      static_cast<uint64_t>(absl::ToInt64Milliseconds(now - first.at));
  report.reads = sum.reads - first.reads;
  report.writes = sum.writes - first.writes;
  report.failures = 0;
  uint64_t most = 0;
  for (const auto& [code, total] : sum.failures) {
    const uint64_t count = total - first.failures.at(code);
    report.failures += count;
    if (count > most && report.safety)
      report.safety->failure_code = static_cast<uint8_t>(code);
    most = std::max(most, count);
  }
  report.p50_us = QuantileUs(sum.buckets, 0.5);
  report.p99_us = QuantileUs(sum.buckets, 0.99);
}

// Most partitions wait for their turn and have no estimate of their own.
void RecentActivity::OnTransfers(
    const std::vector<replica::TransferProgress>& transfers, absl::Duration now,
    HealthReport& report) {
  double work = 0;
  for (const auto& one : transfers) work += 1 - one.transfer.ranges_done;
  if (transfers.size() > std::exchange(transfers_, transfers.size())) {
    work_at_start_ = work;
    work_started_ = now;
  }
  const double done = work_at_start_ - work;
  report.transfers = transfers.size();
  report.transfers_left_ms =
      done > 0 ? static_cast<uint64_t>(absl::ToInt64Milliseconds(
                     (now - work_started_) * (work / done)))
               : 0;
}

absl::Duration RecentActivity::StalledFor(
    const std::vector<replica::TransferProgress>& transfers, uint64_t steps,
    absl::Duration now) {
  Progress progress{transfers.size(), steps};
  for (const auto& one : transfers) {
    progress.bytes += one.transfer.bytes;
    progress.ranges_done += one.transfer.ranges_done;
  }
  if (std::exchange(progress_, progress) != progress || transfers.empty())
    progress_at_ = now;
  return now - progress_at_;
}

}  // namespace dovetail::net

// The median of the last few disk operations, which one outlier does not move.
// Thread-safe.
#ifndef DOVETAIL_NET_HOST_RECENT_LATENCY_H_
#define DOVETAIL_NET_HOST_RECENT_LATENCY_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <mutex>

#include "absl/time/time.h"

namespace dovetail::net {

class RecentLatency {
 public:
  void Add(absl::Duration started, absl::Duration ended) {
    const std::lock_guard lock(mutex_);
    samples_[count_++ % samples_.size()] = {ended - started, ended};
  }

  // Missing samples, and those older than five minutes, count as zero.
  absl::Duration Median(absl::Duration now) const {
    const std::lock_guard lock(mutex_);
    auto sorted = samples_;
    for (Sample& sample : sorted) {
      if (now - sample.ended > absl::Minutes(5)) sample = {};
    }
    std::ranges::sort(sorted, std::less(), &Sample::took);
    return sorted[sorted.size() / 2].took;
  }

 private:
  struct Sample {
    absl::Duration took;
    absl::Duration ended;
  };
  mutable std::mutex mutex_;
  std::array<Sample, 7> samples_;
  size_t count_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_RECENT_LATENCY_H_

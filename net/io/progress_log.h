// Paces the progress lines of long work that often runs from cron: one every
// few seconds, and fewer as the work goes on.
#ifndef DOVETAIL_NET_IO_PROGRESS_LOG_H_
#define DOVETAIL_NET_IO_PROGRESS_LOG_H_

#include <algorithm>

#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace dovetail::net {

class ProgressLog {
 public:
  // Whether to write a line now.
  bool IsDue() {
    const absl::Time now = absl::Now();
    if (now - shown_ <
        std::clamp((now - start_) / 10, absl::Seconds(2), absl::Minutes(1)))
      return false;
    shown_ = now;
    return true;
  }

 private:
  const absl::Time start_ = absl::Now();
  absl::Time shown_ = start_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_PROGRESS_LOG_H_

// Tells whether reads are waiting for a device. While the caches or the page
// cache serve them, a reader thread would cost more than the read. Thread-safe.
#ifndef DOVETAIL_NET_HOST_READ_MONITOR_H_
#define DOVETAIL_NET_HOST_READ_MONITOR_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/time/time.h"
#include "net/host/recent_latency.h"
#include "replica/store/storage.h"

namespace dovetail::net {

class ReadMonitor {
 public:
  // `storage`, with its reads timed. Both must outlive the result.
  std::unique_ptr<replica::Storage> Wrap(replica::Storage& storage);

  // Reads that went to a file. A slow one has blocked its thread.
  void OnFastRead();
  void OnSlowRead(absl::Duration now);
  bool HadSlowRead(absl::Duration now) const;  // in the last few seconds
  bool IsDiskSlow(absl::Duration now) const;
  RecentLatency& latency() { return latency_; }  // of the slow reads

 private:
  RecentLatency latency_;
  std::atomic<int> score_ = 0;  // an estimate, so lost updates do no harm
  std::atomic<int64_t> last_slow_seconds_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_READ_MONITOR_H_

// Fsyncs, on a thread of its own: shards go on while the disk
// works.
#ifndef DOVETAIL_NET_HOST_SYNCER_H_
#define DOVETAIL_NET_HOST_SYNCER_H_

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "net/host/recent_latency.h"
#include "replica/store/storage.h"

namespace dovetail::net {

class Syncer {
 public:
  // Both are called on its thread; after `on_failed` it syncs no more.
  Syncer(replica::Storage& storage, std::function<void(uint32_t)> on_synced,
         std::function<void(const absl::Status&)> on_failed);

  // One fsync, begun after this call; then `on_synced(shard)`.
  // `urgent`: a request waits for it.
  void Request(uint32_t shard, bool urgent);
  // Must come before its end. Errors: of the last fsync.
  absl::Status Stop();
  // Of recent fsyncs, or of the current one if that seems to hang.
  absl::Duration Latency();

 private:
  void Run();

  replica::Storage& storage_;
  const std::function<void(uint32_t)> on_synced_;
  const std::function<void(const absl::Status&)> on_failed_;
  absl::Status status_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<uint32_t> shards_;
  bool urgent_ = false;
  absl::Duration busy_since_ = absl::InfiniteDuration();
  RecentLatency latency_;
  bool stopping_ = false;
  std::thread thread_;  // last: it uses all of the above
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_SYNCER_H_

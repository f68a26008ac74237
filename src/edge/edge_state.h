// What the threads of a program share with the thread of its edge.
#ifndef DOVETAIL_SRC_EDGE_EDGE_STATE_H_
#define DOVETAIL_SRC_EDGE_EDGE_STATE_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "net/io/steady_now.h"
#include "replica/edge/downloader.h"
#include "replica/edge/learnt_clock.h"
#include "replica/edge/mirror.h"
#include "replica/edge/uploader.h"
#include "src/edge/directory.h"
#include "src/edge/watchers.h"

namespace dovetail::internal {

class EdgeState {
 public:
  // Who waits gets it before who has just had it: a long removal or a tight
  // loop of writes starves nobody.
  std::unique_lock<std::mutex> Lock() {
    const std::lock_guard next(turnstile_);
    return std::unique_lock(mutex_);
  }

  // Set before the thread of the edge begins.
  EdgeOptions options;
  EdgeSettings settings;
  std::unique_ptr<replica::RocksStorage> storage;

  Watchers watchers;  // never told under the lock

  // Under the lock.
  uint64_t TimeMs() { return clock->TimeAt(net::WallMs()); }
  // On a full disk the edge keeps working: uploading is what frees space.
  void NoteWritten(const absl::Status& status) {
    unsynced = true;
    if (!absl::IsResourceExhausted(status)) disk_trouble.Update(status);
  }
  void SaveCluster() { NoteWritten(mirror->cluster().Save(*storage)); }
  std::optional<replica::LearntClock> clock;
  std::optional<replica::Mirror> mirror;
  std::optional<replica::Uploader> uploader;
  std::optional<replica::Downloader> downloader;
  size_t syncs_waiting = 0;
  bool syncs_cancelled = false;
  std::condition_variable progressed;
  bool wake_on_write = false;   // the uplink has nothing else to wait for
  bool unsynced = false;        // written since the last fsync
  bool tells_watchers = false;  // of changes that have come
  std::string connected_to;
  uint64_t partial_transfers = 0;  // grows while a large call or reply moves
  bool node_isolated = false;      // the node that was used last
  absl::Status wrong_cluster;      // set when every node belongs to another one
  absl::Status link_trouble;
  absl::Status disk_trouble;

 private:
  std::mutex turnstile_;
  std::mutex mutex_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_EDGE_STATE_H_

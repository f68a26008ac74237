#include "net/host/syncer.h"

#include <utility>

#include "net/io/steady_now.h"

namespace dovetail::net {

Syncer::Syncer(replica::Storage& storage,
               std::function<void(uint32_t)> on_synced,
               std::function<void(const absl::Status&)> on_failed)
    : storage_(storage),
      on_synced_(std::move(on_synced)),
      on_failed_(std::move(on_failed)),
      thread_([this] { Run(); }) {}

void Syncer::Request(uint32_t shard, bool urgent) {
  {
    const std::lock_guard lock(mutex_);
    shards_.push_back(shard);
    urgent_ |= urgent;
  }
  wake_.notify_one();
}

absl::Status Syncer::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
  return status_;
}

absl::Duration Syncer::Latency() {
  const std::lock_guard lock(mutex_);
  const absl::Duration now = SteadyNow();
  return now - busy_since_ > absl::Seconds(5) ? now - busy_since_
                                              : latency_.Median(now);
}

void Syncer::Run() {
  absl::Duration full_sync_due = SteadyNow() + absl::Seconds(1);
  while (true) {
    std::vector<uint32_t> shards;
    bool urgent = false;
    {
      std::unique_lock lock(mutex_);
      busy_since_ = absl::InfiniteDuration();
      wake_.wait(lock, [&] { return stopping_ || !shards_.empty(); });
      if (stopping_) return;
      busy_since_ = SteadyNow();
      shards.swap(shards_);
      urgent = std::exchange(urgent_, false);
    }
    // What SyncLog leaves out must not wait for ever.
    urgent &= SteadyNow() < full_sync_due;
    if (!urgent) full_sync_due = SteadyNow() + absl::Seconds(1);
    status_ = urgent ? storage_.SyncLog() : storage_.Sync();
    if (!status_.ok()) return on_failed_(status_);
    latency_.Add(busy_since_, SteadyNow());
    for (const uint32_t shard : shards) on_synced_(shard);
  }
}

}  // namespace dovetail::net

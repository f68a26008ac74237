// The native host of an EdgeCore: RocksDB, a thread with sockets, and the lock
// that it shares with the threads of the program.
#ifndef DOVETAIL_SRC_EDGE_EDGE_THREAD_H_
#define DOVETAIL_SRC_EDGE_EDGE_THREAD_H_

#include <condition_variable>
#include <future>
#include <memory>
#include <mutex>
#include <thread>

#include "net/io/event_loop.h"
#include "net/tls/tls_context.h"
#include "replica/store/rocks_storage.h"
#include "src/edge/core/edge_core.h"
#include "src/edge/core/sync_wait.h"
#include "src/edge/random_writer.h"
#include "src/edge/watchers.h"

namespace dovetail::internal {

class EdgeThread final : private EdgeHost {
 public:
  EdgeThread(std::unique_ptr<replica::RocksStorage> storage,
             const EdgeOptions& options)
      : storage_(std::move(storage)), core_(*this, *storage_, options) {}
  ~EdgeThread() override;

  // Errors: as of Edge::Open.
  absl::Status Start();
  // Blocks until it has ended, and returns its outcome.
  absl::Status Await(SyncWait&& wait);

  EdgeCore& core() { return core_; }
  Watchers& watchers() { return watchers_; }
  bool disk_lost_writes() const { return disk_lost_writes_; }

 private:
  void Run(std::promise<void> running);
  void ReclaimSpaceEachSecond();
  // Null for plaintext.
  absl::StatusOr<std::shared_ptr<const net::TlsContext>> ReadIdentity();

  replica::Now Now() override;
  void After(absl::Duration delay, std::function<void()> task) override;
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override;
  // Who waits gets it before who has just had it: a long removal or a tight
  // loop of writes starves nobody.
  void lock() override;
  void unlock() override { mutex_.unlock(); }
  void Post(std::function<void()> task) override;
  replica::EdgeWriter DrawWriter(const net::IdentityName& who) override {
    return RandomWriter(who);
  }
  uint32_t DrawSeed() override { return RandomSeed(); }
  absl::Status CompactStorage() override { return storage_->MergeSmallFiles(); }
  bool is_watched() const override { return watchers_.any(); }
  void OnChanged(const ObjectId& object) override { watchers_.Tell(object); }
  void OnDownloaded() override { watchers_.TellDownloaded(); }
  void OnProgress() override { progressed_.notify_all(); }

  const std::unique_ptr<replica::RocksStorage> storage_;
  const bool disk_lost_writes_ = storage_->lost_synced_writes();
  std::mutex turnstile_;
  std::mutex mutex_;
  std::condition_variable_any progressed_;
  Watchers watchers_;
  EdgeCore core_;
  std::thread thread_;
  std::promise<void> stop_returned_;  // the loop must outlive its Stop()
  net::EventLoop* loop_ = nullptr;
  Platform* web_ = nullptr;  // dials web ports
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_EDGE_THREAD_H_

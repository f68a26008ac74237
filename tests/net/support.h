// What the tests of net/ share: a loop that runs until something is true, and
// a disk in memory that several shards may use.
#ifndef DOVETAIL_TESTS_NET_SUPPORT_H_
#define DOVETAIL_TESTS_NET_SUPPORT_H_

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "net/io/event_loop.h"
#include "replica/store/storage.h"
#include "tests/sim/disks/sim_disk.h"
#include "tests/wait.h"

namespace dovetail::net {

// Runs `loop` until `done` returns true; looks once a millisecond. Fails the
// test if `deadline` passes first.
inline void RunUntil(EventLoop& loop, const std::function<bool()>& done,
                     const WaitDeadline& deadline) {
  bool finished = false;
  std::function<void()> look = [&] {
    finished = done();
    if (finished || deadline.expired()) return loop.Stop();
    loop.After(absl::Milliseconds(1), look);
  };
  look();
  loop.Run();
  if (!finished) deadline.Check();
}

inline void RunUntil(EventLoop& loop, const std::function<bool()>& done,
                     const char* file = __builtin_FILE(),
                     int line = __builtin_LINE()) {
  RunUntil(loop, done, WaitDeadline(file, line));
}

// SimStorage belongs to one thread; a node's shards are several.
class LockedStorage final : public replica::Storage {
 public:
  explicit LockedStorage(sim::SimDisk& disk) : storage_(disk) {}

  absl::StatusOr<std::optional<std::string>> Get(
      replica::Family family, absl::string_view key) override {
    const auto lock = Enter();
    return storage_.Get(family, key);
  }
  absl::Status Scan(
      replica::Family family, absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit)
      override {
    const auto lock = Enter();
    return storage_.Scan(family, begin, end, visit);
  }
  absl::Status Commit(const replica::WriteBatch& batch,
                      replica::CommitMode mode) override {
    const auto lock = Enter();
    return storage_.Commit(batch, mode);
  }
  absl::Status Sync() override {
    const auto lock = Enter();
    return storage_.Sync();
  }
  absl::Status Checkpoint(const std::string& directory) override {
    const auto lock = Enter();
    return storage_.Checkpoint(directory);
  }

  // Holds every call back until it is released.
  std::unique_lock<std::mutex> Block() {
    return std::unique_lock<std::mutex>(mutex_);
  }
  // Those that have called since this was last asked.
  std::set<std::thread::id> TakeThreads() {
    const auto lock = Block();
    return std::exchange(threads_, {});
  }

 private:
  std::unique_lock<std::mutex> Enter() {
    auto lock = Block();
    threads_.insert(std::this_thread::get_id());
    return lock;
  }

  std::mutex mutex_;
  std::set<std::thread::id> threads_;
  sim::SimStorage storage_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_TESTS_NET_SUPPORT_H_

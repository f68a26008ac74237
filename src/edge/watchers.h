// Who wants to hear of changes on an edge. Safe for several threads, and for
// use from its own callbacks.
#ifndef DOVETAIL_SRC_EDGE_WATCHERS_H_
#define DOVETAIL_SRC_EDGE_WATCHERS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "src/client/types.h"

namespace dovetail::internal {

class Watchers {
 public:
  struct Watcher {
    std::string bucket;
    std::string prefix;
    std::function<void(const ObjectId&)> changed;
    std::function<void()> downloaded;
  };

  uint64_t Add(Watcher watcher) {
    const std::lock_guard lock(mutex_);
    watchers_[++last_] = std::make_shared<Watcher>(std::move(watcher));
    any_ = true;
    return last_;
  }
  void Remove(uint64_t id) {
    const std::lock_guard lock(mutex_);
    watchers_.erase(id);
    any_ = !watchers_.empty();
  }
  bool any() const { return any_; }
  bool IsTellingOnThisThread() const {
    return teller_ == std::this_thread::get_id();
  }

  void Tell(const ObjectId& object) {
    ForEach([&object](const Watcher& watcher) {
      if (object.bucket == watcher.bucket &&
          object.key.starts_with(watcher.prefix)) {
        watcher.changed(object);
      }
    });
  }
  // While no callback runs on another thread.
  void Exclusively(const std::function<void()>& call) {
    const std::lock_guard lock(mutex_);
    call();
  }
  void TellDownloaded() {
    ForEach([](const Watcher& watcher) { watcher.downloaded(); });
  }

 private:
  template <class Call>
  void ForEach(Call call) {
    const std::lock_guard lock(mutex_);
    const std::thread::id outer = teller_.exchange(std::this_thread::get_id());
    const uint64_t last = last_;
    for (auto it = watchers_.begin();
         it != watchers_.end() && it->first <= last;) {
      const auto [id, watcher] = *it;  // a copy: the call may remove it
      call(*watcher);
      it = watchers_.upper_bound(id);
    }
    teller_ = outer;
  }

  std::recursive_mutex mutex_;
  std::map<uint64_t, std::shared_ptr<const Watcher>> watchers_;
  uint64_t last_ = 0;
  std::atomic<bool> any_ = false;
  std::atomic<std::thread::id> teller_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_WATCHERS_H_

// One client's part of the thread that serves all sockets, gossip included.
//
// Limits bound what one command costs there, but not how many come at once, on
// how many connections. So the work of a client is timed. After each slice the
// loop looks at its sockets, and the client rests for as long as it has overrun
// the slice: one with cheap commands loses nothing.
#ifndef DOVETAIL_SRC_REDIS_LOOP_SHARE_H_
#define DOVETAIL_SRC_REDIS_LOOP_SHARE_H_

#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace dovetail::redis {

class LoopShare : public std::enable_shared_from_this<LoopShare> {
 public:
  static constexpr absl::Duration kSlice = absl::Milliseconds(5);
  // A longer overrun is rather a process that stood still.
  static constexpr absl::Duration kRestMax = absl::Milliseconds(200);

  struct Ways {
    std::function<void(absl::Duration, std::function<void()>)> after;
    std::function<absl::Duration()> now;
  };
  explicit LoopShare(Ways ways) : ways_(std::move(ways)) {}

  // At once, or after the rest, in order. Not from within a task.
  template <class Task>
  void Run(Task task) {
    if (rests()) return waiting_.push_back(std::move(task));
    RunNow([&task] { task(); });
  }
  // Within a task: it should leave the rest of its work to another one.
  bool IsSpent() const { return used_ + ways_.now() - began_ >= kSlice; }

 private:
  bool rests() const { return used_ >= kSlice; }
  void RunNow(absl::FunctionRef<void()> task);
  void EndRest();

  const Ways ways_;
  absl::Duration used_;   // since the last rest
  absl::Duration began_;  // the task that runs
  std::deque<std::function<void()>> waiting_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_LOOP_SHARE_H_

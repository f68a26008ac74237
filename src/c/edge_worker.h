// Runs the calls of an edge on a thread, in order, so that callers never wait
// for the disk.
#ifndef DOVETAIL_SRC_C_EDGE_WORKER_H_
#define DOVETAIL_SRC_C_EDGE_WORKER_H_

#include <condition_variable>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "src/c/call.h"
#include "src/edge/edge.h"

namespace dovetail::c_interface {

class EdgeWorker {
 public:
  explicit EdgeWorker(std::unique_ptr<Edge> edge);
  ~EdgeWorker() { Stop(); }

  // A task that a task posts continues the same call, so it always runs next.
  // Errors: FailedPrecondition after Stop(); ResourceExhausted.
  absl::Status Post(absl::AnyInvocable<void(Edge&)> task);
  // For work that waits for the network. It starts in order, but on a thread of
  // its own.
  absl::Status PostSync(CallPtr call, std::function<Outcome(Edge&)> work);
  // Runs the remaining tasks, cancels syncs and closes the edge.
  void Stop();

  // Requires: Stop() has not been called.
  Edge& edge() { return *edge_; }

 private:
  void Run();

  std::unique_ptr<Edge> edge_;
  std::vector<std::future<void>> syncs_;  // used by `thread_`
  std::mutex mutex_;
  std::condition_variable posted_;
  std::deque<absl::AnyInvocable<void(Edge&)>> tasks_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_EDGE_WORKER_H_

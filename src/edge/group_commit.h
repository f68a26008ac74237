// Lets the writes that an edge has in flight share an fsync.
//
// A write is applied at once on the calling thread, so calls keep their order
// and readers see it. Only its result waits for the disk.
#ifndef DOVETAIL_SRC_EDGE_GROUP_COMMIT_H_
#define DOVETAIL_SRC_EDGE_GROUP_COMMIT_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "src/client/types.h"

namespace dovetail::internal {

class EdgeCore;

// Safe for use from any thread.
class GroupCommit {
 public:
  using Done = absl::AnyInvocable<void(Result)>;

  // `core` must outlive it.
  explicit GroupCommit(EdgeCore& core) : core_(core) {}
  GroupCommit(const GroupCommit&) = delete;
  GroupCommit& operator=(const GroupCommit&) = delete;
  // Delivers the results that still wait.
  ~GroupCommit();

  // Returns once a write is as durable as it asks to be.
  Result Execute(Operation operation, const CallOptions& options);
  // The same without waiting. A result that needs an fsync is delivered on
  // another thread.
  void Submit(Operation operation, const CallOptions& options, Done done);

 private:
  // Sets `needs_fsync` if `result` may not be delivered before one.
  Result Apply(Operation operation, CallOptions options, bool& needs_fsync);
  // Covers all that was applied before the call.
  absl::Status Fsync();
  void DeliverUntilStopped();

  EdgeCore& core_;
  std::atomic<uint64_t> fsyncs_wanted_ = 0;
  std::mutex fsync_mutex_;
  uint64_t fsyncs_covered_ = 0;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<std::pair<Result, Done>> waiting_;
  bool is_stopping_ = false;
  std::thread thread_;  // started by the first result that waits
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_GROUP_COMMIT_H_

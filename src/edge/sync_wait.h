// One call that waits for the edge's thread to sync with the cluster.
#ifndef DOVETAIL_SRC_EDGE_SYNC_WAIT_H_
#define DOVETAIL_SRC_EDGE_SYNC_WAIT_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/session_token.h"
#include "src/edge/edge_state.h"

namespace dovetail::internal {

// Errors: InvalidArgument.
absl::Status CheckCluster(const replica::SessionToken& token,
                          uint32_t partitions);

// Holds the edge's lock, except while it waits.
class SyncWait {
 public:
  enum class Timeout : uint8_t { kTotal, kWithoutProgress };
  // `wake` makes the edge's thread look for work.
  SyncWait(EdgeState& state, std::function<void()> wake, absl::Duration timeout,
           Timeout kind);
  ~SyncWait() { --state_.syncs_waiting; }
  SyncWait(const SyncWait&) = delete;
  SyncWait& operator=(const SyncWait&) = delete;

  struct Synced {
    replica::Uploader::Outcome up;
    bool down = false;
  };
  // Both return how far they have come when the time is up.
  // Errors: FailedPrecondition, if waiting cannot end well; of the storage.
  absl::StatusOr<Synced> Sync();
  absl::StatusOr<bool> CatchUp(
      const std::vector<replica::SessionToken>& session);

 private:
  using Clock = std::chrono::steady_clock;

  absl::Status CheckMayWait() const;
  // False if the time is up first.
  absl::StatusOr<bool> Until(absl::FunctionRef<bool()> done);

  EdgeState& state_;
  const bool in_callback_ = state_.watchers.IsTellingOnThisThread();
  std::unique_lock<std::mutex> lock_;
  const std::function<void()> wake_;
  const Clock::duration timeout_;
  const Timeout kind_;
  Clock::time_point deadline_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_SYNC_WAIT_H_

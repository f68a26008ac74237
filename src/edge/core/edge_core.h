// An edge without I/O: its host provides time, timers and connections, and a
// replica::Storage. The native edge (edge_thread.h), the WebAssembly module
// and the simulator run it.
//
// Methods without a comment are those of Edge (edge.h). More of them are in
// edge_status.h, pending_lists.h, sessions.h and sync_wait.h.
#ifndef DOVETAIL_SRC_EDGE_CORE_EDGE_CORE_H_
#define DOVETAIL_SRC_EDGE_CORE_EDGE_CORE_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "replica/edge/discard.h"
#include "src/edge/core/edge_lister.h"
#include "src/edge/core/edge_state.h"
#include "src/edge/core/uplink.h"

namespace dovetail::internal {

class EdgeCore {
 public:
  // The references must outlive it.
  EdgeCore(EdgeHost& host, replica::Storage& storage,
           const EdgeOptions& options)
      : state_{host, storage, options} {}
  EdgeCore(const EdgeCore&) = delete;
  EdgeCore& operator=(const EdgeCore&) = delete;

  absl::Status Open(
      ChangeSettings change, const replica::DownloadOptions& download = {},
      size_t narrow_entries_max = replica::MirrorOptions().narrow_entries_max);
  // Both on the thread of the host's timers, which must not run after Stop().
  // The methods below are for the time between.
  void Start();
  void Stop();

  // A patch must have its positions (net::SeedPositions).
  Result Execute(Operation operation, const CallOptions& options);
  EdgeLister& lister() { return lister_; }

  absl::Status Subscribe(const replica::Subscription& keys);
  absl::Status Unsubscribe(const replica::Subscription& keys);
  absl::Status Evict(const replica::Subscription& keys);
  Held Holds(absl::string_view bucket, absl::string_view prefix);
  // For one key, or all.
  absl::StatusOr<uint64_t> Discard(std::optional<replica::Discard::Key> only);
  absl::StatusOr<uint64_t> Dismiss(
      const std::optional<replica::LostEditLog::Key>& only);
  void CancelSyncs();

  // Drops the rows that have expired, or that were unsubscribed or evicted.
  absl::Status FreeSpace();
  // Looks for work soon, without the pause that failed connections have earned.
  void Wake();
  EdgeState& state() { return state_; }

 private:
  Result Write(replica::LocalWrite write);
  // One step; returns whether there is more.
  bool SweepExpired();
  void EachSecond();
  void SyncDisk();

  EdgeState state_;
  EdgeLister lister_{state_};
  std::optional<Uplink> uplink_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_EDGE_CORE_H_

// An edge in a simulation: the product's EdgeCore, hosted by the simulator.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "src/edge/core/edge_core.h"
#include "src/edge/core/sync_wait.h"
#include "tests/sim/disks/sim_disk.h"
#include "tests/sim/workloads/node_connection.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

struct LinkedEdgeOptions {
  UploadHooks uploads = {};
  // Before each of the edge's timers runs.
  std::function<void()> before_task = nullptr;
  // After each step of taking in downloads, with the objects that it changed.
  std::function<void(const std::set<crdt::ObjectId>&)> on_step = nullptr;
  int64_t clock_offset_ms = 0;
  // These take effect at the next start.
  EdgeOptions edge = {};
  replica::DownloadOptions download = {};
  size_t narrow_entries_max = replica::MirrorOptions().narrow_entries_max;
};

class LinkedEdge final : private internal::EdgeHost {
 public:
  // The references must outlive it. `actors` counts the sessions of edges.
  LinkedEdge(Driver& world, uint64_t& actors, LinkedEdgeOptions options = {});

  // It starts online. Answers that are on their way are lost.
  void SetOnline(bool is_online);
  void BreakConnection() { ++outages_; }
  // Half the time, the program has crashed.
  void Restart();
  // Between these two, only disk() and options() may be used.
  void Stop(bool cleanly);
  void Start();
  // Begins a sync unless one runs, and checks what its OK promises.
  void BeginSync(absl::Duration timeout);
  // Runs the cluster until a sync succeeds, and then goes offline; false if
  // none does.
  bool Sync();

  absl::Status Write(std::vector<crdt::Operation> operations,
                     const CallOptions& call = {});
  internal::EdgeCore& core() { return *core_; }
  replica::Mirror& mirror() { return *core_->state().mirror; }
  replica::Uploader& uploader() { return *core_->state().uploader; }
  replica::Downloader& downloader() { return *core_->state().downloader; }
  SimDisk& disk() { return disk_; }
  LinkedEdgeOptions& options() { return options_; }
  uint64_t wall_ms() const {
    return TrueWallMs(world_) + options_.clock_offset_ms;
  }

 private:
  void PollSync();
  bool RunUntilSynced();
  // Those of the pending writes, ascending.
  std::vector<uint64_t> PendingPlaces();

  replica::Now Now() override { return {world_.now(), wall_ms()}; }
  void After(absl::Duration delay, std::function<void()> task) override;
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override;
  replica::EdgeWriter DrawWriter(const net::IdentityName& who) override;
  uint32_t DrawSeed() override;
  bool is_watched() const override { return false; }
  void OnChanged(const crdt::ObjectId& object) override;
  void OnDownloaded() override {}
  void OnProgress() override;

  Driver& world_;
  uint64_t& actors_;
  LinkedEdgeOptions options_;
  SimDisk disk_;
  std::optional<SimStorage> storage_;
  std::optional<internal::EdgeCore> core_;
  uint64_t starts_ = 0;
  bool is_online_ = true;
  uint64_t outages_ = 0;
  // Set while a task runs that may take in downloads.
  std::optional<std::set<crdt::ObjectId>> changed_in_step_;

  std::optional<internal::FullSync> sync_;
  std::vector<uint64_t> pending_before_sync_;
  absl::Status last_sync_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_

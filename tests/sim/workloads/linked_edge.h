// An edge of a workload: the product's EdgeCore, hosted by the simulator.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "src/edge/core/edge_core.h"
#include "src/edge/core/sync_wait.h"
#include "tests/sim/disks/disk.h"
#include "tests/sim/workloads/node_connection.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class LinkedEdge final : private internal::EdgeHost {
 public:
  // The references must outlive it. `actors` counts the sessions of edges.
  LinkedEdge(Driver& world, uint64_t& actors, OnWritten on_written = nullptr);

  // It starts online. Answers that are on their way are lost.
  void SetOnline(bool is_online);
  // Half the time, the program has crashed.
  void Restart();
  // Begins a sync unless one runs, and checks what its OK promises.
  void BeginSync(absl::Duration timeout);
  // Runs the cluster until a sync succeeds, and then goes offline; false if
  // none does.
  bool Sync();

  absl::Status Write(std::vector<crdt::Operation> operations);
  replica::Mirror& mirror() { return *core_->state().mirror; }
  uint64_t wall_ms() const { return TrueWallMs(world_); }

 private:
  void Start();
  void PollSync();
  // Those of the pending writes, ascending.
  std::vector<uint64_t> PendingPlaces();

  replica::Now Now() override { return {world_.now(), wall_ms()}; }
  void After(absl::Duration delay, std::function<void()> task) override;
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override;
  replica::EdgeWriter DrawWriter(const net::IdentityName& who) override;
  uint32_t DrawSeed() override;
  bool is_watched() const override { return false; }
  void OnChanged(const crdt::ObjectId& /*object*/) override {}
  void OnDownloaded() override {}
  void OnProgress() override;

  Driver& world_;
  uint64_t& actors_;
  const OnWritten on_written_;
  MemoryDisk disk_;
  std::unique_ptr<replica::Storage> storage_;
  std::optional<internal::EdgeCore> core_;
  uint64_t starts_ = 0;
  bool is_online_ = true;
  uint64_t outages_ = 0;

  std::optional<internal::FullSync> sync_;
  std::vector<uint64_t> pending_before_sync_;
  bool has_synced_ = false;  // the last one has succeeded
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_

// A quorum read returns the stored value although one owner's disk has silently
// lost or garbled the row. An owner that has found such damage does not count
// toward R until it is repaired.
//
// Random faults rarely hit the row that is read next, so this workload damages
// its own objects, once the cluster has converged.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_DAMAGED_READS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_DAMAGED_READS_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

class DamagedReads final : public Workload {
 public:
  explicit DamagedReads(Driver& world) : world_(world) {}

  void SendOne(size_t /*node*/) override {}
  void Finish() override;

 private:
  // Returns false if some owner does not acknowledge it.
  bool Store(const crdt::ObjectId& object, size_t node);
  // Restarts the node with that row, or without one.
  void Damage(const crdt::ObjectId& object, size_t node,
              std::optional<std::string> row);
  // At a quorum. If it succeeds, it checks the value, and `done` gets the nodes
  // that answered.
  void BeginRead(const crdt::ObjectId& object, size_t node,
                 std::function<void(const std::vector<replica::NodeId>&)> done);
  // Whenever `victim` is quarantined before `until`, `other` reads.
  void ReadDuringRepair(const crdt::ObjectId& object, size_t victim,
                        size_t other, absl::Duration until);
  bool IsQuarantined(const crdt::ObjectId& object, size_t node) const;
  replica::PartitionId PartitionOf(const crdt::ObjectId& object) const;

  Driver& world_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_DAMAGED_READS_H_

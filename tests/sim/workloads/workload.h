// Clients that run beside the operations of a plan. Each workload has its own
// keys and its own checker; the oracle skips its writes.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_WORKLOAD_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class Workload {
 public:
  virtual ~Workload() = default;
  // Sends a random request, and checks its reply. Requires: the node runs.
  virtual void SendOne(size_t node) = 0;
  // The final check, once the faults have ended and the replicas have
  // converged. It may run the cluster.
  virtual void Finish() = 0;
};

// The fault so far, if any, that can have taken a write that a quorum
// acknowledged without an fsync.
Excuse ExcuseForLoss(const Driver& world);
// The same for a workload whose edges write too.
Excuse ExcuseForLossWithEdges(const Driver& world);
// Why Redis commands need not behave as on one server (docs/redis.md).
Excuse ExcuseForDisorder(const Driver& world);
// The exceptions of docs/conditions.md, for the partition of that key.
Excuse ExcuseForConditions(const Driver& world, const std::string& bucket,
                           const std::string& key);
// Without votes, a plain write then needs no majority of the old owners.
bool IsUnvotedRingSpreading(const Driver& world);

// Those that the plan's options name.
class Workloads {
 public:
  explicit Workloads(Driver& world);

  // Each sends requests until the end of the plan.
  void Start();
  // Each sends `count` more within that time.
  void Burst(int64_t count, absl::Duration within);
  void Finish();
  // Instead of Finish().
  void Abandon(Excuse excuse);
  bool empty() const { return all_.empty(); }

 private:
  void Add(std::unique_ptr<Workload> workload, Guarantee guarantee);
  void SendAll();

  Driver& world_;
  std::vector<std::unique_ptr<Workload>> all_;
  std::vector<Guarantee> guarantees_;  // the main one of each
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_WORKLOAD_H_

// Short-lived exactly-once writers, whose counters share partitions with the
// Redis keys. Their events are folded while leaseholders change.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_DEVICES_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_DEVICES_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

class Devices final : public Workload {
 public:
  explicit Devices(Driver& world) : world_(world) {}
  // Sometimes, a new writer adds 1.
  void SendOne(size_t node) override;
  // Sends each write again, and expects it to count once.
  void Finish() override;

 private:
  Driver& world_;
  std::map<std::string, std::vector<replica::ClientRequest>> sent_;  // by key
};

// The only write of a new session, which adds 1 to a counter.
replica::ClientRequest IncrementByNewWriter(Driver& world,
                                            const std::string& key);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_DEVICES_H_

// Checks the count of complete copies (net/copy_census.h) against what the
// nodes hold.
//
// A copy that counts has every event that all owners once had, unless no
// running node has it any more. In the end, exactly the owners count.
#ifndef DOVETAIL_TESTS_SIM_JUDGE_COPY_WATCH_H_
#define DOVETAIL_TESTS_SIM_JUDGE_COPY_WATCH_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "net/copy_census.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class CopyWatch {
 public:
  explicit CopyWatch(Driver& world)
      : world_(world), stable_(world.partitions()) {}

  // Checks each second in which all running nodes use the same ring.
  void Start();
  // Requires: the cluster has converged.
  void Finish();

 private:
  net::CopyCensus CountAt(size_t id);
  void Check(replica::PartitionId partition,
             const replica::PartitionCopies& copies);

  Driver& world_;
  // By partition: the events that all owners once had on stable storage.
  std::vector<crdt::EventSet> stable_;
  int64_t checked_us_ = 0;
  uint64_t unsafe_rings_ = 0;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_JUDGE_COPY_WATCH_H_

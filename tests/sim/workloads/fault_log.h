// When the cluster was last disturbed, and how. The promises about availability
// hold only outside such times.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_FAULT_LOG_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_FAULT_LOG_H_

#include <cstddef>
#include <vector>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class FaultLog {
 public:
  explicit FaultLog(Driver& world) : world_(world), processes_(world.size()) {}

  // Call it far more often than faults begin and end.
  void Look();

  // The following are about a call from `began` until now.

  // Whether a majority of every partition's owners has answered promptly.
  bool HasPromptMajorities(absl::Duration began) const {
    return began > disturbed_at_ + kNoticedAfter;
  }
  // Whether, moreover, no node has crashed. One may have stopped cleanly.
  bool HasNoCrash(absl::Duration began) const {
    return HasPromptMajorities(began) && began > crashed_at_ + kNoticedAfter;
  }
  // Whether, moreover, no node has stopped or started.
  bool IsCalm(absl::Duration began) const {
    return HasNoCrash(began) && began > changed_at_ + kNoticedAfter;
  }
  // Whether a network partition was known all along, and `node` has a peer.
  bool IsOnWritableSide(size_t node, absl::Duration began) const;

 private:
  static constexpr absl::Duration kNoticedAfter = absl::Milliseconds(2'500);

  size_t PeersOf(size_t node) const;

  Driver& world_;
  std::vector<crdt::ActorId> processes_;
  absl::Duration disturbed_at_;
  absl::Duration crashed_at_;
  absl::Duration changed_at_;
  absl::Duration whole_at_;  // when no link was cut
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_FAULT_LOG_H_

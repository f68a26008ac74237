// What the operator of a cluster with votes does outside the plan: before and
// after the faults.
#ifndef DOVETAIL_TESTS_SIM_WORLD_VOTING_OPERATOR_H_
#define DOVETAIL_TESTS_SIM_WORLD_VOTING_OPERATOR_H_

#include <optional>
#include <string>

#include "absl/time/time.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class VotingOperator {
 public:
  explicit VotingOperator(Driver& world) : world_(world) {}

  // Configures the autopilot, as soon as that is possible.
  void Start();
  // Call each second once the faults have ended. It discards staged changes,
  // and forces a commit if the cluster is stuck in a way that the manual
  // allows. Returns what the autopilot still waits for; empty once it has been
  // idle for a while.
  std::string Attend();
  // What the manual prescribes when an edge waits for nodes that stay out. An
  // operator learns of that from the health reports, so one must say it.
  void RemoveOutNodes();

 private:
  std::string Activity() const;
  bool MayForce() const;

  Driver& world_;
  absl::Duration busy_at_;
  std::optional<replica::RingStamp> last_ring_;
  absl::Duration ring_seen_at_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_VOTING_OPERATOR_H_

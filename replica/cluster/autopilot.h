// The timing of one node's autopilot. Every node surveys the cluster each
// second (autopilot_survey.h). It plans the steps that are due
// (autopilot_plan.h) after a delay that grows with its rank, so normally only
// the first member proposes.
#ifndef DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_H_
#define DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_H_

#include <optional>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "replica/cluster/autopilot_survey.h"
#include "replica/cluster/ring_plan.h"

namespace dovetail::replica {

inline constexpr absl::Duration kAutopilotPeriod = absl::Seconds(1);

// How long this node leaves a proposal to the members before it.
absl::Duration ProposalDelay(const ClusterSnapshot& cluster);

class Autopilot {
 public:
  // Returns the plan to propose now, if any.
  std::optional<Plan> Tick(ClusterSnapshot cluster, absl::Duration now);

  const AutopilotStatus& status() const { return status_; }

 private:
  std::optional<Plan> PlanFirstStep(const ClusterSnapshot& cluster);

  absl::Duration last_tick_ = -absl::InfiniteDuration();
  // Since then this node has been running, and has seen no outage or hold.
  absl::Duration observing_since_;
  // What is due, and for which ring and settings.
  std::vector<AutopilotStep> steps_;
  std::pair<RingStamp, Stamp> basis_;
  absl::Duration plan_at_;
  std::optional<AutopilotWait> refusal_;  // if none of steps_ has passed
  AutopilotStatus status_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_H_

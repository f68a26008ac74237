// Turns a step of the autopilot into a plan, unless that would weaken the
// cluster or overfill a disk. A pure function; it computes several rings.
#ifndef DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_PLAN_H_
#define DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_PLAN_H_

#include <variant>

#include "absl/time/time.h"
#include "replica/cluster/autopilot_survey.h"
#include "replica/cluster/ring_plan.h"

namespace dovetail::replica {

// Joins and drains change weights in steps of about this long, because a dead
// node cannot be taken out until the transfers of the previous ring have ended.
inline constexpr absl::Duration kAutopilotStepTime = absl::Hours(2);

std::variant<Plan, AutopilotWait> PlanStep(const ClusterSnapshot& cluster,
                                           const AutopilotStep& step);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_PLAN_H_

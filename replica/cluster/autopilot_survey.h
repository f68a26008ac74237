// Which membership changes are due, or why the autopilot waits. A pure function
// that computes no ring, so it is cheap enough to run every second.
#ifndef DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_SURVEY_H_
#define DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_SURVEY_H_

#include <optional>
#include <string>
#include <vector>

#include "replica/cluster/cluster_snapshot.h"

namespace dovetail::replica {

struct AutopilotWait {
  std::string reason;  // one word; the manual lists them
  std::string text;
};

// An empty step only records the members' present disks.
struct AutopilotStep {
  std::vector<NodeId> dead;
  std::vector<NodeId> joins;  // also members below their full weight
  std::vector<NodeId> drains;

  std::string Describe(const ClusterSnapshot& cluster) const;
  friend bool operator==(const AutopilotStep&, const AutopilotStep&) = default;
};

struct AutopilotSurvey {
  std::vector<AutopilotStep> steps;   // alternatives, the preferred one first
  std::optional<AutopilotWait> wait;  // why something else is not among them
  // Time that nodes are down now does not count towards `dead-after`.
  bool suspended = false;
};

AutopilotSurvey SurveyCluster(const ClusterSnapshot& cluster);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_SURVEY_H_

#include "replica/cluster/autopilot.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <variant>

#include "crdt/hooks.h"
#include "replica/cluster/autopilot_plan.h"

namespace dovetail::replica {

absl::Duration ProposalDelay(const ClusterSnapshot& cluster) {
  const auto rank = static_cast<size_t>(
      std::ranges::count_if(cluster.nodes, [&](const auto& entry) {
        return entry.first < cluster.self && entry.second.in_ring &&
               entry.second.up_for;
      }));
  return 2 * kAutopilotPeriod * static_cast<int64_t>(std::bit_width(rank));
}

std::optional<Plan> Autopilot::Tick(ClusterSnapshot cluster,
                                    absl::Duration now) {
  const bool stalled =
      now - std::exchange(last_tick_, now) > 5 * kAutopilotPeriod;
  if (stalled) observing_since_ = now;
  for (auto& [id, node] : cluster.nodes) {
    if (node.down_for &&
        !DOVETAIL_MUTANT("autopilot: its clocks never restart"))
      node.down_for = std::min(*node.down_for, now - observing_since_);
  }
  AutopilotSurvey survey = SurveyCluster(cluster);
  if (survey.suspended) observing_since_ = now;

  const AutopilotSettings& settings = cluster.config.autopilot.settings();
  const std::pair basis(cluster.config.ring->stamp(), settings.changed);
  if (std::exchange(basis_, basis) != basis || survey.steps != steps_) {
    steps_ = std::move(survey.steps);
    plan_at_ = now + ProposalDelay(cluster);
    refusal_.reset();
    status_.next = steps_.empty() ? "" : steps_.front().Describe(cluster);
  }
  std::optional<Plan> plan;
  if (!steps_.empty() && now >= plan_at_) {
    plan = PlanFirstStep(cluster);
    // Planning costs O(members * partitions) on the event loop.
    plan_at_ = now + 2 * kAutopilotPeriod +
               absl::Microseconds(200 * cluster.nodes.size() *
                                  cluster.ring.partitions());
  }
  const AutopilotWait wait =
      (steps_.empty() ? survey.wait : refusal_).value_or(AutopilotWait());
  status_.reason = wait.reason;
  status_.waiting = wait.text;
  status_.state = !settings.on                               ? "off"
                  : cluster.wall_ms < settings.hold_until_ms ? "held"
                                                             : "on";
  return plan;
}

std::optional<Plan> Autopilot::PlanFirstStep(const ClusterSnapshot& cluster) {
  refusal_.reset();
  status_.next.clear();
  for (const AutopilotStep& step : steps_) {
    auto outcome = PlanStep(cluster, step);
    if (Plan* const plan = std::get_if<Plan>(&outcome)) {
      refusal_.reset();
      status_.next = step.Describe(cluster);
      return std::move(*plan);
    }
    if (!refusal_) refusal_ = std::get<AutopilotWait>(std::move(outcome));
  }
  return std::nullopt;
}

}  // namespace dovetail::replica

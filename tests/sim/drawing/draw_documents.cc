// The faults of the profiles `documents` and `queries`.
#include <cstdint>
#include <vector>

#include "tests/sim/disks/disk_faults.h"
#include "tests/sim/drawing/draw.h"

namespace dovetail::sim {

void DrawDocumentFaults(Plan& plan) {
  const int64_t duration = plan.options.duration_us;
  // Some faults are timed by the oracle's operations.
  for (uint32_t i = 0; i < 6; ++i) {
    AddOperation(plan, i % 3, duration * i / 6, "counter add exact 1 w=1", 0,
                 2 * kS);
  }
  DrawFaults(plan, "swarm", /*moving=*/true);
  DrawVotingEvents(plan);
  // Only a run that keeps acknowledged writes can show a lost insert.
  const bool keeps_writes =
      !Stream(plan.seed, "losses").OneIn(plan.options.queries != 0 ? 2 : 5);
  std::erase_if(plan.events, [&](const PlanEvent& it) {
    return it.at_us > duration || it.kind == EventKind::kDamage ||
           it.kind == EventKind::kClockJump ||
           (keeps_writes &&
            (LosesRows(it.kind) || it.kind == EventKind::kFailSync));
  });
  for (PlanEvent& it : plan.events) {
    if (keeps_writes &&
        (it.kind == EventKind::kCrash || it.kind == EventKind::kRestartAll))
      it.value = 0;  // no power loss
  }
}

}  // namespace dovetail::sim

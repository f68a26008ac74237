// The faults of the profiles `documents` and `queries`.
#include <algorithm>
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

void UseTtlWorkload(Plan& plan) {
  Stream chance(plan.seed, "ttls");
  PlanOptions& options = plan.options;
  options.documents = 0;
  options.ttls = 1;
  if (chance.OneIn(5)) {
    plan.events.clear();
    options = {};
    options.ttls = kTtlsWithoutFaults;
    options.redis = 1;
    options.nodes = chance.Between(1, 5);
    options.owners = std::min<int64_t>(options.nodes, 3);
    options.inline_leaves_max = chance.LogBetween(1, 16);
    options.duration_us = 12 * kS;
    options.workload_pause_us = 30 * kMs;
  }
  options.drift_ppm = 0;
  options.offset_ms = chance.Half() ? chance.LogBetween(1, 100) : 0;
  options.expiry_agreement_ms = 400;
  options.expiry_grace_ms = chance.LogBetween(800, 5'000);
}

}  // namespace dovetail::sim

// The profile `promises`: default settings, and one ordinary fault at a time.
#include <cstdint>

#include "tests/sim/drawing/draw.h"

namespace dovetail::sim {
namespace {

// Between two faults: hints are delivered, and replicas have caught up.
constexpr int64_t kRepairUs = 5 * kS;

// Returns how long it lasts.
int64_t DrawOrdinaryFault(Plan& plan, Stream& chance, int64_t at_us) {
  const auto nodes = static_cast<uint32_t>(plan.options.nodes);
  const uint32_t node = chance.Below32(nodes);
  const int64_t lasts = chance.Between(200 * kMs, 2'500 * kMs);
  switch (chance.Below(9)) {
    case 0:
      AddFault(plan, EventKind::kStop, node, 0, at_us, lasts, kStopAfterPeers);
      return lasts + kS;
    case 1: {  // it returns to a backlog
      const int64_t backlog = chance.Between(300 * kMs, 1'500 * kMs);
      AddFault(plan, EventKind::kStop, node, 0, at_us, lasts);
      AddFault(plan, EventKind::kStarve, node, 0, at_us + lasts, backlog);
      return lasts + backlog;
    }
    case 2:
      AddFault(plan, EventKind::kStarve, node, 0, at_us, lasts);
      return lasts;
    case 3:
      AddFault(plan, chance.Half() ? EventKind::kPause : EventKind::kFreeze,
               node, 0, at_us, lasts);
      return lasts;
    case 4:
      AddFault(plan, EventKind::kCrash, node, 0, at_us, lasts,
               chance.Half() ? 1000 : 0);
      return lasts;
    case 5:
      AddFault(plan, EventKind::kRestartAll, 0, 0, at_us, lasts, 1000);
      return lasts;
    case 6:  // as when connections break with messages in flight
      for (uint32_t each = 0; each < nodes; ++each)
        AddFault(plan, EventKind::kFade, each, 0, at_us, lasts / 8);
      AddFault(plan, EventKind::kBurst, 0, 0, at_us, lasts / 8, 100);
      return lasts;
    default: {
      const int64_t side = chance.Between(1, (int64_t{1} << nodes) - 2);
      AddFault(plan, EventKind::kSplit, 0, 0, at_us, 2 * lasts, side);
      return 2 * lasts;
    }
  }
}

}  // namespace

void DrawPromises(Plan& plan) {
  Stream chance(plan.seed, "promises");
  PlanOptions& options = plan.options = LanOptions();
  options.promises = options.ring = 1;
  options.protocol5 = chance.OneIn(8) ? 0 : 1;  // during an upgrade
  options.fsync_default = 1;
  options.nodes = chance.Between(3, 5);
  options.owners = 3;
  options.partitions = 2;
  options.gossip_period_us = kS;
  options.newborn_patience_us = 5 * kS;
  options.sync_period_max_us = 8 * kS;
  options.probe_permille = 0;
  options.workload_pause_us = 10 * kMs;
  options.fsync_us = chance.LogBetween(100, 5 * kMs);
  // Slow and fast clocks, which no promise depends on.
  if (chance.Half()) options.offset_ms = chance.LogBetween(100, 60'000);
  int64_t at_us = 3 * kS;
  for (int i = 0; i < 2; ++i) {
    at_us += DrawOrdinaryFault(plan, chance, at_us) + (i == 0 ? kRepairUs : kS);
  }
  options.duration_us = at_us;
}

}  // namespace dovetail::sim

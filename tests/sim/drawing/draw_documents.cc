// The faults of the profiles `documents` and `queries`.
#include <algorithm>
#include <cstdint>
#include <utility>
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

namespace {

// A plan without a ring, and without faults that lose acknowledged writes.
void DrawRestore(Plan& plan, Stream& chance) {
  const PlanOptions drawn = std::exchange(plan.options, {});
  PlanOptions& options = plan.options;
  options.restores = chance.OneIn(4) ? 1 : kRestoreIntoNewCluster;
  options.nodes = chance.Between(2, 6);
  options.owners = std::min<int64_t>(options.nodes - 1, 3);
  for (const auto same :
       {&PlanOptions::partitions, &PlanOptions::inline_leaves_max,
        &PlanOptions::sync_chunk_bytes, &PlanOptions::log_bytes_max,
        &PlanOptions::duration_us, &PlanOptions::workload_pause_us,
        &PlanOptions::delay_mean_us, &PlanOptions::loss_permille,
        &PlanOptions::redis, &PlanOptions::buggify, &PlanOptions::ttls})
    options.*same = drawn.*same;
  options.backup_at_us =
      chance.Between(options.duration_us / 3, options.duration_us * 2 / 3);
  std::erase_if(plan.events, [](const PlanEvent& it) {
    return !it.is_fault() || it.in ||
           (it.kind != EventKind::kCrash && it.kind != EventKind::kPause &&
            it.kind != EventKind::kCutPair && it.kind != EventKind::kIsolate);
  });
  for (PlanEvent& it : plan.events) {
    if (it.kind == EventKind::kCrash) it.value = 0;  // no power loss
  }
  // Its backup lacks the latest extensions.
  AddFault(plan, EventKind::kIsolate, 0, 0, options.backup_at_us - kS, kS);
}

}  // namespace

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
  } else if (chance.OneIn(4)) {
    DrawRestore(plan, chance);
  }
  options.drift_ppm = 0;
  options.offset_ms = chance.Half() ? chance.LogBetween(1, 100) : 0;
  options.expiry_agreement_ms = 400;
  options.expiry_grace_ms = chance.LogBetween(800, 5'000);
  options.ttl_overwrites = 1;
  if (options.ttls == kTtlsWithoutFaults && chance.Half())
    options.tcp_links = 1;
  options.old_rows_until_us = 0;
  if (options.ttls != kTtlsWithoutFaults && chance.OneIn(8)) {
    // It accepts writes for a while without knowing the features.
    const auto last = static_cast<uint32_t>(options.nodes - 1);
    const int64_t until_us = options.duration_us / 2;
    // Founders that remove each other before they meet form two clusters.
    std::erase_if(plan.events, [until_us](const PlanEvent& it) {
      return it.kind == EventKind::kCommit && it.at_us <= until_us;
    });
    AddFault(plan, EventKind::kIsolate, last, 0, 0, until_us);
  }
}

}  // namespace dovetail::sim

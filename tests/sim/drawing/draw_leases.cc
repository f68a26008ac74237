// Plans with Redis commands, and the choice of workloads.
#include <algorithm>
#include <cstdint>
#include <memory>

#include "tests/sim/drawing/draw.h"
#include "tests/sim/world/seat.h"
#include "tests/sim/world/sim_ring.h"

namespace dovetail::sim {
namespace {

// After a fault, until the next one counts as a single fault: summaries have
// gone round, and logs are synced.
constexpr int64_t kRecoveryUs = 4 * kS;

class LeaseFaults {
 public:
  explicit LeaseFaults(Plan& plan) : plan_(plan) {}

  void Run() {
    for (int i = 0; i < (single_ ? 3 : 12); ++i) {
      if (single_) Add(EventKind::kExpectLeases, 0, 0);
      const int64_t lasts =
          chance_.Between(1, chance_.OneIn(3) ? 300 * kMs : 3'500 * kMs);
      DrawFault(lasts);
      at_ += single_ ? lasts + kRecoveryUs : chance_.Between(0, 2'500 * kMs);
    }
    if (single_) Add(EventKind::kExpectLeases, 0, 0);
    plan_.options.duration_us = at_ + (single_ ? 1 : kRecoveryUs);
  }

 private:
  void Add(EventKind kind, uint32_t node, int64_t lasts, int64_t value = 0) {
    AddFault(plan_, kind, node, 0, at_, lasts, value);
  }

  // Mostly one that is a leaseholder, or soon will be.
  uint32_t DrawVictim() {
    const auto owners =
        first_->Owners(static_cast<replica::PartitionId>(chance_.Below(2)));
    return chance_.Half()   ? SeatOf(owners[0])
           : chance_.Half() ? SeatOf(owners[chance_.Below(owners.size())])
                            : chance_.Below32(nodes_);
  }

  void DrawFault(int64_t lasts) {
    const uint32_t node = DrawVictim();
    switch (chance_.Below(single_ ? 7 : 10)) {
      case 0:
      case 1:
        return Crash(node, lasts);
      case 2:
        return Add(EventKind::kFreeze, node, lasts);
      case 3:
        return Cut(node, 1, lasts);
      case 4:
        return Add(
            chance_.OneIn(3) ? EventKind::kDiskFull : EventKind::kFailCommit,
            node, lasts);
      case 5:
        return Add(EventKind::kStarve, node, lasts);
      case 6:
        return MoveOwners();
      case 7:
        return Crash(frail_, lasts);
      default:
        return Cut(node, nodes_ - 1, lasts);
    }
  }

  void Crash(uint32_t node, int64_t lasts) {
    if (chance_.Half()) {  // amid many writes that only some have heard of
      Add(EventKind::kFade, node, 30 * kMs);
      Add(EventKind::kBurst, 0, 30 * kMs, 30);
      at_ += 30 * kMs;
    }
    Add(EventKind::kCrash, node, lasts,
        (single_ || node == frail_) && !chance_.OneIn(3) ? 1000 : 0);
  }

  void Cut(uint32_t node, uint32_t peers, int64_t lasts) {
    const uint32_t first = chance_.Below32(nodes_ - 1);
    const bool outwards = chance_.Half();
    const EventKind kind =
        chance_.Half() ? EventKind::kCutPair : EventKind::kCutOneWay;
    for (uint32_t i = 0; i < peers; ++i) {
      const uint32_t peer = (node + 1 + (first + i) % (nodes_ - 1)) % nodes_;
      AddFault(plan_, kind, outwards ? node : peer, outwards ? peer : node, at_,
               lasts);
    }
  }

  // To three nodes, of which the others hear one by one.
  void MoveOwners() {
    const uint32_t first = chance_.Below32(nodes_);
    for (uint32_t i = 0; i < nodes_; ++i) {
      const uint32_t node = (first + i) % nodes_;
      AddFault(plan_, EventKind::kStage, 0, node, at_, 0,
               kStageWeight + (i < 3 ? 8 * chance_.Between(50, 200) : 0));
      if (node != 0)
        Add(EventKind::kMissConfigs, node, chance_.Between(0, 800 * kMs));
    }
    at_ += 1;
    Add(EventKind::kCommit, 0, 0);
    Add(EventKind::kBurst, 0, 1'500 * kMs, 100);
    if (single_)
      at_ += 2 * kRecoveryUs;  // until gossip says that it has settled
  }

  Plan& plan_;
  Stream chance_{plan_.seed, "lease faults"};
  const std::shared_ptr<const replica::Placement> first_ =
      FirstPlacement(plan_);
  const uint32_t nodes_ = static_cast<uint32_t>(plan_.options.nodes);
  const bool single_ = plan_.options.single_faults != 0;
  // Where faults overlap, only this one loses power: what two owners lose
  // together is not promised.
  const uint32_t frail_ = DrawVictim();
  int64_t at_ = kRecoveryUs + plan_.options.votes * kRecoveryUs;
};

void DrawRedisWorkloads(Stream& chance, PlanOptions& options) {
  do {
    const uint64_t choice = chance.Below(5);
    (choice < 3    ? options.redis_commands
     : choice == 3 ? options.redis_queues
                   : options.redis_connections) = 1;
  } while (chance.OneIn(4));
  if (chance.Half()) options.home_back_after_us = 1 * kS;
}

void DrawLeaseOptions(Plan& plan) {
  Stream chance(plan.seed, "leases");
  PlanOptions& options = plan.options = LanOptions();
  options.nodes = chance.Between(3, 6);
  options.owners = 3;
  options.partitions = 2;
  options.ring = 1;
  options.votes = chance.Between(0, 1);
  options.gossip_period_us = 1 * kS;
  options.workload_pause_us = 15 * kMs;
  options.probe_permille = 0;
  options.sync_period_max_us = 8 * kS;
  const uint64_t kind = chance.Below(3);
  options.single_faults = kind == 0 ? 1 : 0;
  options.strict = kind == 1 ? 1 : 0;
  options.buggify = kind != 0 && chance.OneIn(4) ? 1 : 0;
  if (!chance.OneIn(3))
    options.loss_permille = options.duplicate_permille = options.late_permille =
        chance.Between(0, 60);
  DrawRedisWorkloads(chance, options);
  if (Stream(plan.seed, "redis histories").Half()) options.redis_histories = 2;
  if (options.redis_queues != 0) options.inline_leaves_max = 2;
  if (chance.OneIn(5)) {
    options.short_writers = options.fold_writers_min = 1;
    options.narrow_entries_max = 2;
    options.checkpoint_deltas = 8;  // only what has left the log is folded
  }
  if (options.single_faults == 0 && chance.OneIn(4)) {
    options.regions = 3;
    options.owners = 1;
    options.region_round_trip_us = chance.Between(20 * kMs, 500 * kMs);
    options.gossip_period_us = 2 * kS;
  }
}

// Leases treat the two differently (replica/commands/doubts.h).
void TurnCrashesIntoStops(Plan& plan) {
  Stream chance(plan.seed, "clean stops");
  for (PlanEvent& event : plan.events) {
    if (event.kind == EventKind::kCrash && event.value == 0 && chance.Half())
      event.kind = EventKind::kStop;
  }
}

}  // namespace

void DrawLeases(Plan& plan) {
  DrawLeaseOptions(plan);
  LeaseFaults(plan).Run();
  TurnCrashesIntoStops(plan);
}

void DrawConditions(Plan& plan) {
  Stream chance(plan.seed, "conditions");
  DrawLeaseOptions(plan);
  PlanOptions& options = plan.options;
  options.conditions = 1;
  if (Stream(plan.seed, "members").Half())
    options.members = options.protocol5 = 1;
  options.single_faults = 0;
  // Otherwise Redis commands share the leases, and their checks need clocks.
  const bool alone = !chance.OneIn(4);
  if (alone) {
    options.redis = options.redis_commands = options.redis_queues =
        options.redis_connections = options.redis_histories = 0;
    options.drift_ppm = chance.Half() ? chance.LogBetween(1, 300'000) : 0;
  }
  LeaseFaults(plan).Run();
  TurnCrashesIntoStops(plan);
  if (!alone) return;
  constexpr int64_t kYearMs = int64_t{365} * 86'400'000;
  if (chance.Half()) options.offset_ms = chance.LogBetween(1, kYearMs);
  for (uint64_t jumps = chance.Below(4); jumps > 0; --jumps) {
    const uint32_t node = chance.Below32(static_cast<uint32_t>(options.nodes));
    const int64_t at = chance.Between(0, options.duration_us);
    const int64_t by = chance.LogBetween(1, kYearMs);
    AddFault(plan, EventKind::kClockJump, node, 0, at, 0,
             chance.Half() ? by : -by);
  }
}

void DrawWorkloads(Plan& plan) {
  Stream chance(plan.seed, "workloads");
  PlanOptions& options = plan.options;
  const auto has = [&](auto is_such) {
    return std::ranges::any_of(plan.events, is_such);
  };
  // Their final checks expect that requests succeed.
  if (options.requests_in_flight_max < PlanOptions().requests_in_flight_max ||
      has([](const PlanEvent& it) { return it.kind == EventKind::kDamage; }))
    return;
  if (options.votes != 0 && chance.Half()) options.strict_reads = 1;
  if (chance.OneIn(8)) options.short_writers = 1;
  const bool has_right_clocks = options.offset_ms + options.drift_ppm == 0 &&
                                !has([](const PlanEvent& it) {
                                  return it.kind == EventKind::kClockJump;
                                });
  if (Stream(plan.seed, "offline").Half() && options.redis != 0 &&
      has_right_clocks)
    options.offline_writes = 1;
  if (Stream(plan.seed, "documents").Half() && options.redis != 0)
    options.documents = has_right_clocks ? 2 : 1;
  if (Stream(plan.seed, "queries").OneIn(3) && options.votes != 0)
    options.queries = has_right_clocks ? 2 : 1;
  // Within a region, leases need short round trips (docs/limits.md).
  if (4 * options.delay_mean_us > 50 * kMs) return;
  if (Stream(plan.seed, "conditions").OneIn(3)) options.conditions = 1;
  if (options.conditions != 0) TurnCrashesIntoStops(plan);
  if (options.redis == 0) return;
  if (chance.OneIn(options.votes != 0 ? 2 : 4))
    DrawRedisWorkloads(chance, options);
  if (Stream(plan.seed, "redis histories").OneIn(4))
    options.redis_histories = has_right_clocks ? 2 : 1;
  const bool loses_power = has([](const PlanEvent& it) {
    return it.kind == EventKind::kFailSync ||
           ((it.kind == EventKind::kCrash ||
             it.kind == EventKind::kRestartAll) &&
            it.value > 0);
  });
  if (options.strict_reads != 0 && options.strict != 0 && !loses_power)
    options.strict_reads = 2;
}

}  // namespace dovetail::sim

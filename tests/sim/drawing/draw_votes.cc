// Plans in which the cluster votes on its rings.
#include <algorithm>
#include <cstdint>

#include "tests/sim/disks/disk_faults.h"
#include "tests/sim/drawing/draw.h"

namespace dovetail::sim {
namespace {

// The founders meet and vote on their first ring meanwhile.
constexpr int64_t kFoundingUs = 4 * kS;

class AutopilotDrawer {
 public:
  explicit AutopilotDrawer(Plan& plan) : plan_(plan) {}

  void Run() {
    // Those that join are down until then.
    for (auto node = nodes_ - static_cast<uint32_t>(plan_.options.joiners);
         node < nodes_; ++node)
      AddFault(plan_, EventKind::kCrash, node, 0, 0,
               chance_.Between(1, plan_.options.duration_us - kFoundingUs));
    for (int64_t at = kFoundingUs; at < plan_.options.duration_us;
         at += chance_.Between(0, 7 * kS))
      chance_.Half() ? Fail(at) : Operate(at);
  }

 private:
  void Fail(int64_t at) {
    const uint32_t node = chance_.Below32(nodes_);
    const int64_t lasts =
        chance_.Between(10 * kMs, chance_.Half() ? 2 * kS : 15 * kS);
    const auto add = [&](EventKind kind, int64_t value) {
      AddFault(plan_, kind, node, 0, at, lasts, value);
    };
    switch (chance_.Below(8)) {
      case 0:
        if (plan_.options.regions > 1 && chance_.Half())
          return add(EventKind::kCutRegion, 0);
        return add(EventKind::kSplit,
                   chance_.Between(1, (int64_t{1} << nodes_) - 2));
      case 1:
        for (uint32_t peer = 0; peer < nodes_; ++peer) {
          if (peer != node && !chance_.OneIn(3))
            AddFault(plan_, EventKind::kCutPair, node, peer, at, lasts);
        }
        return;
      case 2:
        return add(EventKind::kPause, 0);
      case 3:
        return add(EventKind::kFailSaves, chance_.Between(0, 1));
      case 4:
        // Some node must keep the configuration.
        if (wipes_++ < wipes_max_)
          add(EventKind::kWipe, wipes_ > 2 || chance_.OneIn(3) ? 1 : 0);
        return;
      case 5:
        return add(EventKind::kForeign,
                   chance_.Between(0, chance_.Half() ? 5 : 59));
      default:
        return add(EventKind::kCrash,
                   loses_power_ && chance_.Half() ? 1000 : 0);
    }
  }

  void Operate(int64_t at) {
    const uint32_t node = chance_.Below32(nodes_);
    const uint32_t subject = chance_.Below32(nodes_);
    const int64_t number = chance_.Between(1, 5);
    const uint64_t choice = chance_.Below(10);
    // Faults matter most during a vote and a transfer.
    if (chance_.Half())
      Fail(at + chance_.Between(0, choice < 4 ? 4 * kS : 8 * kMs));
    if (choice < 4)
      return AddFault(plan_, EventKind::kDrain, node, subject, at, 0);
    const int64_t change = choice == 4 ? kStageReplicas + 8 * number
                           : choice == 5
                               ? kStageRegionReplicas + 8 * number
                               : kStageWeight + 8 * (20 * number * number);
    for (const uint32_t where : {node, subject}) {
      AddFault(plan_, EventKind::kStage, where, subject, at, 0, change);
      AddFault(plan_, EventKind::kCommit, where, 0, at + 1, 0);
      AddFault(plan_, EventKind::kAbort, where, 0, at + 20 * kMs, 0);
      if (chance_.Half()) return;
    }
  }

  Plan& plan_;
  Stream chance_{plan_.seed, "autopilot faults"};
  const uint32_t nodes_ = static_cast<uint32_t>(plan_.options.nodes);
  const bool loses_power_ = chance_.Half();
  const uint64_t wipes_max_ = chance_.Below(4);
  uint64_t wipes_ = 0;
};

}  // namespace

void DrawVotingOptions(Plan& plan, bool always) {
  Stream chance(plan.seed, "votes");
  PlanOptions& options = plan.options;
  if (options.ring == 0 || !(chance.Half() || always)) return;
  options.votes = options.founders = options.tcp_links = 1;
  options.autopilot = chance.OneIn(4) && !always ? 0 : 1;
  options.steady_us = chance.Between(1 * kS, 2 * kS);
  options.dead_after_us = chance.Between(1 * kS, 5 * kS);
  options.old_rows_until_us = 0;
  options.gossip_period_us = std::min(options.gossip_period_us, 1 * kS);
  options.duration_us = std::max(options.duration_us, 20 * kS);
  if (!chance.OneIn(4)) return;
  options.reported_partition_bytes =
      8'000;  // joins and drains take several steps
  options.reported_transfer_rate = 1;
}

void DrawVotingEvents(Plan& plan) {
  PlanOptions& options = plan.options;
  if (options.votes == 0) return;
  Stream chance(plan.seed, "voting events");
  const bool founded_in_peace = !chance.OneIn(4);
  for (PlanEvent& event : plan.events) {
    if (event.kind == EventKind::kCrash && event.value == 0 &&
        chance.OneIn(3)) {
      event.kind = EventKind::kForeign;
      event.value = chance.Between(0, 17);
    }
    // It could take out the last owner whose rows are intact.
    if (event.kind == EventKind::kDamage) options.autopilot = 0;
    if (event.is_fault() && event.at_us > 0 && event.at_us < kFoundingUs &&
        founded_in_peace)
      event.at_us += kFoundingUs;
  }
  // An upgrade from 0.4.0, perhaps in the middle of a transfer.
  if (Stream upgrade(plan.seed, "upgrade");
      options.autopilot == 0 && upgrade.Half())
    options.unvoted_until_us = upgrade.Between(1 * kS, options.duration_us);
  const auto nodes = static_cast<uint32_t>(options.nodes);
  for (uint64_t n = chance.Below(3); n > 0; --n) {
    const int64_t at = chance.Between(kFoundingUs, options.duration_us);
    const uint32_t node = chance.Below32(nodes);
    AddFault(plan, EventKind::kDrain, node, chance.Below32(nodes), at, 0);
    if (!chance.OneIn(4)) continue;
    AddFault(plan, EventKind::kPauseTransfers, node, 0, at, 0, 1);
    AddFault(plan, EventKind::kPauseTransfers, node, 0,
             at + chance.Between(1, 10 * kS), 0);
  }
}

void DrawAutopilotOptions(Plan& plan) {
  Stream chance(plan.seed, "autopilot");
  PlanOptions& options = plan.options = LanOptions();
  options.ring = options.strict = options.strict_reads = options.removals_read =
      1;
  options.regions = chance.Between(1, 2);
  options.zones = 3;
  options.joiners = chance.Between(0, 3);
  options.nodes = 2 + options.regions + options.joiners + chance.Between(0, 3);
  options.owners = chance.OneIn(3) ? chance.Between(1, 5) : 3;
  options.partitions = 2 * chance.Between(1, 2);
  options.shards = chance.Between(1, 2);
  options.checkpoint_deltas = 8;  // only what has left the log is folded
  options.sync_period_max_us = 8 * kS;
  options.scrub_rows_per_round = 20;
  options.probe_permille = 10;
  options.duration_us = 50 * kS;
  if (chance.Half())
    options.loss_permille = options.duplicate_permille = options.late_permille =
        chance.Between(0, 50);
  if (options.regions > 1 && chance.OneIn(3)) {  // prone to regional gaps
    options.regions = 3;
    options.owners = 1;
    ++options.nodes;
  }
}

void DrawAutopilotFaults(Plan& plan) { AutopilotDrawer(plan).Run(); }

}  // namespace dovetail::sim

#include "tests/sim/world/fault_injector.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/partition/object_codec.h"
#include "tests/sim/disks/disk_faults.h"

namespace dovetail::sim {

void FaultInjector::Inject(const PlanEvent& event) {
  switch (event.kind) {
    case EventKind::kOperation:
      return;  // run by the checker
    case EventKind::kWipe:
    case EventKind::kRestore:
    case EventKind::kLie:
    case EventKind::kClone:
      return ReplaceDisk(event);
    case EventKind::kForeign:
      return StartForeignNode(event);
    case EventKind::kFailSaves:
    case EventKind::kWriteStall:
    case EventKind::kFreeze:
    case EventKind::kStarve:
    case EventKind::kFade:
    case EventKind::kMissConfigs:
      return Hinder(event);
    case EventKind::kDrain:
    case EventKind::kAbort:
    case EventKind::kPauseTransfers:
    case EventKind::kBurst:
    case EventKind::kExpectLeases:
      return Operate(event);
    case EventKind::kCrash:
    case EventKind::kStop:
    case EventKind::kRestartAll:
    case EventKind::kBackup:
    case EventKind::kPause:
    case EventKind::kSlow:
    case EventKind::kClockJump:
    case EventKind::kCheckpoint:
      return StrikeProcess(event);
    case EventKind::kCutOneWay:
    case EventKind::kCutPair:
    case EventKind::kIsolate:
    case EventKind::kSplit:
    case EventKind::kFlap:
    case EventKind::kClog:
    case EventKind::kBlink:
    case EventKind::kReplay:
    case EventKind::kWithhold:
    case EventKind::kCutZone:
    case EventKind::kCutRegion:
    case EventKind::kHealLinks:
      return StrikeNetwork(event);
    case EventKind::kStage:
      return cluster_.Stage(event.node, event.peer, event.value);
    case EventKind::kCommit:
      return cluster_.Commit(event.node, event.value != 0);
    case EventKind::kBucket:
      return cluster_.SetBucket(event.node, BucketSaysOf(event.value));
    case EventKind::kRights:
      return cluster_.ChangeRights(event.node, RightsSayOf(event.value));
    case EventKind::kFailCommit:
    case EventKind::kFailSync:
    case EventKind::kDiskFull:
    case EventKind::kSlowDisk:
    case EventKind::kReadError:
    case EventKind::kCorruptRow:
    case EventKind::kDamage:
      return StrikeDisk(event);
    case EventKind::kSyncNow:
      return cluster_.Control(event.node, [&](replica::Shard& shard) {
        shard.StartSync(replica::NodeId{event.peer},
                        {absl::Microseconds(scheduler_.now_us()), 0});
      });
  }
}

void FaultInjector::StrikeProcess(const PlanEvent& event) {
  Node& node = cluster_.node(event.node);
  switch (event.kind) {
    case EventKind::kCrash:
      return cluster_.Crash(event.node, event.value, event.for_us);
    case EventKind::kStop:
      if (event.value == kStopAfterPeers) return StopAfterPeers(event);
      return cluster_.Stop(event.node, event.for_us);
    case EventKind::kRestartAll:
      for (uint32_t id = 0; id < cluster_.size(); ++id) {
        cluster_.Crash(id, event.value,
                       chance_.Between(1, std::max<int64_t>(event.for_us, 1)));
      }
      return;
    case EventKind::kBackup:
      node.backup = SimDisk(node.disk);
      return;
    case EventKind::kCheckpoint:
      return cluster_.Control(
          event.node, [](replica::Shard& shard) { shard.CheckpointAll(); });
    case EventKind::kPause:
      return cluster_.Pause(event.node, event.for_us);
    case EventKind::kSlow:
      node.slow_until_us = scheduler_.now_us() + event.for_us;
      node.slow_step_us = event.value;
      return;
    default:
      node.clock.offset_ms += event.value;
      return;
  }
}

// As net/admin/leave_homes.h does.
void FaultInjector::StopAfterPeers(const PlanEvent& event) {
  Node& node = cluster_.node(event.node);
  if (!node.running()) return;
  node.is_stopping = true;
  const auto is_quiet = std::make_shared<bool>(true);
  cluster_.Control(event.node, [is_quiet](replica::Shard& shard) {
    *is_quiet &= shard.LeaveHomes();
  });
  scheduler_.After(100'000, [this, event, is_quiet, &node] {
    if (!*is_quiet && !stopped_) return StopAfterPeers(event);
    if (!stopped_) cluster_.Stop(event.node, event.for_us);
    scheduler_.After(event.for_us, [&node] { node.is_stopping = false; });
  });
}

void FaultInjector::StrikeNetwork(const PlanEvent& event) {
  const uint32_t node = event.node;
  const uint32_t peer = event.peer;
  const int64_t until = scheduler_.now_us() + event.for_us;
  switch (event.kind) {
    case EventKind::kCutOneWay:
      return cluster_.CutBetween(node, peer, event.for_us);
    case EventKind::kCutPair:
      cluster_.CutBetween(node, peer, event.for_us);
      return cluster_.CutBetween(peer, node, event.for_us);
    case EventKind::kIsolate:
      return Split(uint64_t{1} << node, event.for_us);
    case EventKind::kSplit:
      return Split(static_cast<uint64_t>(event.value), event.for_us);
    case EventKind::kFlap:
      return Flap(node, peer, std::max<int64_t>(event.value, 1'000), until);
    case EventKind::kClog:
      return cluster_.network().Clog(node, peer, until);
    case EventKind::kBlink:
      return cluster_.Blink(node, peer);
    case EventKind::kReplay:
      return cluster_.network().Replay(node, peer);
    case EventKind::kCutZone:
      return CutOff(cluster_.ZoneMates(event.node), event);
    case EventKind::kCutRegion:
      return CutOff(cluster_.RegionMates(event.node), event);
    case EventKind::kHealLinks:
      return cluster_.HealLinks();
    default:
      return checker_.Withhold(peer, event.value);
  }
}

void FaultInjector::Split(uint64_t side, int64_t for_us) {
  for (uint32_t a = 0; a < cluster_.size(); ++a) {
    for (uint32_t b = 0; b < cluster_.size(); ++b) {
      const bool crosses = ((side >> a) & 1) != ((side >> b) & 1);
      if (a != b && crosses) cluster_.CutBetween(a, b, for_us);
    }
  }
}

// A zone or region, from all others.
void FaultInjector::CutOff(uint64_t place, const PlanEvent& event) {
  for (uint32_t in = 0; in < cluster_.size(); ++in) {
    for (uint32_t out = 0; out < cluster_.size(); ++out) {
      if (((place >> in) & 1) == 0 || ((place >> out) & 1) != 0) continue;
      if (event.value != 2) cluster_.CutBetween(in, out, event.for_us);
      if (event.value != 1) cluster_.CutBetween(out, in, event.for_us);
    }
  }
}

void FaultInjector::Flap(uint32_t node, uint32_t peer, int64_t period_us,
                         int64_t until_us) {
  if (stopped_ || scheduler_.now_us() >= until_us) return;
  cluster_.CutBetween(node, peer, period_us / 2);
  cluster_.CutBetween(peer, node, period_us / 2);
  scheduler_.After(period_us, [this, node, peer, period_us, until_us] {
    Flap(node, peer, period_us, until_us);
  });
}

void FaultInjector::StrikeDisk(const PlanEvent& event) {
  Node& node = cluster_.node(event.node);
  const int64_t now = scheduler_.now_us();
  switch (event.kind) {
    case EventKind::kFailCommit: {
      node.disk_failed_ever = true;
      const bool reappears = event.value != 0;
      node.disk.FailCommit(
          1,
          reappears ? absl::DataLossError("the disk failed a write")
                    : absl::ResourceExhaustedError("the disk is full"),
          reappears ? FailedBatch::kReappears : FailedBatch::kGone);
      // After such a failure no write is trusted; somebody restarts it.
      if (reappears) {
        scheduler_.After(event.for_us, [this, id = event.node] {
          if (!stopped_) cluster_.Crash(id, 0, 100'000);
        });
        node.needs_restart = true;
      }
      return;
    }
    case EventKind::kFailSync:
      node.disk_failed_ever = true;
      cluster_.history().OnPowerLoss(event.node);  // which takes the same
      return node.disk.FailSync(absl::DataLossError("fsync failed"));
    case EventKind::kDiskFull:
      (event.value == 0 ? node.disk_full_until_us : node.disk_short_until_us) =
          now + event.for_us;
      node.admitted_while_short = event.value == 1
                                      ? replica::SpaceUse::kRepair
                                      : replica::SpaceUse::kRemoval;
      return;
    case EventKind::kSlowDisk:
      node.disk_slow_until_us = now + event.for_us;
      node.disk_slow_us = event.value;
      return;
    case EventKind::kDamage:
      cluster_.history().OnUndetectedLoss();
      cluster_.CrashWithDisk(event.node, event.for_us);
      for (uint64_t rows = 1 + chance_.Below(3); rows > 0; --rows) {
        DamageRow(node);
      }
      return;
    default:
      return SpoilRow(event);
  }
}

void FaultInjector::DamageRow(Node& node) {
  const SimDisk::Keys& rows = node.disk.keys(replica::Family::kRows);
  if (rows.empty()) return;
  const auto row = std::next(
      rows.begin(), static_cast<std::ptrdiff_t>(chance_.Below(rows.size())));
  node.disk_failed_ever = true;
  if (chance_.Half() || row->second.empty()) {
    return node.disk.Damage(row->first, std::nullopt);
  }
  std::string value = row->second;
  char& byte = value[chance_.Below(value.size())];
  uint64_t bit = chance_.Below(8);
  // Nothing covers an entry's kind, 0 or 1, in rows from before the upgrade.
  if (plan_.options.old_rows_until_us > 0 && !replica::HasCheckByte(value) &&
      (byte == 0 || byte == 1) && bit == 0)
    bit = 1;
  byte = static_cast<char>(byte ^ (1 << bit));
  node.disk.Damage(row->first, std::move(value));
}

void FaultInjector::SpoilRow(const PlanEvent& event) {
  Node& node = cluster_.node(event.node);
  // Mostly a row of some object, else an entry of the log or of the index.
  replica::Family family =
      chance_.OneIn(3) ? replica::Family::kLog : replica::Family::kRows;
  // The index can only be unreadable: what it says stands in its keys.
  if (event.kind == EventKind::kReadError && chance_.OneIn(4)) {
    family = replica::Family::kIndex;
  }
  const SimDisk::Keys& rows = node.disk.keys(family);
  if (rows.empty()) return;
  auto row = rows.begin();
  std::advance(row, static_cast<std::ptrdiff_t>(chance_.Below(rows.size())));
  if (event.kind == EventKind::kCorruptRow && chance_.Half()) {
    node.disk.GarbleRead(family, row->first);
  } else {
    node.disk.FailRead(family, row->first);
  }
  node.disk_failed_ever = true;
  if (event.kind == EventKind::kCorruptRow) {
    node.disk.MarkBad();
  } else {
    node.row_unreadable = true;
    scheduler_.After(event.for_us, [this, id = event.node] {
      if (!stopped_ && cluster_.node(id).row_unreadable) {
        cluster_.Crash(id, 0, 100'000);
      }
    });
  }
}

void FaultInjector::ReplaceDisk(const PlanEvent& event) {
  Node& node = cluster_.node(event.node);
  SimDisk disk;  // also what a restore gives if there is no backup yet
  if (event.kind == EventKind::kClone) disk = cluster_.node(event.peer).disk;
  if (event.kind != EventKind::kClone && event.kind != EventKind::kWipe &&
      node.backup)
    disk = *node.backup;
  // With votes, these keep the node's other files, and get a new disk ID.
  if (plan_.options.votes != 0 &&
      (event.kind == EventKind::kLie || event.value == 1)) {
    disk.SetFile(node.disk.file());
    node.disk_state = replica::DiskState::kLostSyncedWrites;
  } else if (!disk.file().empty()) {
    cluster_.history().OnUndetectedLoss();
  }
  cluster_.ReplaceDisk(event.node, std::move(disk), event.for_us);
}

void FaultInjector::StartForeignNode(const PlanEvent& event) {
  if (plan_.options.votes == 0) return;
  cluster_.Crash(event.node, 0, event.for_us);
  cluster_.drops_gossip = [this](size_t from, size_t to, const auto& message) {
    return std::ranges::any_of(foreigners_, [&](ForeignNode& it) {
      return it.Receive(from, to, message);
    });
  };
  scheduler_.After(event.for_us / 2, [this, event] {
    if (!driver_.runs(event.node))
      foreigners_.emplace_back(driver_, event.node, event.value);
  });
}

void FaultInjector::Hinder(const PlanEvent& event) {
  Node& node = cluster_.node(event.node);
  const int64_t until = scheduler_.now_us() + event.for_us;
  if (event.kind == EventKind::kFreeze) node.freezes_for_us = event.for_us;
  if (event.kind == EventKind::kStarve) node.starved_until_us = until;
  if (event.kind == EventKind::kFade) node.fades_until_us = until;
  if (event.kind == EventKind::kMissConfigs)
    node.misses_configs_until_us = until;
  if (event.kind == EventKind::kWriteStall) {
    node.stalled_until_us = until;
    node.write_pressure = static_cast<double>(event.value) / 1000;
  }
  if (event.kind != EventKind::kFailSaves) return;
  node.machine.stores_rings = false;
  node.machine.stores_votes = event.value == 0;
  scheduler_.At(until, [&node] {
    node.machine.stores_rings = node.machine.stores_votes = true;
  });
}

void FaultInjector::Operate(const PlanEvent& event) {
  if (event.kind == EventKind::kBurst)
    return workloads_.Burst(event.value, absl::Microseconds(event.for_us));
  if (event.kind == EventKind::kExpectLeases) {
    if (driver_.homeless_at() >= driver_.now() - absl::Milliseconds(500))
      driver_.Violate(
          "a partition has no leaseholder, although the cluster has had time "
          "to recover");
    return;
  }
  if (!driver_.runs(event.node) || plan_.options.ring == 0) return;
  cluster_.control(event.node)
      .QueueCommand([this, event](replica::Cluster& cluster,
                                  absl::Duration now) {
        if (event.kind == EventKind::kAbort) return cluster.Abort(now);
        if (event.kind == EventKind::kPauseTransfers)
          return cluster.PauseTransfers(
              event.value != 0,
              cluster_.node(event.node).clock.WallMs(scheduler_.now_us()), now);
        driver_.Trace("drain: " + cluster.voting()
                                      .Drain(absl::StrCat("n", event.peer), now)
                                      .ToString());
      });
}

}  // namespace dovetail::sim

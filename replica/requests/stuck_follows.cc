#include "replica/requests/stuck_follows.h"

#include <algorithm>

namespace dovetail::replica {
namespace {

// Delta sync brings what another owner has well within this time.
constexpr absl::Duration kStuckAfter = absl::Seconds(10);
// A follower that waits asks each owner more often than this.
constexpr absl::Duration kGoneAfter = absl::Seconds(60);

}  // namespace

bool StuckFollows::GoesOn(PartitionId partition, const Wait& wait) const {
  return core_.steady < wait.asked + kGoneAfter &&
         !core_.Get(partition).applied().Covers(wait.event);
}

void StuckFollows::OnBehind(PartitionId partition,
                            const crdt::EventSet& lacking) {
  const auto wait = waits_.find(partition);
  if (wait != waits_.end() && GoesOn(partition, wait->second)) {
    if (lacking.Contains(wait->second.event)) wait->second.asked = core_.steady;
    return;
  }
  lacking.ForEachRun([&](const crdt::DotRun& run) {
    waits_[partition] = {{run.actor, run.first}, core_.steady, core_.steady};
    return false;
  });
}

uint32_t StuckFollows::CountPartitions() const {
  if (core_.placement.awaited().empty()) return 0;
  return static_cast<uint32_t>(
      std::ranges::count_if(waits_, [this](const auto& it) {
        const auto& [partition, wait] = it;
        return wait.asked >= wait.since + kStuckAfter &&
               GoesOn(partition, wait);
      }));
}

}  // namespace dovetail::replica

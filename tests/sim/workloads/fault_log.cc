#include "tests/sim/workloads/fault_log.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace dovetail::sim {

size_t FaultLog::PeersOf(size_t node) const {
  size_t peers = 0;
  for (uint32_t peer = 0; peer < world_.size(); ++peer) {
    if (peer != node &&
        !world_.sim().network().IsCut(static_cast<uint32_t>(node), peer))
      ++peers;
  }
  return peers;
}

void FaultLog::Look() {
  const absl::Duration now = world_.now();
  size_t down = 0;
  bool is_cut = false;
  for (size_t id = 0; id < world_.size(); ++id) {
    const Node& node = world_.node(id);
    down += node.running() ? 0 : 1;
    is_cut |= PeersOf(id) + 1 < world_.size();
    if (std::max({node.paused_until_us, node.frozen_until_us,
                  node.starved_until_us, node.fades_until_us}) >
        world_.sim().now_us())
      disturbed_at_ = now;
    if (std::exchange(processes_[id], world_.process(id)) == world_.process(id))
      continue;
    changed_at_ = now;
    // Before the upgrade has finished, peers are not told of a stop.
    if (!node.running() &&
        (!node.is_stopping || world_.sim().options().protocol5 == 0))
      crashed_at_ = now;
  }
  if (is_cut || down > 1) disturbed_at_ = now;
  if (!is_cut) whole_at_ = now;
}

bool FaultLog::IsOnWritableSide(size_t node, absl::Duration began) const {
  return began > whole_at_ + kNoticedAfter && PeersOf(node) > 0;
}

}  // namespace dovetail::sim

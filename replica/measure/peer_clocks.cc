#include "replica/measure/peer_clocks.h"

#include <algorithm>
#include <cstdlib>

#include "absl/container/inlined_vector.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

// Two clocks that were right then drift apart by less than half a second.
constexpr absl::Duration kKnownFor = absl::Hours(1);
// The latest clock of so long counts; then what is heard next.
constexpr absl::Duration kLatestOf = absl::Minutes(1);
// A reading is doubted if it is this far behind both the node's own clock and
// the reading before it.
constexpr int64_t kUsualDelayMs = 50;
constexpr absl::Duration kDoubtedFor = absl::Milliseconds(500);
// A peer may have queued a message shortly before this process started.
constexpr absl::Duration kQueuedBeforeStart = absl::Seconds(2);

int64_t BaseOf(uint64_t wall_ms, Now now) {
  return static_cast<int64_t>(wall_ms) - absl::ToInt64Milliseconds(now.steady);
}

}  // namespace

void PeerClocks::Heard(NodeId peer, uint64_t wall_ms, Now now,
                       absl::Duration uptime) {
  if (wall_ms == 0) return;
  Clock heard{BaseOf(wall_ms, now), now.steady};
  const auto last = clocks_.find(peer);
  const bool has_last = last != clocks_.end();
  if (has_last && heard.base_ms < last->second.base_ms &&
      now.steady - last->second.heard < kLatestOf)
    return;
  const int64_t own_ms = BaseOf(now.wall_ms, now);
  const std::optional<int64_t> earlier_ms = Find(peer, now);
  const int64_t behind_ms =
      std::min(own_ms, earlier_ms.value_or(own_ms)) - heard.base_ms;
  const bool may_be_delayed =
      absl::Milliseconds(behind_ms) <= uptime + kQueuedBeforeStart ||
      DOVETAIL_MUTANT("ttl: a node starts by its own fast clock");
  if (behind_ms > kUsualDelayMs && may_be_delayed &&
      !DOVETAIL_MUTANT("ttl: a delayed message sets the clock back")) {
    heard.earlier_ms = earlier_ms;
    heard.doubted_until = has_last && last->second.doubted_until > now.steady
                              ? last->second.doubted_until
                              : now.steady + kDoubtedFor;
  }
  clocks_[peer] = heard;
}

std::optional<int64_t> PeerClocks::Find(NodeId peer, Now now) const {
  const auto it = clocks_.find(peer);
  if (it == clocks_.end() || now.steady - it->second.heard > kKnownFor)
    return std::nullopt;
  const Clock& clock = it->second;
  return now.steady < clock.doubted_until ? clock.earlier_ms : clock.base_ms;
}

std::optional<int64_t> PeerClocks::OffsetMs(NodeId peer, Now now) const {
  const std::optional<int64_t> base_ms = Find(peer, now);
  if (!base_ms) return std::nullopt;
  return *base_ms - BaseOf(now.wall_ms, now);
}

uint64_t PeerClocks::Time(Now now) const {
  absl::InlinedVector<int64_t, 16> offsets = {0};
  const int64_t own_base_ms = BaseOf(now.wall_ms, now);
  const absl::Duration oldest = now.steady - kKnownFor;
  for (const auto& [peer, clock] : clocks_) {
    if (clock.heard < oldest) continue;
    int64_t base_ms = clock.base_ms;
    // A delay only makes a reading early, and the own clock may have gone back.
    if (now.steady < clock.doubted_until)
      base_ms = std::max(base_ms, clock.earlier_ms.value_or(own_base_ms));
    offsets.push_back(base_ms - own_base_ms);
  }
  if (DOVETAIL_MUTANT("expiry: by this node's clock alone")) return now.wall_ms;
  const auto middle =
      offsets.begin() + static_cast<int64_t>(offsets.size() - 1) / 2;
  std::nth_element(offsets.begin(), middle, offsets.end());
  return static_cast<uint64_t>(
      std::max<int64_t>(0, static_cast<int64_t>(now.wall_ms) + *middle));
}

PeerClocks::Agreement PeerClocks::Ask(NodeId self,
                                      absl::Span<const NodeId> peers,
                                      absl::Duration within, Now now) const {
  size_t all = 1;
  size_t agree = 1;
  size_t differ = 0;
  for (const NodeId peer : peers) {
    if (peer == self) continue;
    ++all;
    const std::optional<int64_t> offset = OffsetMs(peer, now);
    if (!offset) continue;
    const bool near = absl::Milliseconds(std::abs(*offset)) <= within;
    agree += near ? 1 : 0;
    differ += near ? 0 : 1;
  }
  if (2 * agree > all) return Agreement::kAgrees;
  return 2 * (all - differ) > all ? Agreement::kUnknown : Agreement::kDiffers;
}

bool PeerClocks::KnowsMost(NodeId self, absl::Span<const NodeId> peers,
                           Now now) const {
  const size_t all = 1 + peers.size() - std::ranges::count(peers, self);
  size_t known = 1;
  for (const NodeId peer : peers) {
    if (2 * known > all) break;
    known += peer != self && Find(peer, now) ? 1 : 0;
  }
  return 2 * known > all;
}

}  // namespace dovetail::replica

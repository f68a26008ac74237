#include "replica/cluster/round_trip_meter.h"

#include <algorithm>
#include <cstddef>
#include <variant>

#include "absl/status/statusor.h"

namespace dovetail::replica {
namespace {

constexpr size_t kSamplesKept = 3;
// The fixed timers allow for this much.
constexpr absl::Duration kLanRoundTripMax = absl::Milliseconds(5);
constexpr absl::Duration kPingTimeout = absl::Seconds(3);
constexpr absl::Duration kPingPeriodMin = absl::Seconds(10);
constexpr absl::Duration kRecheckAfter = absl::Seconds(1);

bool DiffersNoticeably(absl::Duration a, absl::Duration b) {
  return absl::AbsDuration(a - b) >=
         std::max(kLanRoundTripMax, std::min(a, b) / 8);
}

}  // namespace

void RoundTripMeter::Schedule(NodeId peer, absl::Duration at) {
  due_.erase({std::exchange(peers_[peer].due_at, at), peer});
  if (at != absl::InfiniteDuration()) due_.emplace(at, peer);
}

void RoundTripMeter::OnUnreachable(NodeId peer) {
  Schedule(peer, absl::InfiniteDuration());
  peers_[peer].awaited = 0;
}

std::vector<Ping> RoundTripMeter::TakePings(absl::Duration now) {
  std::vector<Ping> pings;
  while (next_deadline() <= now) {
    const NodeId id = due_.begin()->second;
    Schedule(id, now + kPingTimeout);
    Peer& peer = peers_[id];
    peer.awaited = next_sequence_++;
    peer.sent_at = now;
    pings.push_back({peer.awaited, id});
  }
  return pings;
}

std::optional<absl::Duration> RoundTripMeter::OnGossip(NodeId from,
                                                       absl::string_view bytes,
                                                       absl::Duration now) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || found->second.awaited == 0) return std::nullopt;
  Peer& peer = found->second;
  const absl::StatusOr<GossipMessage> message = DecodeGossip(bytes);
  const auto* const ack =
      message.ok() ? std::get_if<PingAck>(&message->body) : nullptr;
  if (ack == nullptr || ack->seq != peer.awaited) return std::nullopt;
  peer.awaited = 0;

  absl::Duration sample = now - peer.sent_at;
  if (sample < kLanRoundTripMax) sample = absl::ZeroDuration();
  if (peer.samples.size() == kSamplesKept)
    peer.samples.erase(peer.samples.begin());
  peer.samples.push_back(sample);
  const absl::Duration last = peer.reported.value_or(absl::ZeroDuration());
  Schedule(from,
           now + (DiffersNoticeably(sample, last)
                      ? kRecheckAfter
                      : std::max(kPingPeriodMin, absl::Seconds(due_.size()))));

  const absl::Duration estimate = std::ranges::min(peer.samples);
  if (peer.reported && !DiffersNoticeably(estimate, last)) return std::nullopt;
  return peer.reported = estimate;
}

}  // namespace dovetail::replica

#include "replica/cluster/round_trip_meter.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <utility>

#include "absl/time/time.h"

namespace dovetail::replica {
namespace {

TEST_CASE("RoundTripMeter: it reports distance, but not pauses or jitter") {
  constexpr NodeId kPeer{1};
  constexpr int64_t kNothing = -1;
  RoundTripMeter meter;
  meter.OnReachable(kPeer, {});
  const std::pair<int64_t, int64_t> samples[] = {
      {2, 0},         {900, kNothing}, {1, kNothing},  {80, kNothing},
      {85, kNothing}, {82, 80},        {84, kNothing}, {30, 30}};
  for (const auto& [took_ms, reported_ms] : samples) {
    const absl::Duration sent = meter.next_deadline();
    PingAck ack;
    ack.seq = meter.TakePings(sent).at(0).seq + 1;
    CHECK_FALSE(
        meter.OnGossip(kPeer, EncodeGossip({ack, {}}), sent).has_value());
    --ack.seq;
    const auto reported = meter.OnGossip(kPeer, EncodeGossip({ack, {}}),
                                         sent + absl::Milliseconds(took_ms));
    CHECK(reported.value_or(absl::Milliseconds(kNothing)) ==
          absl::Milliseconds(reported_ms));
  }
  meter.OnUnreachable(kPeer);
  CHECK(meter.next_deadline() == absl::InfiniteDuration());
}

TEST_CASE("Round trips: nodes that are gone do not slow the pings down") {
  constexpr NodeId kPeer{7};
  RoundTripMeter meter;
  for (uint64_t id = 100; id < 1000; ++id) {
    meter.OnReachable(NodeId{id}, {});
    meter.OnUnreachable(NodeId{id});
  }
  meter.OnReachable(kPeer, {});
  PingAck ack;
  ack.seq = meter.TakePings({}).at(0).seq;
  meter.OnGossip(kPeer, EncodeGossip({ack, {}}), {});
  CHECK(meter.next_deadline() == absl::Seconds(10));
}

}  // namespace
}  // namespace dovetail::replica

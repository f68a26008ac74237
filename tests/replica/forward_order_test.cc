// Forwarded writes keep the order of their call, and outlast a clean stop.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <variant>

#include "tests/replica/default_levels.h"
#include "tests/sim/world/seat.h"

namespace dovetail::replica::forward_order {
namespace {

constexpr uint32_t kNonOwner = 3;

uint32_t ReceiverOfForward(Cluster& cluster) {
  const auto found =
      std::ranges::find_if(cluster.network(), [](const auto& it) {
        return std::holds_alternative<Forward>(it.message.body);
      });
  REQUIRE(found != cluster.network().end());
  return sim::SeatOf(found->to);
}

TEST_CASE("Forwarding: a lost write is not overtaken by the next of its call") {
  DefaultLevels world;
  const auto begin = [&](const std::string& value) {
    WriteRequest write{{WriteTo("k", value)}};
    write.pipeline = 1;
    return world.cluster.Submit(kNonOwner, write, {});
  };
  const RequestId earlier = begin("earlier");
  world.cluster.network().clear();
  const RequestId later = begin("later");
  CHECK(world.Await(earlier).ok());
  CHECK(world.Await(later).ok());
  CHECK(ToString(world.Settled(WriteTo("k", "").object).view) == R"("later")");
}

TEST_CASE("Forwarding: a node stops after the writes that are on their way") {
  DefaultLevels world;
  const RequestId id = world.Begin(kNonOwner, {Count("k", 1)});
  const uint32_t stopping = ReceiverOfForward(world.cluster);
  Shard& shard = world.cluster.at(stopping);
  CHECK_FALSE(shard.LeaveHomes());
  CHECK(world.Await(id).ok());
  CHECK(shard.LeaveHomes());
  world.Begin(kNonOwner, {Count("k", 1)});
  CHECK(ReceiverOfForward(world.cluster) != stopping);
}

}  // namespace
}  // namespace dovetail::replica::forward_order

// A removal that could not look at the other owners does not succeed.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/limits.h"
#include "replica/maybe.h"
#include "tests/replica/default_levels.h"
#include "tests/sim/world/seat.h"

namespace dovetail::replica::blind_removals {
namespace {

using crdt::Type;
using crdt::Verb;

const crdt::Operation kWrite = WriteTo("k", "secret");
const crdt::Operation kDelete = Op(Type::kRegister, Verb::kDelete, "k");

TEST_CASE("Blind removals: a node that has just been cut off refuses") {
  for (const bool has_older_value : {false, true}) {
    CAPTURE(has_older_value);
    DefaultLevels world;
    if (has_older_value) REQUIRE(world.Write(1, {WriteTo("k", "older")}).ok());
    REQUIRE(world.Write(1, {kWrite}, {0}).ok());
    const absl::Status refused = world.Write(0, {kDelete}, {1, 2, 3}).status();
    CHECK_MESSAGE(absl::IsUnavailable(refused), refused.ToString());
    CHECK_FALSE(MayHaveTakenEffect(refused));
    CHECK(world.Settled(kWrite.object).view.present);
  }
}

TEST_CASE("Blind removals: a side without an owner refuses") {
  DefaultLevels world;
  REQUIRE(world.Write(1, {kWrite}).ok());
  for (const uint32_t owner : {0, 1, 2}) world.cluster.Part(owner, 3);
  const absl::Status refused = world.Write(3, {kDelete}).status();
  CHECK(absl::IsUnavailable(refused));
  CHECK_FALSE(MayHaveTakenEffect(refused));
}

TEST_CASE("Blind removals: a retry succeeds only once a majority has it") {
  DefaultLevels world;
  REQUIRE(world.Write(1, {kWrite}).ok());
  // Only its coordinator applies the first attempt.
  REQUIRE(world.cluster.Write(0, kDelete).ok());
  world.cluster.network().clear();
  const WriteReply retried = world.Write(0, {kDelete}).value();
  REQUIRE(retried.receipt.nodes.size() >= 2);
  for (const NodeId node : retried.receipt.nodes)
    CHECK(world.cluster.Show(sim::SeatOf(node), Type::kRegister, "k") ==
          "absent");
}

TEST_CASE("Blind removals: what is too large to read can still be removed") {
  crdt::Operation part = Op(Type::kMap, Verb::kWrite, "k");
  part.value = std::string(crdt::kValueBytesMax, 'x');
  for (const bool has_missed_it : {false, true}) {
    CAPTURE(has_missed_it);
    DefaultLevels world;
    std::vector<uint64_t> silent;
    if (has_missed_it) silent = {0};
    for (size_t i = 0; i <= crdt::kReplyBytesMax / part.value.size(); ++i) {
      part.fields = {{"large", Type::kMap}, {absl::StrCat(i), Type::kRegister}};
      REQUIRE(world.Write(1, {part}, silent).ok());
    }
    CHECK(world.Write(0, {Op(Type::kMap, Verb::kDelete, "k")}).ok());
    CHECK_FALSE(world.Settled(part.object).view.present);
  }
}

}  // namespace
}  // namespace dovetail::replica::blind_removals

// An overwrite replaces what was acknowledged before it, through any node.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "replica/maybe.h"
#include "tests/replica/default_levels.h"
#include "tests/replica/expiring.h"

namespace dovetail::replica::overwrites {
namespace {

using crdt::Type;
using crdt::Verb;
using Operations = DefaultLevels::Operations;

crdt::Operation With(Type type, Verb verb, std::string value) {
  crdt::Operation operation = Op(type, verb, "k");
  if (crdt::HasElements(type)) {
    operation.elements = {std::move(value)};
  } else if (verb == Verb::kAdd) {
    operation.amount = std::stoi(value);
  } else {
    operation.value = std::move(value);
  }
  return operation;
}

crdt::Operation InMap(crdt::Operation operation) {
  operation.fields = {{"f", std::exchange(operation.object.type, Type::kMap)}};
  return operation;
}

TEST_CASE("Overwrites: a lagging coordinator with a slow clock replaces") {
  struct Case {
    crdt::Operation first;
    crdt::Operation second;
    std::string result;
  };
  const Case cases[] = {
      {WriteTo("k", "old"), WriteTo("k", "new"), R"("new")"},
      {InMap(WriteTo("k", "old")), InMap(WriteTo("k", "new")),
       R"({f:register: "new"})"},
      {With(Type::kJson, Verb::kWrite, R"({"a":1})"),
       With(Type::kJson, Verb::kWrite, R"({"b":2})"), R"({"b":2})"},
      {With(Type::kMultiValue, Verb::kWrite, "old"),
       With(Type::kMultiValue, Verb::kWrite, "new"), R"({"new"})"},
      {With(Type::kRemoveSet, Verb::kRemove, "bob"),
       With(Type::kRemoveSet, Verb::kAdd, "bob"), "{bob}"},
      {With(Type::kString, Verb::kAdd, "5"),
       With(Type::kString, Verb::kWrite, "100"), R"("100")"},
  };
  for (const Case& one : cases) {
    for (const bool has_protocol_5 : {false, true}) {
      INFO("case ", &one - cases, ", protocol-5: ", has_protocol_5);
      DefaultLevels world(has_protocol_5);
      world.cluster.SetClock(0, absl::Milliseconds(-200));
      REQUIRE(world.Write(1, {one.first}, {0}).ok());
      REQUIRE(world.Write(0, {one.second}).ok());
      CHECK(ToString(world.Settled(one.first.object).view) == one.result);
    }
  }
}

TEST_CASE("Overwrites: a shorter TTL replaces one that was missed") {
  for (const crdt::Operation& write :
       {WriteTo("k", "v"), With(Type::kJson, Verb::kWrite, "{}"),
        AddTo("k", {"a"}), Count("k", 1)}) {
    const Type type = write.object.type;
    CAPTURE(crdt::TypeName(type));
    const auto ttl = [&](absl::Duration in) {
      return Operations{write, expiring::ExpireIn(type, "k", in)};
    };
    DefaultLevels world;
    REQUIRE(world.Write(1, ttl(absl::Hours(100)), {0}).ok());
    const uint64_t now_ms = world.cluster.now().wall_ms;
    REQUIRE(world.Write(0, ttl(absl::Hours(1))).ok());
    CHECK(world.Settled(write.object).expires_ms == now_ms + 3'600'000);
  }
}

TEST_CASE("Overwrites: a register takes one round trip in a healthy cluster") {
  DefaultLevels world;
  REQUIRE(world.Write(1, {WriteTo("k", "old")}).ok());
  const RequestId id = world.Begin(0, {WriteTo("k", "new")});
  for (int hop = 0; hop < 2; ++hop) {
    for (size_t left = world.cluster.network().size(); left > 0; --left)
      world.cluster.Deliver(0);
  }
  CHECK(world.cluster.Take(id).value().body.ok());
}

TEST_CASE("Overwrites: concurrent ones leave one of their values") {
  DefaultLevels world;
  const crdt::Operation first = With(Type::kJson, Verb::kWrite, R"({"a":1})");
  const RequestId one = world.Begin(0, {first});
  const RequestId other =
      world.Begin(1, {With(Type::kJson, Verb::kWrite, R"({"b":2})")});
  REQUIRE(world.Await(one).ok());
  REQUIRE(world.Await(other).ok());
  const std::string value = ToString(world.Settled(first.object).view);
  CHECK((value == R"({"a":1})" || value == R"({"b":2})"));
}

TEST_CASE("Overwrites: the last of a pipeline stays, also after conflicts") {
  DefaultLevels world;
  world.cluster.SetClock(0, absl::Milliseconds(-200));
  const crdt::Operation old = WriteTo("k", "old");
  REQUIRE(world.Write(1, {old}, {0}).ok());
  const RequestId earlier = world.Begin(0, {WriteTo("k", "earlier")});
  const RequestId later = world.Begin(0, {WriteTo("k", "later")});
  // The later one is acknowledged first.
  std::ranges::reverse(world.cluster.network());
  CHECK(world.Await(earlier).ok());
  CHECK(world.Await(later).ok());
  CHECK(ToString(world.Settled(old.object).view) == R"("later")");
}

TEST_CASE("Overwrites: one whose read is not answered has no effect") {
  DefaultLevels world;
  const crdt::Operation write = With(Type::kString, Verb::kWrite, "100");
  const absl::Status refused = world.Write(0, {write}, {1, 2, 3}).status();
  CHECK(absl::IsUnavailable(refused));
  CHECK_FALSE(MayHaveTakenEffect(refused));
  CHECK_FALSE(world.Settled(write.object).view.present);
}

TEST_CASE("Overwrites: a fallback node does not overtake a healthy owner") {
  DefaultLevels world;
  world.cluster.Crash(2);
  const RequestId id = world.Begin(0, {WriteTo("k", "v")});
  world.cluster.DeliverAll([](const auto& it) { return it.to == NodeId{1}; });
  CHECK(world.Await(id).value().receipt.stand_ins.empty());
  // It counts once that owner is late.
  const WriteReply late = world.Write(0, {WriteTo("k", "w")}, {1}).value();
  CHECK(late.receipt.stand_ins == std::vector{NodeId{3}});
}

}  // namespace
}  // namespace dovetail::replica::overwrites

// A removal without a token removes what a read at its R would show.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"
#include "tests/replica/cluster.h"
#include "tests/replica/moving.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

// Node 0 misses `write`.
void WriteBehindItsBack(Cluster& cluster, const crdt::Operation& write) {
  REQUIRE(cluster.Write(1, write).ok());
  cluster.DeliverAll([](const auto& sent) { return sent.to == NodeId{0}; });
  cluster.network().clear();
}

RequestOptions RemovingAt(uint32_t r) {
  RequestOptions options = Cluster::W(1);
  options.read = Level::Count(r);
  return options;
}

std::vector<std::pair<crdt::Operation, crdt::Operation>> WritesAndRemovals() {
  crdt::Operation field = Op(Type::kMap, Verb::kWrite, "k");
  field.fields = {{"f", Type::kRegister}};
  crdt::Operation remove_field = Op(Type::kMap, Verb::kRemoveField, "k");
  remove_field.child = field.fields.front();
  return {{AddTo("k", {"a"}), RemoveFrom("k", {"a"})},
          {AddTo("k", {"a"}), Op(Type::kSet, Verb::kClear, "k")},
          {WriteTo("k", "v"), Op(Type::kRegister, Verb::kDelete, "k")},
          {Count("k", 5), Op(Type::kCounter, Verb::kReset, "k")},
          {field, remove_field},
          {Op(Type::kEnableFlag, Verb::kEnable, "k"),
           Op(Type::kEnableFlag, Verb::kDisable, "k")},
          {Op(Type::kDisableFlag, Verb::kDisable, "k"),
           Op(Type::kDisableFlag, Verb::kEnable, "k")}};
}

TEST_CASE("Removal: it takes what its coordinator has missed, unless R is 1") {
  for (const auto& [write, removal] : WritesAndRemovals()) {
    for (const uint32_t r : {1, 2, 3}) {
      Cluster cluster(3);
      WriteBehindItsBack(cluster, write);
      const RequestId id = cluster.Begin(0, {removal}, RemovingAt(r));
      cluster.DeliverAll();
      REQUIRE(cluster.Settle());
      REQUIRE(cluster.Take(id).value().body.ok());
      crdt::ReadSpec spec;
      spec.object = write.object;
      CHECK(cluster.Read(2, spec)->view.present == (r == 1));
    }
  }
}

// Node 1 has just become the only owner, and has received nothing from node 0.
void MoveToEmptyOwner(Moving& world, const crdt::Operation& write) {
  world.cluster.Complete();
  world.Rounds(1);
  REQUIRE(world.cluster.Write(0, write).ok());
  world.cluster.DeliverAll();
  world.Place({2, {1}, {0}});
  world.cluster.network().clear();
}

// Otherwise a new owner would pass it on to a previous one.
RequestOptions AsForwarded() {
  RequestOptions options = RemovingAt(1);
  options.forwarded = true;
  return options;
}

TEST_CASE(
    "Removal: a new owner takes what it has not received, even at R = 1") {
  for (const auto& [write, removal] : WritesAndRemovals()) {
    const crdt::Verb verb = removal.verb;
    CAPTURE(crdt::VerbName(verb));
    Moving world({1, {0}}, 2);
    MoveToEmptyOwner(world, write);
    const RequestId id = world.cluster.Begin(1, {removal}, AsForwarded());
    world.Rounds(5);
    REQUIRE(world.cluster.Take(id).value().body.ok());
    crdt::ReadSpec spec;
    spec.object = write.object;
    CHECK_FALSE(world.cluster.Read(1, spec).value().view.present);
  }
}

TEST_CASE(
    "Removal: a new owner refuses a patch while no previous one answers") {
  crdt::Operation document = Op(Type::kJson, Verb::kWrite, "k");
  document.value = R"({"a":1})";
  crdt::Operation patch = Op(Type::kJson, Verb::kPatch, "k");
  patch.value = R"([{"op":"set","path":"/b","value":2}])";
  patch.positions.writer = 7;
  for (const bool is_known_down : {true, false}) {
    CAPTURE(is_known_down);
    Moving world({1, {0}}, 2);
    MoveToEmptyOwner(world, document);
    if (is_known_down) world.Part(0, 1);
    REQUIRE(world.cluster.Write(1, document, AsForwarded()).ok());
    const RequestId id = world.cluster.Begin(1, {patch}, AsForwarded());
    world.cluster.Advance(absl::Seconds(10));
    const absl::Status refused = world.cluster.Take(id).value().body.status();
    CHECK_MESSAGE(absl::IsUnavailable(refused), refused.ToString());
    CHECK_FALSE(MayHaveTakenEffect(refused));
  }
}

TEST_CASE("Removal: a write that is pipelined behind it stays") {
  Cluster cluster(3);
  WriteBehindItsBack(cluster, AddTo("k", {"a"}));
  cluster.Begin(0, {Op(Type::kSet, Verb::kDelete, "k")}, RemovingAt(2));
  cluster.Begin(0, {AddTo("k", {"b"})});
  cluster.DeliverAll();
  REQUIRE(cluster.Settle());
  CHECK(cluster.Show(2, Type::kSet, "k") == "{b}");
}

// Only reads get through, so a node learns that it lags but cannot catch up.
absl::Status AwaitWithoutSync(Cluster& cluster, RequestId id) {
  while (true) {
    if (const auto reply = cluster.Take(id)) return reply->body.status();
    cluster.DeliverAll([](const auto& sent) {
      return !std::holds_alternative<ReadQuery>(sent.message.body) &&
             !std::holds_alternative<ReadAnswer>(sent.message.body);
    });
    cluster.network().clear();
    cluster.Advance(absl::Milliseconds(1));
  }
}

// Clients resend whatever is refused with a retry delay.
TEST_CASE("Removal: the writes that are queued behind it share its refusal") {
  enum class Later { kWrite, kRead, kOtherKey, kOtherClient };
  for (const auto& [write, removal] : WritesAndRemovals()) {
    for (const Later later :
         {Later::kWrite, Later::kRead, Later::kOtherKey, Later::kOtherClient}) {
      // In its first second, a node adds a delay to most refusals.
      for (const int uptime : {0, 2}) {
        const crdt::Verb verb = removal.verb;
        INFO(crdt::VerbName(verb), ", later ", later, ", uptime ", uptime);
        Cluster cluster(3);
        cluster.Advance(absl::Seconds(uptime));
        cluster.DeliverAll();
        WriteBehindItsBack(cluster, write);
        RequestOptions options = RemovingAt(3);
        options.timeout = absl::Milliseconds(200);
        const RequestId id = cluster.Begin(0, {removal}, options);

        crdt::Operation next = write;
        if (later == Later::kOtherKey) next.object.key = "other";
        if (later == Later::kOtherClient) options.client = ClientTag{7};
        options.read = Level::Count(1);
        options.timeout = absl::Seconds(1);
        crdt::ReadSpec spec;
        spec.object = next.object;
        const RequestId second = later == Later::kRead
                                     ? cluster.BeginRead(0, spec, options)
                                     : cluster.Begin(0, {next}, options);

        const absl::Status refused = AwaitWithoutSync(cluster, id);
        CHECK(absl::IsUnavailable(refused));
        CHECK_FALSE(MayHaveTakenEffect(refused));
        CHECK(RetryAfterOf(refused).has_value());
        // Otherwise the retry would undo the later write.
        const absl::Status behind = AwaitWithoutSync(cluster, second);
        CHECK(behind.ok() == (later != Later::kWrite));
        CHECK(RetryAfterOf(behind).has_value() == (later == Later::kWrite));
      }
    }
  }
}

TEST_CASE("Removal: a write that times out behind it can be resent") {
  for (const bool is_exactly_once : {false, true}) {
    CAPTURE(is_exactly_once);
    Cluster cluster(3);
    WriteBehindItsBack(cluster, AddTo("k", {"a"}));
    cluster.Begin(0, {Op(Type::kSet, Verb::kDelete, "k")}, RemovingAt(3));
    WriteRequest write{{AddTo("k", {"b"})}};
    if (is_exactly_once) {
      crdt::SessionWriter writer(
          crdt::MakeActorId(crdt::ActorKind::kSession, 1));
      const auto once =
          writer.Prepare(write.operations, {Cluster::kWallStartMs, 0}).value();
      write = {once.operations, once.id};
    }
    RequestOptions hurried = Cluster::W(1);
    hurried.timeout = absl::Milliseconds(20);
    const absl::Status refused =
        AwaitWithoutSync(cluster, cluster.Submit(0, write, hurried));
    CHECK(absl::StrContains(refused.message(), "behind an earlier request"));
    CHECK_FALSE(MayHaveTakenEffect(refused));
    CHECK(RetryAfterOf(refused).has_value());
  }
}

TEST_CASE("Removal: it does not wait for replicas that cannot be reached") {
  Cluster cluster(3);
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  cluster.Part(0, 1);
  cluster.Part(0, 2);
  REQUIRE(cluster.Write(0, RemoveFrom("k", {"a"}), RemovingAt(2)).ok());
  CHECK(cluster.Show(0, Type::kSet, "k") == "{}");
}

}  // namespace
}  // namespace dovetail::replica

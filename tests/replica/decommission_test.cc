// Increments on a node that keeps running after it has left the ring.
#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/maybe.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

Placement RingOfFirst(uint32_t nodes, uint64_t epoch) {
  std::vector<Placement::Member> members;
  Placement::Row row;
  for (uint32_t node = 0; node < nodes; ++node) {
    members.push_back({NodeId{node}, absl::StrCat("n", node), "", ""});
    row.nodes.push_back(NodeId{node});
  }
  row.owners = 2;
  return {epoch, members, {row}, 0};
}

// C has added to "c", and was then isolated and removed, which it does not know
// yet. The members have reset the counter and retired C's entry, as they do
// if one of them runs 0.2.0 and so vouches for the end of C's process.
struct RemovedNode {
  RemovedNode() {
    cluster.Crash(kA);
    REQUIRE(RecordActor(*std::make_unique<sim::SimStorage>(cluster.disk(kA)),
                        cluster.actor(kC))
                .ok());
    REQUIRE(cluster.Start(kA).ok());
    cluster.Enable({Feature::kStrings, Feature::kLists});
    Do(cluster, kC, Count("c", 5));
    cluster.DeliverAll();
    CutOff(cluster, kC);
    cluster.Announce(RingOfFirst(2, 2));
    cluster.Tell(kA);
    cluster.Tell(kB);
    ResetAndRetire();
  }
  void ResetAndRetire() {
    Do(cluster, kA, kReset);
    Live(cluster, 60, Without(kC));
    REQUIRE(Rows(cluster, kA) == 0);
  }
  std::string FinalValue() {
    Live(cluster, 30);
    return cluster.Show(kA, Type::kCounter, "c");
  }

  Cluster cluster{3};
};

TEST_CASE_FIXTURE(RemovedNode,
                  "Decommission: an isolated node refuses increments") {
  cluster.Tell(kC);
  const std::pair<Type, std::vector<crdt::Field>> targets[] = {
      {Type::kCounter, {}},
      {Type::kString, {}},
      {Type::kMap, {{"f", Type::kCounter}}},
      {Type::kMap, {{"f", Type::kString}}},
      {Type::kSortedSet, {{"f", Type::kScore}}}};
  const uint64_t minted = cluster.at(kC).stats().operations_minted;
  for (const auto& [type, fields] : targets) {
    crdt::Operation increment = Op(type, Verb::kAdd, "c");
    increment.fields = fields;
    increment.amount = 2;
    CAPTURE(crdt::ToString(increment.object));
    const absl::Status status = cluster.Write(kC, increment).status();
    CHECK(absl::StrContains(status.message(), "has left the cluster"));
    CHECK_FALSE(MayHaveTakenEffect(status));
  }
  CHECK(cluster.at(kC).stats().operations_minted == minted);
}

TEST_CASE_FIXTURE(RemovedNode, "Decommission: other writes are handed off") {
  cluster.Tell(kC);
  Do(cluster, kC, AddTo("s", {"x"}));
  crdt::SessionWriter session(crdt::MakeActorId(crdt::ActorKind::kSession, 1));
  CHECK(cluster.WriteOnce(kC, *session.Prepare({Count("c", 2)}, {})).ok());
  Join(cluster, kC);
  CHECK(FinalValue() == "2");
  CHECK(cluster.Show(kA, Type::kSet, "s") == "{x}");
}

TEST_CASE_FIXTURE(RemovedNode,
                  "Decommission: increments count after it returns") {
  cluster.Tell(kC);
  Join(cluster, kC);
  SUBCASE("as a former member") {}
  SUBCASE("as a member") {
    Do(cluster, kC, Count("c", 1));
    DeliverOnlyTo(cluster, {kA, kB});
    CutOff(cluster, kC);
    ResetAndRetire();
    cluster.Place(RingOfFirst(3, 3));
    Join(cluster, kC);
  }
  Do(cluster, kC, Count("c", 2));
  CHECK(FinalValue() == "2");
}

TEST_CASE_FIXTURE(RemovedNode,
                  "Decommission: a reset keeps what it has not seen") {
  cluster.Tell(kC);
  Join(cluster, kC);
  Do(cluster, kC, Count("c", 1));
  DeliverOnlyTo(cluster, {kA, kB});
  Do(cluster, kA, kReset);
  Do(cluster, kC, Count("c", 2));
  CHECK(FinalValue() == "2");
}

TEST_CASE_FIXTURE(RemovedNode, "Decommission: a pending increment fails") {
  Join(cluster, kC);
  const RequestId id = cluster.Begin(kC, {Count("c", 2)}, Cluster::W(2));
  cluster.DeliverAll();
  cluster.Tell(kC);
  cluster.DeliverAll();
  const std::optional<ClientReply> reply = cluster.Take(id);
  REQUIRE(reply.has_value());
  CHECK(absl::StrContains(reply->body.status().message(), "has been removed"));
  CHECK(MayHaveTakenEffect(reply->body.status()));
}

TEST_CASE(
    "Decommission: a node that is removed while cut off loses no increment") {
  Cluster cluster(3);
  Do(cluster, kC, Count("c", 5));
  Live(cluster, 3);
  CutOff(cluster, kC);
  cluster.Announce(RingOfFirst(2, 2));
  cluster.Tell(kA);
  cluster.Tell(kB);
  Do(cluster, kA, kReset);
  Live(cluster, 60, Without(kC));
  Do(cluster, kC, Count("c", 2));
  Join(cluster, kC);
  cluster.Tell(kC);
  Live(cluster, 30);
  CHECK(cluster.Show(kA, Type::kCounter, "c") == "2");
}

}  // namespace
}  // namespace dovetail::replica

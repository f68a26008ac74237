// What an owner answers to those who want to be the home.
#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <variant>

#include "absl/strings/match.h"
#include "replica/commands/command_message.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using Kind = HomeAnswer::Kind;

// Node 0 is the owner; the test speaks for the others.
struct Owner {
  Owner() { cluster.Advance(absl::Seconds(1)); }

  HomeCall CallOf(uint32_t node, uint64_t number) {
    return {{number, NodeId{node}, cluster.actor(node)},
            cluster.placement().ring(),
            cluster.actor(0),
            1,
            {}};
  }
  std::optional<Kind> Heard() {
    std::optional<Kind> kind;
    std::erase_if(cluster.network(), [&](const Cluster::InFlight& item) {
      const auto* word = std::get_if<CommandMessage>(&item.message.body);
      if (word == nullptr) return false;
      const CommandWord said = Decode(*word).value();
      if (std::holds_alternative<Attestation>(said)) return true;
      last = std::get<HomeAnswer>(said);
      kind = last.kind;
      return true;
    });
    return kind;
  }
  std::optional<Kind> Ask(const HomeCall& call) {
    cluster.network().push_front(
        {call.term.node, NodeId{0}, {{}, Encode(call)}});
    cluster.Deliver(0);
    return Heard();
  }

  Cluster cluster{3};
  HomeAnswer last;
};

TEST_CASE("Grants: one node for a lease, and never a lesser term") {
  Owner owner;
  CHECK((owner.Ask(owner.CallOf(1, 5)) == Kind::kGranted));
  CHECK((owner.Ask(owner.CallOf(2, 6)) == Kind::kPromised));
  CHECK((owner.Ask(owner.CallOf(1, 7)) == Kind::kGranted));
  owner.cluster.Advance(absl::Seconds(1));
  CHECK((owner.Ask(owner.CallOf(2, 6)) == Kind::kOutbid));
  CHECK((owner.Ask(owner.CallOf(2, 8)) == Kind::kGranted));
}

TEST_CASE("Grants: they outlast a loss of power") {
  Owner owner;
  CHECK((owner.Ask(owner.CallOf(1, 5)) == Kind::kGranted));
  owner.cluster.Crash(0, owner.cluster.disk(0).unsynced_batches());
  REQUIRE(owner.cluster.Start(0).ok());
  CHECK((owner.Ask(owner.CallOf(2, 6)) == Kind::kPromised));
  owner.cluster.Advance(absl::Seconds(1));
  CHECK((owner.Ask(owner.CallOf(2, 4)) == Kind::kOutbid));
}

TEST_CASE("Grants: an extension is capped by the ring and outlasts a restart") {
  Owner owner;
  const auto granted_of_an_hour = [&owner] {
    HomeCall call = owner.CallOf(1, 5);
    call.extension = absl::Hours(1);
    REQUIRE((owner.Ask(call) == Kind::kGranted));
    return owner.last.call.extension;
  };
  CHECK(granted_of_an_hour() == absl::ZeroDuration());
  owner.cluster.Place(Placement(1,
                                {{NodeId{0}, "0", "", "a"},
                                 {NodeId{1}, "1", "", "b"},
                                 {NodeId{2}, "2", "", "c"}},
                                {{{NodeId{0}, NodeId{1}, NodeId{2}}, 3}}));
  const absl::Duration extension = granted_of_an_hour();
  CHECK(extension == absl::Milliseconds(2500));
  owner.cluster.Crash(0);
  REQUIRE(owner.cluster.Start(0).ok());
  owner.cluster.Advance(extension);
  CHECK((owner.Ask(owner.CallOf(2, 6)) == Kind::kPromised));
  owner.cluster.Advance(absl::Seconds(1));
  CHECK((owner.Ask(owner.CallOf(2, 6)) == Kind::kGranted));
}

TEST_CASE("Grants: none is told that is not on disk") {
  Owner owner;
  owner.cluster.disk(0).FailCommit(1, absl::ResourceExhaustedError("full"));
  CHECK_FALSE(owner.Ask(owner.CallOf(1, 5)).has_value());
  owner.cluster.Advance(absl::Seconds(1));
  CHECK((owner.Ask(owner.CallOf(1, 5)) == Kind::kGranted));
  owner.cluster.Crash(0, owner.cluster.disk(0).unsynced_batches());
  REQUIRE(owner.cluster.Start(0).ok());
  owner.cluster.Advance(absl::Seconds(1));
  CHECK((owner.Ask(owner.CallOf(2, 4)) == Kind::kOutbid));
}

TEST_CASE("Grants: who has started doubts until it has heard from all") {
  Owner owner;
  owner.cluster.Crash(0, owner.cluster.disk(0).unsynced_batches());
  REQUIRE(owner.cluster.Start(0).ok());
  HomeCall claim = owner.CallOf(1, 5);
  claim.claims = true;
  owner.cluster.network().clear();
  owner.cluster.Advance(absl::Seconds(1));
  REQUIRE((owner.Ask(claim) == Kind::kGranted));
  CHECK(owner.last.doubts);
  for (int second = 0; second < 30; ++second) {
    owner.cluster.Advance(absl::Seconds(1));
    owner.cluster.DeliverAll();
  }
  REQUIRE((owner.Ask(claim) == Kind::kGranted));
  CHECK_FALSE(owner.last.doubts);
}

TEST_CASE("Grants: what a full disk has refused ends no doubt") {
  Owner owner;
  Cluster& cluster = owner.cluster;
  HomeCall claim = owner.CallOf(1, 5);
  claim.claims = true;
  REQUIRE((owner.Ask(claim) == Kind::kGranted));
  REQUIRE(cluster.Write(1, Count("n", 1)).ok());
  const auto sent = std::ranges::find_if(cluster.network(), [](auto& item) {
    return std::holds_alternative<Replicate>(item.message.body);
  });
  REQUIRE((sent != cluster.network().end()));
  const Cluster::InFlight write = *sent;
  cluster.DeliverAll();
  cluster.Crash(0, cluster.disk(0).unsynced_batches());
  REQUIRE(cluster.Start(0).ok());
  claim.receiver = cluster.actor(0);
  cluster.disk(0).SetFull(true);
  for (int second = 0; second < 30; ++second) {
    cluster.DeliverAll();
    cluster.Advance(absl::Seconds(1));
  }
  // The lost write, and the claim in the same turn.
  cluster.at(0).HandleMessage(write.from, write.message, cluster.now());
  REQUIRE_FALSE(owner.Ask(claim).has_value());
  REQUIRE((owner.Ask(claim) == Kind::kGranted));
  CHECK(owner.last.applied.empty());
  CHECK(owner.last.doubts);
}

TEST_CASE("Grants: a term is for one ring") {
  Owner owner;
  HomeCall call = owner.CallOf(1, 5);
  ++call.ring.epoch;
  CHECK((owner.Ask(call) == Kind::kOtherRing));
}

TEST_CASE("Grants: a call is confirmed when its events have come") {
  Owner owner;
  REQUIRE(owner.cluster.Write(1, Count("n", 1)).ok());
  owner.cluster.network().clear();
  HomeCall call = owner.CallOf(1, 5);
  call.needs = owner.cluster.at(1).ContextOf({}).applied;
  CHECK_FALSE(owner.Ask(call).has_value());
  owner.cluster.DeliverAll([](const Cluster::InFlight& item) {
    return std::holds_alternative<CommandMessage>(item.message.body);
  });
  CHECK((owner.Heard() == Kind::kGranted));
}

TEST_CASE("Redis: a node stores its keys before it hears that it is enabled") {
  Cluster cluster(3, 8);
  crdt::Operation write = Op(crdt::Type::kString, crdt::Verb::kWrite, "k");
  cluster.at(0).HandleFlags({.redis = true});
  for (const char* key : {"a", "b", "c"}) {
    write.object = {"redis:0", key, crdt::Type::kString};
    REQUIRE(cluster.Write(0, write).ok());
  }
  CHECK(cluster.Settle().has_value());
}

}  // namespace
}  // namespace dovetail::replica

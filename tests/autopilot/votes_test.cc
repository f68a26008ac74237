// One ring for each epoch, and strict quorums across ring changes.
#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/autopilot/story.h"

namespace dovetail::autopilot {
namespace {

using replica::ChangeKind;
using replica::ClusterEnvelope;
using replica::CommitRule;
using replica::Level;
using replica::VoteMessage;

constexpr size_t A = 0, B = 1, C = 2, D = 3, E = 4;
constexpr Clients::Kind kKinds[] = {Clients::Kind::kSetElement,
                                    Clients::Kind::kListedKey,
                                    Clients::Kind::kRedisMember};

bool IsVote(const ClusterEnvelope& envelope, VoteMessage::Kind kind) {
  return envelope.kind == ClusterEnvelope::Kind::kVote &&
         VoteMessage::Decode(envelope.bytes).value().kind == kind;
}

// Only these nodes get it.
void WriteTo(Story& story, const Nodes& nodes, Clients::Request request = {}) {
  story.SplitData(nodes);
  request.node = *nodes.begin();
  REQUIRE(story.clients.Write(request) == absl::OkStatus());
}

TEST_CASE("Votes: a chosen ring survives a restart or a wiped voter") {
  for (const bool wiped : {false, true}) {
    Story story({});
    story.sim().drops_gossip = [](size_t from, size_t to, const auto& message) {
      return from == A &&
             (to == C || message.kind == ClusterEnvelope::Kind::kConfig);
    };
    story.MoveTo(A, {A, B});
    REQUIRE(story.cluster(A).config().epoch() == 3);
    story.Kill(A);
    wiped ? story.Wipe(B) : story.Kill(B);
    // Otherwise it would finish the vote by itself.
    story.sim().drops_gossip = [](size_t from, size_t, const auto& message) {
      return from == B && IsVote(message, VoteMessage::Kind::kPrepare);
    };
    // C proposes before it can know of the new disk.
    story.StageOwners(C, {B, C});
    REQUIRE(story.Commit(C) == absl::OkStatus());
    story.Start(B);
    story.RunFor(absl::Seconds(20));
    CHECK(story.cluster(C).config().epoch() == (wiped ? 2 : 3));
  }
}

TEST_CASE("Votes: concurrent commits yield one ring") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Story story({.seed = seed, .shards = 0});
    for (const size_t node : {A, B, C}) {
      story.StageOwners(node, {node});
      REQUIRE(
          story.Do(node, [](auto& its, auto now) { return its.Commit(0, now); })
              .ok());
    }
    story.Settle(3);
  }
}

TEST_CASE("Votes: members finish the vote of a proposer that died") {
  Story story({});
  story.sim().drops_gossip = [](size_t, size_t to, const auto& message) {
    return to == A && IsVote(message, VoteMessage::Kind::kAccepted);
  };
  story.MoveTo(A, {B, C});
  REQUIRE(story.ring().epoch() == 2);
  story.Kill(A);
  story.Settle(3);
  CHECK(story.ring().committed_by() == IdOf(A));
  CHECK(story.cluster(B).config().staged.empty());
}

TEST_CASE("Votes: the first one needs every member, and no command") {
  World world({});
  world.Kill(C);  // before the founders have met
  world.RunFor(absl::Seconds(5));
  world.machine(C).stores_votes = false;
  world.Start(C);
  world.RunFor(absl::Seconds(20));
  CHECK(world.ring().epoch() == 1);
  world.machine(C).stores_votes = true;
  world.RunFor(absl::Seconds(20));
  CHECK(world.ring().epoch() == 2);
  for (const size_t node : {A, B, C})
    CHECK(world.cluster(node).config().ring->voted());
  CHECK(world.cluster(A).config().autopilot.unused());
}

TEST_CASE("Votes: a plan outlasts the first vote, but no other commit") {
  World world({});
  const auto commit_on = [&world](uint64_t epoch, uint32_t weight) {
    return world.Do(A, [&](replica::Cluster& its, absl::Duration now) {
      REQUIRE(its.StageNamed(
                     {ChangeKind::kWeight,
                      world.cluster(A).ring().Find(IdOf(B))->name, "", weight},
                     now)
                  .ok());
      return its.Commit(epoch, now);
    });
  };
  world.RunFor(absl::Seconds(20));
  REQUIRE(world.ring().epoch() == 2);
  CHECK(commit_on(1, 200) == absl::OkStatus());
  world.RunFor(absl::Seconds(20));
  REQUIRE(world.ring().epoch() == 3);
  for (const uint64_t epoch : {1U, 2U})
    CHECK(Mentions(commit_on(epoch, 300), "check the plan again"));
}

TEST_CASE("Votes: an isolated node cannot remove the others, even at first") {
  for (const bool has_voted : {false, true}) {
    CAPTURE(has_voted);
    World world({});
    for (const size_t node : {A, B, C})
      world.machine(node).stores_votes = has_voted;
    world.RunFor(absl::Seconds(10));
    REQUIRE(world.ring().voted().has_value() == has_voted);
    for (const size_t node : {B, C}) world.SetCut(A, node, true);
    world.RunFor(absl::Seconds(5));
    const auto commit = [&](CommitRule rule) {
      return world.Do(A, [&](replica::Cluster& its, absl::Duration now) {
        for (const size_t node : {B, C})
          REQUIRE(its.Stage(replica::Remove(IdOf(node)), now).ok());
        return its.Commit(0, now, rule);
      });
    };
    CHECK(Mentions(commit(CommitRule::kSafe), "--without-vote"));
    CHECK(Mentions(commit(CommitRule::kForce), "--without-vote"));
    CHECK(commit(CommitRule::kWithoutVote).ok());
  }
}

TEST_CASE("Votes: a lost majority needs a commit without a vote") {
  Story story({});
  REQUIRE(story.clients.Write({A}).ok());
  for (const size_t node : {B, C}) {
    story.Kill(node);
    REQUIRE(story.Stage(A, {ChangeKind::kRemove, NameOf(node), "", 0}).ok());
  }
  story.RunFor(absl::Seconds(1));
  CHECK(Mentions(story.Commit(A, CommitRule::kForce), "needs 2 of 3"));
  CHECK(story.Commit(A, CommitRule::kWithoutVote).ok());
  story.Settle(3);
  CHECK(story.clients.Read({A}).ok());
}

TEST_CASE("Votes: released clients compute the same digest") {
  Story story({});
  REQUIRE(story.Stage(A, {ChangeKind::kReplicas, "", "", 2}).ok());
  const auto shown =
      replica::DecodeClusterConfig(
          EncodeClusterConfig(ForClients(story.cluster(A).config())))
          .value();
  CHECK(shown.ring->stamp() == story.ring().stamp());
  CHECK((shown.features.empty() && shown.staged.empty()));
  CHECK(Precedes(*shown.ring, story.ring()));
}

TEST_CASE("Strict: a write waits while reads by the old ring can succeed") {
  for (const Clients::Kind kind : kKinds) {
    Story story({.founders = Machines(4, 3)});
    story.machine(B).stores_rings = story.machine(C).stores_rings = false;
    story.SplitData({A, D});
    story.MoveTo(A, {A, B, D});
    CHECK(story.shard(B).PlacementEpoch() == 2);
    CHECK_FALSE(story.clients.Write({A, kind}).ok());
    CHECK(story.clients.Write({.node = A, .quorums = replica::Quorums::kSloppy})
              .ok());
    CHECK(story.clients.Read({B}).ok());
    story.machine(C).stores_rings = true;
    story.SplitData({B});
    story.RunFor(absl::Seconds(10));
    CHECK(story.clients.Write({A}) == absl::OkStatus());
    story.sim().drops = nullptr;
    if (kind != Clients::Kind::kRedisMember)
      CHECK_FALSE(story.clients.Read({B, kind}).ok());
  }
}

TEST_CASE("Strict: a listing by the old ring does not count a former owner") {
  Story story({.founders = Machines(4, 3)});
  story.machine(B).stores_rings = false;
  story.SplitData({B});
  story.MoveTo(A, {A, B, D});
  REQUIRE(story.clients.Write({A, Clients::Kind::kListedKey}).ok());
  story.SplitData({B, C});
  CHECK_FALSE(story.clients.Read({B, Clients::Kind::kListedKey}).ok());
}

TEST_CASE("Strict: a wiped disk does not count until a ring admits it") {
  bool wiped = true;
  SUBCASE("wiped") {}
  SUBCASE("it has lost fsynced writes") { wiped = false; }
  for (const Clients::Kind kind : kKinds) {
    Story story({});
    const sim::SimDisk image = story.disk(B);
    story.Kill(C);
    story.RunFor(absl::Seconds(3));
    REQUIRE(story.clients.Write({A, kind}) == absl::OkStatus());
    story.Kill(A);
    wiped ? story.Wipe(B) : story.LoseWritesSince(B, image);
    story.Start(C);
    story.Start(B);
    story.RunFor(absl::Seconds(20));
    for (const size_t node : {B, C}) {
      CHECK_FALSE(story.clients.Read({node, kind}).ok());
      CHECK_FALSE(story.clients.Write({node, kind}).ok());
      CHECK(story.clients
                .Write({.node = node, .quorums = replica::Quorums::kSloppy})
                .ok());
    }
    story.Start(A);
    story.Settle(3);  // although the autopilot is off
    story.Kill(A);
    story.RunFor(absl::Seconds(3));
    CHECK(story.clients.Read({B, kind}) == absl::OkStatus());
  }
}

TEST_CASE("Strict: two wiped owners fail reads although all nodes are up") {
  for (const Clients::Kind kind : kKinds) {
    Story story({});
    story.Kill(C);
    story.RunFor(absl::Seconds(3));
    REQUIRE(story.clients.Write({A, kind}).ok());
    for (const size_t node : {A, B}) story.Wipe(node);
    for (const size_t node : {C, A, B}) story.Start(node);
    story.RunFor(absl::Seconds(20));
    for (const size_t node : {A, C})
      CHECK_FALSE(story.clients.Read({node, kind}).ok());
  }
}

TEST_CASE(
    "Strict: a partition that has moved is served before the ring settles") {
  for (const Nodes& owners : {Nodes{A, B, D}, Nodes{A, D, E}, Nodes{B}}) {
    Story story({.founders = Machines(5, 3)});
    for (const Clients::Kind kind : kKinds)
      REQUIRE(story.clients.Write({A, kind}).ok());
    story.machine(*owners.rbegin()).reports_done = false;
    story.MoveTo(A, owners);
    story.RunFor(absl::Seconds(20));
    REQUIRE(story.shard(C).stats().held == 0);
    story.Kill(A);
    story.RunFor(absl::Seconds(3));
    for (const Clients::Kind kind : kKinds)
      CHECK(story.clients.Read({B, kind}) == absl::OkStatus());
  }
}

TEST_CASE(
    "Votes: a restart of all nodes does not forget that the ring settled") {
  Story story({});
  for (const size_t node : {A, B, C}) story.Kill(node);
  for (const size_t node : {A, B}) story.Start(node);
  story.RunFor(absl::Seconds(5));
  CHECK(story.IsSettled());
  story.MoveTo(A, {A, B, C});
}

TEST_CASE("Votes: a commit without a vote still votes if it can") {
  Story story({});
  for (const size_t node : {A, B}) {
    REQUIRE(story
                .Do(node,
                    [](auto& its, auto now) {
                      return its.Commit(0, now, CommitRule::kWithoutVote);
                    })
                .ok());
  }
  story.Settle(3);
}

TEST_CASE("Strict: a node that dies while it bootstraps can be removed") {
  Story story({.founders = Machines(4, 3)});
  WriteTo(story, {A, B, C});
  story.MoveTo(A, {A, B, D});
  story.RunFor(absl::Seconds(5));
  story.StageOwners(A, {A, B, C});
  CHECK(Mentions(story.Commit(A), "not complete yet: n3"));
  story.Kill(D);
  REQUIRE(story.Stage(A, {ChangeKind::kRemove, "n3", "", 0}).ok());
  CHECK(story.Commit(A) == absl::OkStatus());
  story.Settle(4);
  CHECK(story.clients.Read({C}).ok());
}

TEST_CASE("Strict: the next ring needs half of each partition's owners") {
  Story story({.founders = Machines(5, 3)});
  WriteTo(story, {A, B, C});
  story.MoveTo(A, {A, D, E});
  story.RunFor(absl::Seconds(5));
  for (const size_t node : {D, E})
    REQUIRE(story.Stage(A, {ChangeKind::kLeave, NameOf(node), "", 0}).ok());
  CHECK(Mentions(story.Commit(A), "incomplete or lost (n3, n4)"));
}

TEST_CASE("Strict: two of three owners are not enough after N falls from 5") {
  for (const bool b_knows : {true, false}) {
    Story story({.founders = Machines(5), .replicas = 5});
    WriteTo(story, {C, D, E});
    story.machine(B).stores_rings = b_knows;
    REQUIRE(story.Stage(A, {ChangeKind::kReplicas, "", "", 3}).ok());
    story.MoveTo(A, {A, B, C});
    story.RunFor(absl::Seconds(5));
    CHECK_FALSE(story.clients.Read({A}).ok());
    story.machine(B).stores_rings = true;
    story.sim().drops = nullptr;
    story.Settle(3);
    story.SplitData({A, B});
    CHECK(story.clients.Read({A}).ok());
  }
}

TEST_CASE("Strict: answers by the previous ring do not count") {
  Story story({.founders = Machines(5), .replicas = 5});
  WriteTo(story, {C, D, E});
  story.Add();
  story.RunFor(absl::Seconds(1));
  REQUIRE(story.StageJoin(5).ok());
  story.RunFor(absl::Seconds(1));
  story.machine(A).stores_rings = story.machine(B).stores_rings = false;
  story.MoveTo(C, {A, B});
  // Both are complete, but as two of five.
  CHECK_FALSE(story.clients.Read({5, Clients::Kind::kListedKey}).ok());
  replica::ClientRequest request;
  request.options.here = true;
  replica::ReadRequest read;
  read.spec.object = {"k", "set", crdt::Type::kSet};
  request.body = read;
  absl::Status outcome;
  story.Begin(5, request, [&](const replica::ClientReply& reply) {
    outcome = reply.body.status();
  });
  story.RunFor(absl::Seconds(10));
  CHECK_FALSE(outcome.ok());
}

TEST_CASE("Strict: an owner that slept through a ring completes nobody") {
  Story story({.founders = Machines(5, 3)});
  WriteTo(story, {B, C});
  story.Kill(A);
  story.MoveTo(B, {A, B});
  story.RunFor(absl::Seconds(10));
  REQUIRE(story.Stage(B, {ChangeKind::kLeave, "n0", "", 0}).ok());
  story.MoveTo(B, {D});
  story.Kill(B);
  story.Start(A);
  story.RunFor(absl::Seconds(20));
  CHECK_FALSE(story.IsComplete(D));
  CHECK_FALSE(story.clients.Read({D}).ok());
  story.sim().drops = nullptr;
  story.Start(B);
  story.Settle(4);
  CHECK(story.clients.Read({D}).ok());
}

TEST_CASE("Strict: a new owner needs half of the owners in its own region") {
  std::vector<Machine> machines = Machines(7, 6);
  for (const size_t node : Nodes{3, 4, 5}) machines[node].region = "west";
  Story story({.founders = machines});
  WriteTo(story, {A, B}, {.level = Level::LocalQuorum()});
  story.Kill(A);
  story.Kill(B);
  story.MoveTo(C, {B, C, 3, 4, 5, 6});
  story.RunFor(absl::Seconds(20));
  CHECK_FALSE(story.IsComplete(6));
  CHECK_FALSE(
      story.clients.Read({.node = C, .level = Level::LocalQuorum()}).ok());
  story.sim().drops = nullptr;
  story.Start(B);
  story.Settle(3);
  CHECK(story.clients.Read({.node = C, .level = Level::LocalQuorum()}).ok());
}

TEST_CASE(
    "Strict: after two of three owners are lost it takes a forced commit") {
  Story story({.founders = Machines(5, 3)});
  WriteTo(story, {A, B});
  story.MoveTo(C, {C, D, E});
  for (const size_t node : {A, B}) story.Wipe(node);
  story.sim().drops = nullptr;
  for (const size_t node : {A, B}) story.Start(node);
  story.RunFor(absl::Seconds(30));
  CHECK_FALSE(story.IsComplete(D));
  CHECK_FALSE(story.clients.Read({C}).ok());
  REQUIRE(story.Commit(C, CommitRule::kForce).ok());
  story.Settle(4);
  story.clients.ForgetWrites();
  CHECK(story.clients.Read({C}).ok());
}

TEST_CASE(
    "Replicas: N rises from 1 and falls again but not below a bucket's W") {
  Story story({.founders = Machines(4), .partitions = 4, .replicas = 1});
  for (const uint32_t replicas : {4u, 1u, 3u}) {
    REQUIRE(story.clients.Write({A}).ok());
    REQUIRE(story.Stage(A, {ChangeKind::kReplicas, "", "", replicas}).ok());
    REQUIRE(story.Commit(A).ok());
    story.Settle(0);
    CHECK(story.cluster(D).ring().replicas() == replicas);
    CHECK(story.clients.Read({.node = D, .level = Level::All()}).ok());
  }
  const replica::BucketChange bucket{replica::BucketChange::Kind::kCreate,
                                     "b",
                                     {{replica::BucketProperty::kWrite,
                                       replica::LevelNumber(Level::Count(3))}}};
  REQUIRE(story
              .Do(A, [&](auto& its,
                         auto now) { return its.ChangeBucket(bucket, 1, now); })
              .ok());
  CHECK(Mentions(story.Stage(A, {ChangeKind::kReplicas, "", "", 2}),
                 "bucket b needs more"));
  CHECK(Mentions(story.Stage(A, {ChangeKind::kReplicas, "", "", 0}),
                 "from 1 to 32"));
  CHECK(Mentions(story.Stage(A, {ChangeKind::kReplicas, "mars", "", 3}),
                 "no member"));
  CHECK(story.cluster(A).config().staged.empty());
}

}  // namespace
}  // namespace dovetail::autopilot

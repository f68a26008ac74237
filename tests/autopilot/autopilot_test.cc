// What the autopilot does, and when it waits.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/cluster/ring_balance.h"
#include "tests/autopilot/story.h"

namespace dovetail::autopilot {
namespace {

constexpr absl::Duration kSteady = absl::Seconds(10);
constexpr absl::Duration kDeadAfter = absl::Seconds(60);

// Nodes without data, at epoch 2.
struct Piloted : Story {
  explicit Piloted(std::vector<Machine> machines, uint64_t partition_bytes = 0,
                   uint64_t transfer_rate = 0)
      : Story({.founders = std::move(machines),
               .partitions = 64,
               .shards = 0,
               .partition_bytes = partition_bytes,
               .transfer_rate = transfer_rate}) {
    REQUIRE(Set({true, kSteady, kDeadAfter}).ok());
    RunFor(kSteady);
  }
  // The reason why no ring comes.
  std::string Waits(absl::Duration time = 2 * kDeadAfter) {
    const uint64_t epoch = ring().epoch();
    RunFor(time);
    CHECK(ring().epoch() == epoch);
    return status().reason;
  }
  void Changes() { Settle(ring().epoch() + 1); }
  uint32_t WeightOf(size_t node) const {
    const replica::RingMember* const member =
        FindMember(ring().ring(), IdOf(node));
    return member == nullptr ? 0 : member->weight;
  }
};

std::vector<Machine> InZones(size_t count, size_t zones) {
  std::vector<Machine> machines(count);
  for (size_t i = 0; i < count; ++i)
    machines[i].zone = absl::StrCat("z", i % zones);
  return machines;
}

TEST_CASE("Autopilot: a lone founder keeps its first ring and then grows") {
  Story story({.founders = Machines(1), .autopilot = true},
              /*awaits_vote=*/false);
  REQUIRE(story.clients.Write({0}).ok());
  CHECK(story.status().state == "on");
  CHECK(Mentions(story.DrainNode(0), "the only node"));
  CHECK(IsUnconfigured(story.cluster(0).applicant()));
  story.Add();
  story.RunFor(absl::Seconds(20));
  story.Add({.weight = 200});
  story.Settle(3);
  CHECK(story.Members() == Nodes{0, 1, 2});
  CHECK(story.ring().ring().members[2].weight == 200);
  story.Kill(0);
  story.RunFor(absl::Seconds(1));
  CHECK(story.clients.Read({1}).ok());
}

TEST_CASE(
    "Autopilot: a dead node is taken out and later returns to its place") {
  Piloted story(Machines(5));
  const auto members = story.ring().ring().members;
  story.Kill(4);
  CHECK(story.Waits(kDeadAfter) == "down");
  story.Changes();
  CHECK(story.Members() == Nodes{0, 1, 2, 3});
  CHECK(story.ring().before()->gone.empty());
  story.Start(4);
  CHECK(story.Waits(kDeadAfter) == "steady");
  story.Changes();
  CHECK(story.ring().ring().members == members);
  CHECK(story.ring().voted()->out.empty());
}

TEST_CASE("Autopilot: a node whose place was taken returns as a new one") {
  Piloted story(Machines(4));
  story.Kill(3);
  story.Settle(3);
  story.Add();
  story.Settle(4);
  REQUIRE(story.ring().voted()->out.size() == 1);
  story.Start(3);
  story.Settle(5);
  CHECK(story.Members() == Nodes{0, 1, 2, 3, 4});
  CHECK(story.ring().ring().members[3].weight > 0);
  CHECK(story.ring().voted()->out.empty());
}

TEST_CASE("Autopilot: no actor is retired while a node is out") {
  Story story({.founders = Machines(4)});
  const auto apply = [&](crdt::Verb verb, int64_t amount) {
    crdt::Operation operation;
    operation.object = {"b", "c", crdt::Type::kCounter};
    operation.verb = verb;
    operation.amount = amount;
    story.Begin(
        0, replica::ClientRequest{{}, {}, replica::WriteRequest{{operation}}},
        [](const auto& reply) {
          CHECK(reply.body.status() == absl::OkStatus());
        });
    story.RunFor(absl::Seconds(3));
  };
  REQUIRE(story.Set({true, kSteady, kSteady}).ok());
  story.Kill(3);
  story.Settle(3);
  SUBCASE("its place is vacant") {}
  SUBCASE("a new node has taken its place") {
    story.Add();
    story.Settle(4);
  }
  apply(crdt::Verb::kAdd, 1);
  story.Kill(0);
  story.Start(0);
  story.RunFor(absl::Seconds(3));
  apply(crdt::Verb::kDelete, 0);
  const auto is_retired = [&] { return story.shard(0).Load().entries == 0; };
  CHECK_FALSE(story.RunUntil(is_retired, absl::Minutes(10)));
  REQUIRE(story.Stage(0, {replica::ChangeKind::kRemove, "n3", "", 0}).ok());
  REQUIRE(story.Commit(0).ok());
  CHECK(story.RunUntil(is_retired, absl::Minutes(10)));
}

TEST_CASE("Autopilot: a start or a stall or a hold restarts the clocks") {
  Piloted story(Machines(4));
  story.Kill(3);
  story.RunFor(0.75 * kDeadAfter);
  SUBCASE("start") {
    for (const size_t node : Nodes{0, 1, 2}) story.Kill(node);
    for (const size_t node : Nodes{0, 1, 2}) story.Start(node);
  }
  SUBCASE("stall") {
    for (const size_t node : Nodes{0, 1, 2}) story.Pause(node, kSteady);
  }
  SUBCASE("hold") {
    REQUIRE(story.Set({.hold = 2 * kDeadAfter + kSteady}).ok());
    CHECK(story.Waits() == "hold");
    CHECK(story.status().state == "held");
  }
  CHECK(story.Waits(0.9 * kDeadAfter) == "down");
  story.Changes();
}

TEST_CASE("Autopilot: a zone that returns node by node causes no ring") {
  Piloted story(InZones(12, 4));
  for (const size_t node : Nodes{3, 7, 11}) story.Kill(node);
  CHECK(story.Waits(5 * kDeadAfter) == "outage");
  for (const size_t node : Nodes{3, 7, 11}) {
    story.Start(node);
    story.Waits(0.75 * kDeadAfter);
  }
  CHECK(story.Waits() == "");
}

TEST_CASE("Autopilot: it does nothing in a region outage or a minority") {
  Piloted story(InZones(7, 7));
  story.Kill(5);
  story.Kill(6);
  story.Add();
  CHECK(story.Waits() == "outage");
  story.Kill(3);
  story.Kill(4);
  CHECK(story.Waits() == "minority");
}

TEST_CASE("Autopilot: restarts and broken links and restores cause no ring") {
  Piloted story(Machines(5));
  SUBCASE("a rolling restart holds back even a join") {
    story.Add();
    for (size_t node = 0; node < 10; ++node) {
      story.Kill(node % 5);
      story.Waits(kSteady / 4);
      story.Start(node % 5);
      story.Waits(kSteady / 2);
    }
    story.Changes();
  }
  SUBCASE("a flapping node") {
    for (int i = 0; i < 5; ++i) {
      story.Kill(4);
      story.Waits(0.8 * kDeadAfter);
      story.Start(4);
      story.Waits(absl::Seconds(1));
    }
  }
  SUBCASE("a broken link") { story.SetCut(0, 4, true); }
  SUBCASE("a restoring node") { story.Add({.weight = 0}); }
  CHECK(story.Waits() == "");
}

TEST_CASE("Autopilot: one of three is replaced only by a new node") {
  Piloted story(Machines(3));
  for (size_t node = 0; node < 3; ++node) {
    const uint64_t place = FindMember(story.ring().ring(), IdOf(node))->place;
    story.Kill(node);
    CHECK(story.Waits() == "redundancy");
    const size_t added = story.Add();
    story.Changes();
    REQUIRE(story.Members() == Nodes{node + 1, node + 2, added});
    CHECK(FindMember(story.ring().ring(), IdOf(added))->place == place);
  }
}

TEST_CASE(
    "Autopilot: it gives up neither a zone nor over a quarter of a region") {
  SUBCASE("zone") {
    Piloted story(InZones(5, 3));
    story.Kill(2);
    CHECK(story.Waits() == "redundancy");
    story.Add({"z0"});  // the dead node could never complete that ring
    CHECK(story.Waits() == "redundancy");
    story.Add({"z2"});
    story.Changes();
    CHECK(story.Members() == Nodes{0, 1, 3, 4, 5, 6});
  }
  SUBCASE("all members") {
    Piloted story(Machines(3));
    for (const size_t node : story.Members())
      REQUIRE(story.DrainNode(node).ok());
    CHECK(story.Waits() == "redundancy");
  }
  SUBCASE("quarter") {
    Piloted story(Machines(7));
    story.Kill(6);
    story.Changes();
    story.Kill(5);
    CHECK(story.Waits() == "redundancy");
    REQUIRE(story.Stage(0, {replica::ChangeKind::kRemove, "n6", "", 0}).ok());
    REQUIRE(story.Commit(0) == absl::OkStatus());
    story.Changes();
    CHECK(story.Members().size() == 5);
  }
}

TEST_CASE("Autopilot: a node that was taken out on purpose stays out") {
  Piloted story(Machines(4));
  SUBCASE("drain") { REQUIRE(story.DrainNode(3).ok()); }
  for (const auto kind :
       {replica::ChangeKind::kLeave, replica::ChangeKind::kRemove}) {
    SUBCASE(kind == replica::ChangeKind::kLeave ? "leave" : "remove") {
      REQUIRE(story.Stage(0, {kind, "n3", "", 0}).ok());
      REQUIRE(story.Commit(0).ok());
    }
  }
  story.Settle(3);
  CHECK(story.Waits() == "");
  CHECK(story.Members() == Nodes{0, 1, 2});
  REQUIRE(story.StageJoin(3).ok());
  REQUIRE(story.Commit(0).ok());
  CHECK(story.Waits() == "");
  CHECK(story.Members().size() == 4);
}

TEST_CASE(
    "Autopilot: nodes found at first stay out until they have a new disk") {
  Story story({.shards = 0});
  story.Add();
  story.RunFor(absl::Seconds(1));
  REQUIRE(story.Set({true, kSteady}).ok());
  story.RunFor(5 * kSteady);
  CHECK(story.Members().size() == 3);
  story.Wipe(3);
  story.Start(3);
  story.Settle(3);
  CHECK(story.Members().size() == 4);
}

TEST_CASE(
    "Autopilot: turning it on does not drain a node that is just joining") {
  Story story({.shards = 0});
  story.Add();
  story.RunFor(absl::Seconds(1));
  REQUIRE(story.StageJoin(3).ok());
  REQUIRE(
      story.Do(0, [](auto& its, auto now) { return its.Commit(0, now); }).ok());
  REQUIRE(story.Set({true, kSteady}).ok());
  story.RunFor(5 * kSteady);
  CHECK(story.Members().size() == 4);
}

TEST_CASE("Autopilot: it neither adds a region nor commits staged changes") {
  Piloted story(Machines(5));
  story.Add({.region = "typo"});
  CHECK(story.Waits() == "region");
  story.Kill(5);
  REQUIRE(story.Stage(0, {replica::ChangeKind::kWeight, "n1", "", 7}).ok());
  story.Add();
  CHECK(story.Waits() == "staged");
  story.Kill(4);
  story.Changes();
  CHECK(story.Members() == Nodes{0, 1, 2, 3});
  CHECK(story.WeightOf(1) == 100);
  CHECK_FALSE(story.cluster(0).config().staged.empty());
}

TEST_CASE("Autopilot: a full cluster accepts a new node but not a rebuild") {
  Piloted story(Machines(3), 920'000 / 64);
  story.Add({.disk_bytes = 0});
  CHECK(story.Waits() == "disk");
  story.machine(3).disk_bytes = 500'000;
  CHECK(story.Waits() == "disk");
  const auto plan =
      PlanChanges(story.cluster(0).config(),
                  {{IdOf(3), replica::Join({IdOf(3), "", "", 100, 0, "n3"})}});
  story.machine(3).disk_bytes =
      uint64_t{plan.value().nodes.back().after} * (920'000 / 64) * 100 / 85;
  story.Changes();
  story.Kill(3);
  CHECK(story.Waits() == "disk");
  CHECK(
      story.status().waiting ==
      "taking out dead node n3 would fill n0 to 92%; add a node or disk space");
}

TEST_CASE("Autopilot: long joins and drains go in steps of weight") {
  Piloted story(Machines(5), 4'000, 4);  // a join takes about nine hours
  story.Add();
  int steps = 0;
  for (; story.WeightOf(5) < 100; ++steps) {
    const uint64_t epoch = story.ring().epoch();
    REQUIRE(story.RunUntil([&] { return story.ring().epoch() > epoch; },
                           kDeadAfter));
  }
  CHECK((steps >= 3 && steps <= 6));
  CHECK(story.Waits() == "");

  Piloted slow(Machines(6), 4'000, 1);
  REQUIRE(slow.DrainNode(5).ok());
  REQUIRE(slow.RunUntil([&] { return slow.WeightOf(5) < 100; }, kDeadAfter));
  CHECK(slow.WeightOf(5) > 50);
  REQUIRE(slow.StageJoin(5).ok());  // cancels it
  REQUIRE(slow.RunUntil([&] { return slow.WeightOf(5) >= 100; }, kDeadAfter));
  REQUIRE(slow.DrainNode(5).ok());
  CHECK(slow.RunUntil([&] { return slow.Members().size() == 5; },
                      5 * kDeadAfter));
}

void CheckBalance(const Story& story, size_t members) {
  const uint32_t partitions = story.ring().ring().partitions;
  REQUIRE(story.Members().size() == members);
  std::map<replica::NodeId, double> owned;
  for (uint32_t p = 0; p < partitions; ++p) {
    for (const auto owner :
         story.cluster(0).ring().Owners(static_cast<replica::PartitionId>(p)))
      ++owned[owner];
  }
  const double mean = 3.0 * partitions / static_cast<double>(members);
  std::set<double> shares;
  for (const size_t node : story.Members())
    shares.insert(owned[IdOf(node)] / mean);
  CHECK(*shares.rbegin() <= 1.2);
  CHECK(*shares.begin() >= 0.8);
}

TEST_CASE("Autopilot: members that own too little by chance get more weight") {
  Story story({.founders = InZones(27, 3),
               .partitions = 256,
               .shards = 0,
               .gossip_scale = 1});
  REQUIRE(story.Set({true, kSteady}).ok());
  for (const Machine& machine : InZones(3, 3)) story.Add(machine);
  story.Settle(3);
  CheckBalance(story, 30);
  CHECK_FALSE(story.ring().voted()->full_weights.empty());
  story.RunFor(3 * kSteady);
  CHECK(story.ring().epoch() == 3);
}

TEST_CASE("Autopilot: balancing converges and overfills no member") {
  replica::SplitMix random(1);
  for (int run = 0; run < 40; ++run) {
    const size_t members = run % 2 == 0 ? 30 : 60;
    replica::RingSpec spec;
    for (size_t node = 0; node < members; ++node)
      spec.members.push_back(
          {IdOf(node), absl::StrCat(node % 3), "", 100, random.Next(), ""});
    for (const auto& [id, weight] : BalanceWeights(spec, {}))
      spec.members[NumberOf(id)].weight = weight;
    const auto ring = ComputeShared(spec);
    std::vector<double> shares(members);
    for (uint32_t p = 0; p < spec.partitions; ++p) {
      for (const auto owner :
           ring->Owners(static_cast<replica::PartitionId>(p)))
        shares[NumberOf(owner)] +=
            static_cast<double>(members) / 3 / spec.partitions;
    }
    CHECK(std::ranges::max(shares) <= 1.2);
    CHECK(std::ranges::min(shares) >= 0.8);
  }
}

TEST_CASE("Autopilot: 300 nodes stay balanced as 30 join and 3 die" *
          doctest::test_suite("full")) {
  const std::vector<Machine> machines = InZones(300, 3);
  Story story({.founders = {machines.begin(), machines.end() - 30},
               .partitions = 4096,
               .shards = 0,
               .autopilot = true,
               .gossip_scale = 1},
              /*awaits_vote=*/false);
  story.Settle(2, absl::Minutes(10));
  REQUIRE(story.Set({true, kSteady, kSteady}).ok());
  for (size_t node = 270; node < 300; ++node) story.Add(machines[node]);
  story.Settle(3, absl::Minutes(10));
  CheckBalance(story, 300);
  for (const size_t node : Nodes{10, 101, 290}) story.Kill(node);
  REQUIRE(story.RunUntil(
      [&] { return story.Members().size() == 297 && story.IsSettled(); },
      absl::Minutes(10)));
  CheckBalance(story, 297);
}

}  // namespace
}  // namespace dovetail::autopilot

// A client that uses numbers for two operations, at different nodes. Refusing
// the second looked like enough, but then the owners' events never became
// equal, and all that waits for that waited for ever.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "doctest/doctest.h"
#include "tests/replica/cluster.h"
#include "tests/replica/random_operation.h"

namespace dovetail::replica {
namespace {

using crdt::Type;

constexpr int kRoundsMax = 200;

crdt::OperationId IdOf(uint64_t session, uint64_t number) {
  return {{crdt::MakeActorId(crdt::ActorKind::kSession, session), number},
          {Cluster::kWallStartMs, 0}};
}

RequestOptions Alone() {
  RequestOptions options = Cluster::W(1);
  options.here = true;
  return options;
}

// Only `node` hears of it.
void Lie(Cluster& cluster, uint32_t node, crdt::EventSet::Interval numbers) {
  std::vector<std::string> elements;
  for (uint64_t i = numbers.first; i <= numbers.last; ++i) {
    elements.push_back(absl::StrCat(node, ".", i));
  }
  const crdt::SessionWriter::Prepared write{
      IdOf(1, numbers.first), {AddTo("lies", elements)}, {}};
  REQUIRE(cluster.WriteOnce(node, write, Alone()).ok());
  cluster.network().clear();
}

// By the log alone: during a sync by ranges an owner answers no reads.
void CheckSettles(Cluster& cluster) {
  CHECK_MESSAGE(cluster.Settle(kRoundsMax).has_value(), cluster.Differences());
  for (uint32_t node = 0; node < cluster.size(); ++node) {
    CHECK(cluster.at(node).stats().corruptions == 0);
    CHECK(cluster.at(node).stats().range_syncs == 0);
  }
}

TEST_CASE("Reused numbers: owners become equal however two runs overlap") {
  for (uint64_t first = 1; first <= 5; ++first) {
    for (uint64_t last = first; last <= 5; ++last) {
      INFO("2 to 4, and ", first, " to ", last);
      Cluster cluster(3);
      Lie(cluster, 0, {2, 4});
      Lie(cluster, 1, {first, last});
      CheckSettles(cluster);
    }
  }
}

TEST_CASE("Reused numbers: the session of another client goes on elsewhere") {
  Cluster cluster(2);
  Lie(cluster, 0, {1, 2});
  Lie(cluster, 1, {1, 1});
  const SessionToken seen{1, {}, cluster.at(0).ContextOf({}).applied, {}};
  const RequestId write =
      cluster.Submit(1, WriteRequest{{Count("c", 1)}, {}, seen}, Cluster::W(1));
  CheckSettles(cluster);
  CHECK(cluster.Take(write).value().body.status() == absl::OkStatus());
}

// The refused delta filled each chunk.
TEST_CASE("Reused numbers: what stands behind them in the log is repaired") {
  Cluster cluster(2);
  Lie(cluster, 0, {1, 1000});
  Lie(cluster, 1, {500, 500});
  REQUIRE(cluster.WriteOnce(0, {IdOf(2, 1), {Count("c", 7)}, {}}).ok());
  cluster.network().clear();
  CheckSettles(cluster);
  CHECK(cluster.Show(1, Type::kCounter, "c") == "7");
}

// Two owners with equal events unite their rows. The events of each answer were
// compared, but a sync by ranges brings rows before it brings their events.
TEST_CASE("Reused numbers: rows that are ahead of their events do not spread") {
  ShardOptions options;
  options.range_chunk_bytes = 100;
  Cluster cluster(3, 1, options);
  REQUIRE(cluster.Write(0, Count("early", 1)).ok());
  REQUIRE(cluster.Settle().has_value());
  cluster.Part(0, 2);
  Lie(cluster, 0, {1, 1});
  Lie(cluster, 1, {1, 1});
  std::vector<std::string> elements(100);
  for (size_t i = 0; i < elements.size(); ++i) elements[i] = absl::StrCat(i);
  REQUIRE(cluster.Write(2, AddTo("late", elements)).ok());
  cluster.network().clear();
  cluster.ForgetLog(2);

  const auto with = [](uint32_t node) {
    return [node](const Cluster::InFlight& item) {
      return item.from == NodeId{node} || item.to == NodeId{node};
    };
  };
  const auto step = [&](const auto& goes) {
    REQUIRE(cluster.now().steady < absl::Minutes(10));
    const auto next = std::ranges::find_if(cluster.network(), goes);
    if (next == cluster.network().end()) {
      return cluster.Advance(absl::Milliseconds(1));
    }
    cluster.Deliver(static_cast<size_t>(next - cluster.network().begin()));
  };
  cluster.at(1).StartSync(NodeId{0}, cluster.now());
  while (cluster.at(0).stats().divergences == 0) {
    step([](const Cluster::InFlight& item) { return item.to == NodeId{0}; });
  }
  cluster.StartRanges(1, 2);
  while (cluster.Show(1, Type::kSet, "late") == "{}") step(with(2));
  cluster.Part(1, 2);
  for (int i = 0; i < 1000; ++i) step(with(0));
  REQUIRE(cluster.at(1).stats().range_syncs_done == 0);
  CHECK(cluster.Show(0, Type::kSet, "late") == "{}");

  cluster.Meet(0, 2);
  cluster.Meet(1, 2);
  CHECK_MESSAGE(cluster.Settle(kRoundsMax).has_value(), cluster.Differences());
}

TEST_CASE("Reused numbers: a stand-in gets rid of them") {
  Cluster cluster(OwnedByThree(), {});
  Lie(cluster, 3, {1, 3});
  for (uint32_t owner = 0; owner < 3; ++owner) Lie(cluster, owner, {2, 2});
  for (int round = 0; round < kRoundsMax; ++round) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll();
  }
  CHECK(cluster.at(3).ContextOf({}).applied.empty());
}

TEST_CASE("Reused numbers: one delta with thousands of gaps") {
  constexpr uint64_t kEvents = 5'000;
  Cluster cluster(2);
  std::vector<crdt::Operation> batch;
  for (uint64_t i = 0; i < kEvents; ++i) {
    if (i % 1000 == 0) batch.push_back(AddTo("many", {}));
    batch.back().elements.push_back(absl::StrCat(i));
  }
  REQUIRE(cluster.WriteOnce(0, {IdOf(1, 1), batch, {}}).ok());
  for (uint64_t i = 1; i <= kEvents; i += 2) Lie(cluster, 1, {i, i});
  CheckSettles(cluster);
}

TEST_CASE("Reused numbers: any operations leave the writes of others whole") {
  RunSeeds("Reused numbers: any*", 60, [](uint64_t seed) {
    Rng rng(seed);
    Cluster cluster(3);
    constexpr int kSteps = 30;
    for (int step = 0; step < kSteps; ++step) {
      std::vector<crdt::Operation> batch(1 + rng.Below(4));
      for (crdt::Operation& operation : batch) operation = RandomOperation(rng);
      const crdt::OperationId id = IdOf(1, 1 + rng.Below(30));
      cluster.BeginOnce(rng.Below(3), {id, std::move(batch), {}});
      REQUIRE(cluster.Write(rng.Below(3), Count("honest", 1)).ok());
      if (rng.OneIn(2)) cluster.network().clear();
      if (rng.OneIn(4)) cluster.Advance(absl::Seconds(1));
      if (rng.OneIn(6)) cluster.DeliverAll();
      if (rng.OneIn(15)) {
        const uint32_t node = rng.Below(3);
        cluster.Crash(node);
        REQUIRE(cluster.Start(node).ok());
      }
    }
    CHECK_MESSAGE(cluster.Settle(kRoundsMax).has_value(),
                  cluster.Differences());
    CHECK(cluster.Show(2, Type::kCounter, "honest") == absl::StrCat(kSteps));
  });
}

}  // namespace
}  // namespace dovetail::replica

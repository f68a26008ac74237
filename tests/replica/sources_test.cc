// Who tells an owner that is being filled what there is, where it is not one
// that has all.
#include <string>
#include <utility>
#include <variant>

#include "doctest/doctest.h"
#include "tests/replica/moving.h"

namespace dovetail::replica {
namespace {

// To a counter, of which no log tells others later.
void WriteAt(Moving& world, uint32_t node, std::string counter,
             int64_t amount) {
  RequestOptions here = Cluster::W(1);
  here.here = true;
  REQUIRE(
      world.cluster.Write(node, Count(std::move(counter), amount), here).ok());
  world.cluster.ForgetLog(node);
}

// Who is being filled was no source for others, though nobody else was left.
TEST_CASE("Sources: where those of before are gone, new owners have it all") {
  Moving world({1, {0, 1}}, 4);
  world.cluster.Crash(0);
  world.cluster.Crash(1);
  world.Part(2, 3);
  world.cluster.network().clear();
  world.Place({2, {2, 3}, {0, 1}, {0, 1}});
  for (const uint32_t node : {2u, 3u}) {
    WriteAt(world, node, node == 2 ? "c" : "d", node);
  }
  world.Rounds(3);
  CHECK(world.Incomplete(2) == 1);
  CHECK(world.Incomplete(3) == 1);
  world.Meet(2, 3);
  world.Rounds(60);
  world.CheckMoved({2, 3});
  for (const uint32_t node : {2u, 3u}) {
    world.CheckReads(node, "c", 2);
    world.CheckReads(node, "d", 3);
  }
}

// One of two owners had lost its disk and was being filled, when the partition
// went to another node. What it had taken meanwhile nobody asked it for.
TEST_CASE("Sources: a former owner that never was filled has something, too") {
  Moving world({1, {0, 1}}, 3);
  world.FillWith(5);
  world.Rounds(5);
  world.cluster.Crash(1);
  world.cluster.disk(1).Wipe();
  REQUIRE(world.cluster.Start(1).ok());
  world.Part(0, 1);
  world.cluster.network().clear();
  WriteAt(world, 1, "late", 4);
  world.Meet(0, 1);
  for (int i = 0; i < 3; ++i) {
    world.Deliver([](const InFlight& item) {
      return !std::holds_alternative<RangeAnswer>(item.message.body);
    });
    world.cluster.network().clear();
    world.cluster.Advance(absl::Seconds(1));
  }
  world.cluster.network().clear();
  REQUIRE(world.cluster.at(1).Load().filling == 1);
  world.Place({2, {2}, {0, 1}});
  world.Rounds(60);
  world.CheckMoved({2});
  world.CheckReads(2, "late", 4);
  world.CheckReads(2, "k4", 5);
}

// Both have lost their disks, and taken something since that is in no log. The
// third, which goes, has all of the rest: so neither was asked for its part.
TEST_CASE("Sources: two that are being filled give each other the rest") {
  Moving world({1, {0, 1, 2}}, 3);
  world.FillWith(5);
  world.Rounds(5);
  for (const uint32_t node : {1u, 2u}) {
    world.cluster.Crash(node);
    world.cluster.disk(node).Wipe();
    REQUIRE(world.cluster.Start(node).ok());
    world.Part(0, node);
  }
  world.Part(1, 2);
  world.cluster.network().clear();
  WriteAt(world, 1, "c", 2);
  WriteAt(world, 2, "d", 3);
  world.Place({2, {1, 2}, {0, 1, 2}});
  world.Meet(0, 1);
  world.Meet(0, 2);
  world.Meet(1, 2);
  world.Rounds(60);
  world.CheckMoved({1, 2});
  for (const uint32_t node : {1u, 2u}) {
    world.CheckReads(node, "c", 2);
    world.CheckReads(node, "d", 3);
    world.CheckReads(node, "k4", 5);
  }
}

// Its rows show events of a source that has gone, and its context does not.
TEST_CASE("Sources: one that is half filled says what its rows are ahead by") {
  ShardOptions options;
  options.range_chunk_bytes = 100;
  Cluster cluster(3, 1, options);
  REQUIRE(cluster.Write(0, Count("early", 1)).ok());
  REQUIRE(cluster.Settle().has_value());
  cluster.Crash(2);
  cluster.disk(2).Wipe();
  for (int i = 0; i < 100; ++i) {
    REQUIRE(cluster.Write(0, Count("late" + std::to_string(i), 1)).ok());
  }
  cluster.network().clear();
  cluster.ForgetLog(0);
  cluster.StartRanges(1, 0);
  while (cluster.at(1).stats().range_rows < 10) {
    cluster.Advance(absl::Milliseconds(1));
    if (!cluster.network().empty()) cluster.Deliver(0);
  }
  cluster.Crash(0);
  cluster.network().clear();
  REQUIRE(cluster.Start(2).ok());
  for (int i = 0; cluster.at(2).stats().range_syncs_done == 0; ++i) {
    REQUIRE(i < 10'000);
    cluster.Advance(absl::Milliseconds(1));
    cluster.DeliverAll();
  }
  REQUIRE(cluster.at(2).Digests()[0].events == 1);
  REQUIRE(cluster.at(2).Digests()[0].row_entries > 1);
  RequestOptions here = Cluster::R(1);
  here.here = true;
  crdt::ReadSpec spec;
  spec.object = {"b", "late0", crdt::Type::kCounter};
  CHECK(absl::IsUnavailable(cluster.Read(2, spec, here).status()));
}

}  // namespace
}  // namespace dovetail::replica

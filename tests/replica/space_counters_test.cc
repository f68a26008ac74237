// What is left of counters that have expired, though every node was started
// anew five times meanwhile and one gave its place to another: only the
// entries of that former member.
//
//   DOVETAIL_SPACE_OPERATIONS=1000000 build/dev/bin/replica_space_tests
//       -tc="Space: of counters*"
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "replica/repair/retire.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr uint32_t kPartitions = 4;
constexpr int kLives = 5;
constexpr uint64_t kTtlMs = 60'000;

int Operations() {
  int operations = 2'000;
  if (const char* said = std::getenv("DOVETAIL_SPACE_OPERATIONS")) {
    REQUIRE(absl::SimpleAtoi(said, &operations));
  }
  return operations;
}

std::vector<Placement::Member> Members(uint32_t first, uint32_t last) {
  std::vector<Placement::Member> members;
  for (uint32_t i = first; i <= last; ++i) {
    members.push_back({NodeId{i}, absl::StrCat(i), "", ""});
  }
  return members;
}

std::vector<Placement::Row> Rows(uint32_t first, uint32_t last) {
  Placement::Row row;
  for (uint32_t i = first; i <= last; ++i) row.nodes.push_back(NodeId{i});
  row.owners = last - first + 1;
  return std::vector<Placement::Row>(kPartitions, row);
}

// Nodes 0 to 2 own everything; then 3 takes the place of 0.
struct Story {
  Cluster cluster{Placement(1, Members(0, 3), Rows(0, 2)), {}};
  uint32_t first = 0;
  uint32_t last = 2;
  int counted = 0;
  uint64_t counted_by_former_member = 0;
  int seconds = 0;  // until the rest was gone

  Story() { TellBuckets(); }

  void TellBuckets() {
    BucketProperties minute;
    minute.ttl_ms = kTtlMs;
    const auto buckets = std::make_shared<const BucketDefaults>(
        BucketDefaults{{Count("k", 1).object.bucket, minute}});
    for (uint32_t node = 0; node < cluster.size(); ++node) {
      if (cluster.running(node)) cluster.at(node).HandleBuckets(buckets);
    }
  }
  void Pass(int passed) {
    for (int i = 0; i < passed; ++i) {
      cluster.Advance(absl::Seconds(1));
      cluster.DeliverAll();
    }
  }
  void CountUp(int counters) {
    RequestOptions options = Cluster::W(1);
    options.here = true;
    for (int i = 0; i < counters; ++i, ++counted) {
      const uint32_t node =
          first + static_cast<uint32_t>(counted) % (last - first + 1);
      REQUIRE(
          cluster
              .Write(node, Count(absl::StrCat("counter-", counted), 1), options)
              .ok());
      if (node == 0) ++counted_by_former_member;
      cluster.DeliverAll();
    }
  }
  void RestartAll() {
    for (uint32_t node = first; node <= last; ++node) {
      cluster.Crash(node);
      REQUIRE(cluster.Start(node).ok());
      TellBuckets();
      cluster.DeliverAll();
      Pass(2);
    }
  }
  void ReplaceTheFirst() {
    std::vector<Placement::Row> rows = Rows(1, 3);
    for (Placement::Row& row : rows) {
      row.before = {NodeId{0}, NodeId{1}, NodeId{2}};
      row.owners_before = 3;
    }
    cluster.Place(Placement(2, Members(0, 3), rows, 1));
    const auto moved = [&] {
      return cluster.at(3).stats().incomplete == 0 &&
             cluster.at(0).stats().held == 0;
    };
    for (int i = 0; i < 1'000 && !moved(); ++i) Pass(1);
    REQUIRE(moved());
    cluster.Crash(0);
    cluster.Place(Placement(2, Members(1, 3), Rows(1, 3)));
    first = 1;
    last = 3;
  }
  uint64_t Keys(Family family) {
    uint64_t keys = 0;
    for (uint32_t node = first; node <= last; ++node) {
      keys += cluster.disk(node).keys(family).size();
    }
    return keys;
  }
};

TEST_CASE("Space: of counters only a former member's entries are left") {
  Story story;
  const int operations = Operations();
  uint64_t most = 0;
  for (int life = 0; life < kLives; ++life) {
    story.CountUp(operations / kLives);
    if (life == kLives / 2) story.ReplaceTheFirst();
    most = std::max(most, story.Keys(Family::kRows));
    story.RestartAll();
  }
  const uint64_t kept = 3 * story.counted_by_former_member;
  REQUIRE(most > kept);
  for (; story.Keys(Family::kRows) > kept && story.seconds < 20'000;
       ++story.seconds) {
    story.Pass(1);
  }
  story.Pass(30);  // for the logs
  CHECK(story.Keys(Family::kRows) == kept);
  CHECK(story.Keys(Family::kIndex) == 0);
  CHECK(story.Keys(Family::kLog) == 0);
  size_t intervals = 0;
  size_t superseded = 0;
  for (uint32_t node = story.first; node <= story.last; ++node) {
    for (uint32_t p = 0; p < kPartitions; ++p) {
      const crdt::Context& context = story.cluster.at(node).ContextOf(
          PartitionId{static_cast<uint16_t>(p)});
      intervals = std::max(intervals, context.applied.interval_count());
      superseded += context.superseded.size();
    }
  }
  CHECK(superseded == 0);
  // One for each start of a node.
  CHECK(intervals <= 4 + 3 * kLives);
  MESSAGE(operations << " counters, at most " << most
                     << " rows of three nodes at a time; " << kept << " at "
                     << story.seconds
                     << " s after the last restart; a context has " << intervals
                     << " intervals");
}

}  // namespace
}  // namespace dovetail::replica

// How long is a log kept for an owner that lacks what is in it?
#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"
#include "tests/replica/random_operation.h"

namespace dovetail::replica {
namespace {

ShardOptions Options() {
  ShardOptions options;
  options.checkpoint_deltas = 8;
  options.log_bytes_max = 20'000;
  return options;
}

uint64_t LogBytes(Cluster& cluster, uint32_t node) {
  uint64_t bytes = 0;
  for (const auto& digest : cluster.at(node).Digests()) {
    bytes += digest.log_bytes;
  }
  return bytes;
}

// Delivers all but what goes to or comes from `away`, which is lost.
void Deliver(Cluster& cluster, std::optional<uint32_t> away) {
  const auto lost = [away](const Cluster::InFlight& message) {
    return away &&
           (message.to == NodeId{*away} || message.from == NodeId{*away});
  };
  cluster.DeliverAll(lost);
  std::erase_if(cluster.network(), lost);
}

// Writes of `bytes` together at node 0.
void Write(Cluster& cluster, size_t bytes, std::optional<uint32_t> away) {
  static int next = 0;
  for (size_t written = 0; written < bytes; written += 500) {
    REQUIRE(
        cluster
            .Write(0, WriteTo(absl::StrCat("r", next++), std::string(400, 'x')))
            .ok());
    Deliver(cluster, away);
  }
}

void Pass(Cluster& cluster, int seconds, std::optional<uint32_t> away) {
  for (int i = 0; i < seconds; ++i) {
    cluster.Advance(absl::Seconds(1));
    Deliver(cluster, away);
  }
}

void Part(Cluster& cluster, uint32_t node) {
  for (uint32_t other = 0; other < cluster.size(); ++other) {
    if (other != node) cluster.Part(node, other);
  }
}

TEST_CASE("Log budget: within it a log waits for an owner that is away") {
  Cluster cluster(3, 2, Options());
  Part(cluster, 2);
  Write(cluster, 10'000, 2);
  Pass(cluster, 20, 2);
  CHECK(LogBytes(cluster, 0) > 8'000);
  CHECK(cluster.at(0).stats().log_given_up == 0);
  cluster.Meet(0, 2);
  cluster.Meet(1, 2);
  REQUIRE(cluster.Settle().has_value());
  CHECK(cluster.at(2).stats().range_syncs == 0);
  CHECK(LogBytes(cluster, 0) == 0);
}

TEST_CASE("Log budget: a disk that was full for a moment gives an owner up") {
  Cluster cluster(3, 2, Options());
  Part(cluster, 2);
  Write(cluster, 10'000, 2);
  Pass(cluster, 20, 2);
  REQUIRE(cluster.at(0).stats().log_given_up == 0);
  cluster.disk(0).SetAdmitted(SpaceUse::kRemoval);
  cluster.Write(0, WriteTo("refused", "x")).IgnoreError();
  cluster.Advance(absl::Milliseconds(1));
  cluster.disk(0).SetAdmitted(SpaceUse::kNewData);
  Pass(cluster, 20, 2);
  CHECK(cluster.at(0).stats().log_given_up > 0);
  CHECK(cluster.at(1).stats().log_given_up == 0);
}

TEST_CASE(
    "Log budget: beyond it the owner is given up, and ranges bring it up") {
  Cluster cluster(3, 2, Options());
  Part(cluster, 2);
  Write(cluster, 30'000, 2);
  Pass(cluster, 20, 2);
  for (uint32_t node : {0u, 1u}) {
    CHECK(LogBytes(cluster, node) <= Options().log_bytes_max);
    CHECK(cluster.at(node).stats().log_given_up > 0);
  }
  cluster.Meet(0, 2);
  cluster.Meet(1, 2);
  REQUIRE(cluster.Settle(200).has_value());
  CHECK(cluster.at(2).stats().range_syncs > 0);
  CHECK(cluster.Differences() == "");
}

TEST_CASE(
    "Log budget: an owner that can be reached is waited for, up to twice") {
  Cluster cluster(3, 2, Options());
  cluster.DeliverAll();
  // It is up, and hears nothing of what is written.
  Write(cluster, 30'000, 2);
  Pass(cluster, 20, 2);
  CHECK(LogBytes(cluster, 0) > 25'000);
  CHECK(cluster.at(0).stats().log_given_up == 0);
  Write(cluster, 30'000, 2);
  Pass(cluster, 20, 2);
  CHECK(LogBytes(cluster, 0) <= 2 * Options().log_bytes_max);
  CHECK(cluster.at(0).stats().log_given_up > 0);
  REQUIRE(cluster.Settle(200).has_value());
  CHECK(cluster.Differences() == "");
}

TEST_CASE("Log budget: two that gave each other up heal by two syncs") {
  Cluster cluster(2, 2, Options());
  cluster.Part(0, 1);
  for (int i = 0; i < 100; ++i) {
    for (uint32_t node : {0u, 1u}) {
      REQUIRE(cluster
                  .Write(node, AddTo(absl::StrCat("s", i % 7),
                                     {absl::StrCat("from-", node, "-", i,
                                                   std::string(400, 'x'))}))
                  .ok());
      Deliver(cluster, 1);
    }
  }
  Pass(cluster, 20, 1);
  for (uint32_t node : {0u, 1u}) {
    CHECK(cluster.at(node).stats().log_given_up > 0);
  }
  cluster.Meet(0, 1);
  REQUIRE(cluster.Settle(400).has_value());
  CHECK(cluster.Differences() == "");
  for (uint32_t node : {0u, 1u}) {
    CHECK(cluster.at(node).stats().range_syncs > 0);
  }
}

TEST_CASE("Log budget: who is away for longer than its age is given up") {
  ShardOptions options = Options();
  options.log_bytes_max = 1 << 30;
  options.log_age_max = absl::Minutes(10);
  Cluster cluster(3, 2, options);
  Part(cluster, 2);
  Write(cluster, 2'000, 2);
  Pass(cluster, 500, 2);
  CHECK(LogBytes(cluster, 0) > 1'500);
  Pass(cluster, 200, 2);
  CHECK(LogBytes(cluster, 0) == 0);
  CHECK(cluster.at(0).stats().log_given_up > 0);
  // Writes go on, and the log is not kept for it any longer.
  Write(cluster, 2'000, 2);
  Pass(cluster, 5, 2);
  CHECK(LogBytes(cluster, 0) == 0);
  cluster.Meet(0, 2);
  cluster.Meet(1, 2);
  REQUIRE(cluster.Settle(200).has_value());
  CHECK(cluster.Differences() == "");
}

TEST_CASE("Log budget: what is more than one turn removes goes soon after") {
  ShardOptions options = Options();
  options.truncate_entries_per_turn = 10;
  Cluster cluster(1, 1, options);
  Write(cluster, 100 * 500, std::nullopt);
  CHECK(LogBytes(cluster, 0) > 30'000);
  Pass(cluster, 4, std::nullopt);  // not 10 entries a second
  CHECK(LogBytes(cluster, 0) == 0);
}

TEST_CASE("Log budget: truncation keeps up with writes of any speed") {
  constexpr int kSeconds = 12;
  constexpr size_t kBytesPerSecond = 500 * 500;
  ShardOptions options;
  options.checkpoint_deltas = 8;
  options.truncate_entries_per_turn = 10;
  options.truncate_again_after = absl::Milliseconds(100);  // a fifth of them
  Cluster cluster(1, 1, options);
  for (int i = 0; i < kSeconds * 500; ++i) {
    Write(cluster, 500, std::nullopt);
    cluster.Advance(absl::Milliseconds(2));
  }
  // Entries stay until an fsync, and until the round after it.
  CHECK(LogBytes(cluster, 0) < 4 * kBytesPerSecond);
}

TEST_CASE("Log budget: a full log is emptied while it is written to") {
  ShardOptions options;
  options.checkpoint_deltas = 400;
  options.truncate_entries_per_turn = 10;
  Cluster cluster(1, 1, options);
  uint64_t most = 0;
  bool emptied = false;
  for (int i = 0; i < 600; ++i) {
    Write(cluster, 500, std::nullopt);
    cluster.Advance(absl::Milliseconds(50));
    most = std::max(most, LogBytes(cluster, 0));
    emptied = emptied || LogBytes(cluster, 0) < most / 4;
  }
  CHECK(most > 400 * 400);
  CHECK(emptied);
}

TEST_CASE("Log budget: a run of small writes is removed without being read") {
  Cluster cluster(1);
  Write(cluster, size_t{200} * 500, std::nullopt);
  const crdt::Dot tenth{cluster.actor(0), 10};
  SUBCASE("by the process that wrote it") {}
  SUBCASE("by the next one") {
    cluster.Crash(0);
    REQUIRE(cluster.Start(0).ok());
  }
  REQUIRE(cluster.disk(0).keys(Family::kLog).contains(LogKey({}, tenth)));
  cluster.disk(0).FailRead(Family::kLog, LogKey({}, tenth));
  cluster.Advance(absl::Seconds(10));
  CHECK(cluster.disk(0).keys(Family::kLog).empty());
  CHECK(cluster.at(0).stats().corruptions == 0);
}

void CheckLogIsAsCounted(Cluster& cluster, uint32_t node) {
  const auto& on_disk = cluster.disk(node).keys(Family::kLog);
  uint64_t bytes = 0;
  for (const auto& [key, value] : on_disk) bytes += value.size();
  REQUIRE(LogBytes(cluster, node) == bytes);
  REQUIRE(cluster.at(node).Digests().at(0).log_entries == on_disk.size());
}

TEST_CASE("Log budget: what is counted is what is on disk") {
  RunSeeds("Log budget: what is counted*", 12, [](uint64_t seed) {
    Rng rng(seed);
    ShardOptions options;
    options.checkpoint_deltas = 1 + rng.Below(300);
    options.truncate_entries_per_turn = 1 + rng.Below(200);
    Cluster cluster(2, 1, options);
    for (int step = 0; step < 1000; ++step) {
      const uint32_t node = rng.OneIn(5) ? 1 : 0;
      // Now and then an entry of several events.
      const crdt::Operation write =
          rng.OneIn(100) ? AddTo("s", {"a", "b", "c"})
                         : WriteTo("r", std::string(rng.Below(50), 'x'));
      REQUIRE(cluster.Write(node, write).ok());
      if (rng.OneIn(200)) cluster.network().clear();
      cluster.Advance(absl::Milliseconds(10));
      cluster.DeliverAll();
      if (rng.OneIn(400)) {
        cluster.Crash(node);
        REQUIRE(cluster.Start(node).ok());
      }
      CheckLogIsAsCounted(cluster, node);
    }
    REQUIRE(cluster.Settle().has_value());
    for (const uint32_t node : {0u, 1u}) CheckLogIsAsCounted(cluster, node);
  });
}

}  // namespace
}  // namespace dovetail::replica

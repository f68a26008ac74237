// Costs that must not grow with the size of a partition or the rate of writes.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

// In one turn, with the timers that are due.
void WriteRegisters(Cluster& cluster, int first, int end, int64_t ttl_ms = 0) {
  for (int i = first; i < end; ++i) {
    std::vector batch = {WriteTo(absl::StrCat("k", i), "v")};
    if (ttl_ms > 0) {
      batch.push_back(Op(crdt::Type::kRegister, crdt::Verb::kExpireIn,
                         batch[0].object.key));
      batch.back().amount = ttl_ms;
    }
    cluster.at(0).HandleRequest(
        {RequestId{1'000'000 + static_cast<uint64_t>(i)}, Cluster::W(1),
         WriteRequest{batch}},
        cluster.now());
  }
  cluster.Advance(absl::Milliseconds(50));
}

void WipeAndStart(Cluster& cluster, uint32_t node) {
  cluster.Crash(node);
  cluster.disk(node).Wipe();
  cluster.network().clear();
  REQUIRE(cluster.Start(node).ok());
}

TEST_CASE("Large data: a bootstrap does not record the dot of every row" *
          doctest::test_suite("full")) {
  ShardOptions options;
  options.range_chunk_bytes = 4 << 10;
  options.transfer_bytes_per_second = 0;
  Cluster cluster(2, 1, options);
  WriteRegisters(cluster, 0, 3'000);
  REQUIRE(cluster.Settle().has_value());
  cluster.ForgetLog(0);
  WipeAndStart(cluster, 1);
  cluster.StartRanges(1, 0);
  const auto rows = [&](uint32_t node) {
    return cluster.disk(node).keys(Family::kRows).size();
  };
  while (rows(1) < 1'500) cluster.Deliver(0);
  CHECK(cluster.at(1).EarlyDotsOf({}).interval_count() <= 128);
  size_t expected = 3'000;
  SUBCASE("it completes") {}
  SUBCASE("it restarts") {
    cluster.Crash(1);
    REQUIRE(cluster.Start(1).ok());
  }
  SUBCASE("its only source is lost for good") {
    expected = rows(1);
    WipeAndStart(cluster, 0);
  }
  SUBCASE("then it restarts while it searches its rows for their dots") {
    expected = rows(1);
    WipeAndStart(cluster, 0);
    const auto& meta = cluster.disk(1).keys(Family::kMeta);
    for (int i = 0; !meta.contains(UnrecordedKey({})); ++i) {
      REQUIRE(i < 30'000);
      cluster.DeliverAll();
      cluster.Advance(absl::Milliseconds(10));
    }
    cluster.Crash(1);
    REQUIRE(cluster.Start(1).ok());
  }
  for (int second = 0; second < 300; ++second) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll();
  }
  CHECK(cluster.Differences() == "");
  CHECK(rows(1) == expected);
  CHECK(cluster.at(1).EarlyDotsOf({}).dot_count() ==
        (expected == 3'000 ? 0 : expected));
}

TEST_CASE("Large data: expiry keeps up with writes far above its base rate") {
  ShardOptions options;
  options.expiry_objects_per_round = 5;
  options.expiry_grace = absl::ZeroDuration();
  Cluster cluster(1, 1, options);
  for (int i = 0; i < 400; ++i) WriteRegisters(cluster, 20 * i, 20 * i + 20, 1);
  // The writes of three seconds, out of twenty.
  CHECK(cluster.disk(0).keys(Family::kRows).size() < 1'200);
}

TEST_CASE("Large data: the scrub meets its period and survives a restart") {
  ShardOptions options;
  options.scrub_rows_per_round = 1;
  SUBCASE("period") {
    options.scrub_period = absl::Seconds(10);
    Cluster cluster(1, 1, options);
    WriteRegisters(cluster, 0, 1'000);
    cluster.Advance(absl::Seconds(60));  // empty leaves count as rows
    CHECK(cluster.at(0).stats().scrubbed_leaves >= kLeavesPerPartition);
  }
  SUBCASE("restart") {
    options.scrub_rows_per_round = 5;
    Cluster cluster(1, 1, options);
    WriteRegisters(cluster, 0, 3'000);
    const std::string last =
        cluster.disk(0).keys(Family::kRows).rbegin()->first;
    for (int start = 0; start < 3 && cluster.at(0).stats().damaged_leaves == 0;
         ++start) {
      cluster.Crash(0);
      cluster.disk(0).Damage(last.substr(0, kRowKeyBytesMin) + "?", "?");
      REQUIRE(cluster.Start(0).ok());
      cluster.Advance(absl::Seconds(610));
    }
    CHECK(cluster.at(0).stats().damaged_leaves > 0);
  }
}

TEST_CASE("Large data: under load the scrub takes what its period needs") {
  ShardOptions options;
  options.scrub_period = absl::Seconds(200);
  Cluster cluster(1, 1, options);
  WriteRegisters(cluster, 0, 1'000);
  const auto passes_in = [&](int seconds, uint64_t requests) {
    const uint64_t before = cluster.at(0).stats().scrubbed_leaves;
    for (int i = 0; i < seconds; ++i) {
      cluster.at(0).HandleRequestTimes({requests, absl::Milliseconds(1)});
      cluster.Advance(absl::Seconds(1));
    }
    return (cluster.at(0).stats().scrubbed_leaves - before) /
           kLeavesPerPartition;
  };
  CHECK(passes_in(200, 1'000) == 1);
  CHECK(passes_in(200, 10) >= 15);
}

TEST_CASE("Large data: a terabyte moves in days even at the slowest pace") {
  ShardOptions options;
  options.transfer_yield_factor = 0;  // slow requests never become usual
  TransferPace pace(options, 1);
  absl::Duration now;
  for (int i = 0; i < 10'000; ++i) {
    pace.OnRequestTimes({100, absl::Seconds(1)});
    pace.Moved(1, 100'000'000, now);
    now = pace.free_at();
  }
  CHECK(now < absl::Hours(72));
  CHECK(now > absl::Hours(24));
}

TEST_CASE("Large data: a bootstrap asks for few ranges at a time") {
  ShardOptions options;
  options.range_chunk_bytes = 1 << 10;
  options.transfer_bytes_per_second = 0;
  Cluster cluster(2, 1, options);
  WriteRegisters(cluster, 0, 3'000);
  REQUIRE(cluster.Settle().has_value());
  cluster.ForgetLog(0);
  WipeAndStart(cluster, 1);
  cluster.StartRanges(1, 0);
  size_t most = 0;
  cluster.DeliverAll([&](const Cluster::InFlight& one) {
    if (const auto* query = std::get_if<RangeQuery>(&one.message.body))
      most = std::max(most, query->asks.size());
    return false;
  });
  CHECK(cluster.disk(1).keys(Family::kRows).size() == 3'000);
  CHECK(most <= 4);
}

TEST_CASE("Large data: a listing skips expired keys over several turns") {
  ShardOptions options;
  options.list_skips_per_turn = 10;
  options.expiry_grace = absl::Hours(1);
  Cluster cluster(2, 1, options);
  WriteRegisters(cluster, 100, 300, 1);
  WriteRegisters(cluster, 300, 302);
  WriteRegisters(cluster, 302, 400, 1);
  REQUIRE(cluster.Settle().has_value());
  const auto finish = [&](RequestId id) {
    CHECK_FALSE(cluster.Take(id).has_value());
    for (int i = 0; i < 100; ++i) {
      cluster.Advance(absl::Milliseconds(1));
      cluster.DeliverAll();
    }
    return cluster.Take(id).value().body;
  };
  for (const uint32_t r : {1u, 2u}) {
    ListRequest list;
    list.bucket = "b";
    RequestOptions level = Cluster::R(r);
    const auto first =
        std::get<ListReply>(finish(cluster.BeginList(0, list, level)).value());
    REQUIRE(first.objects.size() == 2);
    CHECK(first.more);
    list.after = first.objects.back();
    const auto last =
        std::get<ListReply>(finish(cluster.BeginList(0, list, level)).value());
    CHECK((last.objects.empty() && !last.more));
    level.timeout = absl::Milliseconds(3);
    CHECK(absl::IsDeadlineExceeded(
        finish(cluster.BeginList(0, list, level)).status()));
  }
}

TEST_CASE("Large data: a peer stops a listing whose coordinator has gone") {
  ShardOptions options;
  options.list_skips_per_turn = 1;
  options.expiry_grace = absl::Hours(1);
  Cluster cluster(2, 1, options);
  WriteRegisters(cluster, 0, 1'000, 1);
  REQUIRE(cluster.Settle().has_value());
  ListQuery query;
  query.request.bucket = "b";
  // They share one step a millisecond, so they would take 20 seconds.
  for (query.ticket.sequence = 0; query.ticket.sequence < 20;
       ++query.ticket.sequence)
    cluster.at(1).HandleMessage(NodeId{0}, {PartitionId{0}, query},
                                cluster.now());
  size_t abandoned = 0;
  for (int ms = 0; ms < 11'000; ++ms) cluster.Advance(absl::Milliseconds(1));
  for (const Cluster::InFlight& one : cluster.network()) {
    const auto* answer = std::get_if<ListAnswer>(&one.message.body);
    if (answer != nullptr && absl::IsDeadlineExceeded(answer->status))
      ++abandoned;
  }
  CHECK(abandoned == 20);
}

TEST_CASE("Large data: summaries have a budget, and no partition starves") {
  ShardOptions options;
  options.summaries_per_round = 4;
  Cluster cluster(2, 16, options);
  REQUIRE(cluster.Settle().has_value());
  std::multiset<PartitionId> told;
  for (int round = 0; round < 4; ++round) {
    WriteRegisters(cluster, 200 * round, 200 * round + 200);
    cluster.Advance(absl::Milliseconds(950));
    for (const auto& one : std::exchange(cluster.network(), {})) {
      if (one.from == NodeId{0} &&
          std::holds_alternative<Summary>(one.message.body))
        told.insert(one.message.partition);
    }
  }
  for (uint16_t p = 0; p < 16; ++p) CHECK(told.count(PartitionId{p}) == 1);
  CHECK(cluster.Settle().has_value());
}

TEST_CASE("Large data: a node's own writes leave the log without being read") {
  Cluster cluster(1);
  WriteRegisters(cluster, 0, 5);
  WriteRegisters(cluster, 5, 10, 1'000'000);  // several events each
  const auto& log = cluster.disk(0).keys(Family::kLog);
  REQUIRE(log.size() == 10);
  for (const auto& [key, value] : log)
    cluster.disk(0).FailRead(Family::kLog, key);
  cluster.Advance(absl::Seconds(5));
  CHECK(log.empty());
  CHECK(cluster.at(0).stats().corruptions == 0);
}

}  // namespace
}  // namespace dovetail::replica

#include "net/health_report.h"

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "net/metrics/recent_activity.h"
#include "net/rpc/edge_registry.h"
#include "net/wire/health_codec.h"

namespace dovetail::net {
namespace {

TEST_CASE("Health report: every field survives the wire") {
  const replica::NodeId peer{7};
  const SafetyReport safety{"U",
                            true,
                            1,
                            2,
                            true,
                            3,
                            4,
                            {peer},
                            {{peer, "a:1"}},
                            {{5, {6, 7, 8}}},
                            {replica::PartitionId{9}},
                            10};
  const TokenKeysReport keys{true, 1, 2, "refresh", "cache"};
  const HealthReport report{
      1,  2,  3,  4,  5,  6,  7,  8,  9,      10,           11,     12,  13,
      14, 15, 16, 17, 18, 19, 20, 21, {peer}, {{peer, 22}}, safety, keys};
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<wire::HealthReport>();
  EncodeHealth(report, root);
  CHECK((DecodeHealth(root.asReader()).value() == report));
}

TEST_CASE("Health report: requests count for ten seconds") {
  using enum absl::StatusCode;
  RecentActivity activity;
  replica::RequestCounts counts;
  HealthReport report;
  activity.OnRequests(counts, absl::ZeroDuration(), report);
  for (int i = 0; i < 98; ++i)
    counts.Count(replica::RequestKind::kRead, {}, kOk, absl::Microseconds(900));
  for (const auto outcome : {kUnavailable, kInvalidArgument})
    counts.Count(replica::RequestKind::kWrite, {}, outcome,
                 absl::Milliseconds(900));
  for (int second = 1; second <= 10; ++second)
    activity.OnRequests(counts, absl::Seconds(second), report);
  CHECK(report.window_ms == 10'000);
  CHECK(report.reads == 98);
  CHECK(report.writes == 2);
  CHECK(report.failures == 1);
  CHECK(report.p50_us == doctest::Approx(900).epsilon(0.5));
  CHECK(report.p99_us == doctest::Approx(900'000).epsilon(0.5));
  activity.OnRequests(counts, absl::Seconds(11), report);
  CHECK(report.reads + report.failures + report.p99_us == 0);
}

TEST_CASE("Health report: the time left includes queued transfers") {
  RecentActivity activity;
  HealthReport report;
  std::vector<replica::TransferProgress> transfers(6);
  activity.OnTransfers(transfers, absl::Seconds(100), report);
  CHECK(report.transfers_left_ms == 0);
  transfers.pop_back();
  transfers[0].transfer.ranges_done = 0.5;
  activity.OnTransfers(transfers, absl::Seconds(110), report);
  CHECK(report.transfers == 5);
  CHECK(report.transfers_left_ms == 30'000);
}

TEST_CASE("Edge registry: it is bounded and lists refusals first") {
  EdgeRegistry edges;
  edges.OnContact("refused", "here", 1, {});
  edges.OnContact("silent", "here", 2, {});
  const std::vector<ClientResult> results = {absl::PermissionDeniedError("no"),
                                             absl::UnavailableError("later")};
  edges.OnContact("refused", "there", 3, results);
  for (size_t i = 1; i < kEdgesRememberedMax; ++i)
    edges.OnContact(absl::StrCat("till", i), "here", 3 + i, {});
  CHECK(edges.List("silent").edges.empty());
  const EdgePage page = edges.List("");
  CHECK(page.more);
  REQUIRE(page.edges.size() == kEdgesPerPage);
  CHECK(page.edges[0].address == "there");
  CHECK(page.edges[0].refusals == 1);
  CHECK(page.edges[1].name == absl::StrCat("till", kEdgesRememberedMax - 1));
}

TEST_CASE("Health report: transfers stall unless something advances") {
  RecentActivity activity;
  std::vector<replica::TransferProgress> transfers(2);
  uint64_t steps = 0;
  absl::Duration now;
  const auto stalled = [&] {
    return activity.StalledFor(transfers, steps, now += absl::Seconds(1)) >
           absl::ZeroDuration();
  };
  CHECK_FALSE(stalled());
  const std::function<void()> advances[] = {
      [&] { ++steps; }, [&] { ++transfers[0].transfer.bytes; },
      [&] { transfers[0].transfer.ranges_done = 0.1; },
      [&] { transfers.pop_back(); }};
  for (const auto& advance : advances) {
    ++transfers[0].transfer.events_lacking;
    CHECK(stalled());
    advance();
    CHECK_FALSE(stalled());
  }
}

}  // namespace
}  // namespace dovetail::net

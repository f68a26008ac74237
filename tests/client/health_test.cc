#include "src/console/health.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "tests/console/simulated_view.h"

namespace dovetail::console {
namespace {

using Report = net::HealthReport;
constexpr uint64_t kDayMs = 86'400'000;

Health Assess(const ClusterView& view) {
  return AssessHealth(SurveyOf(view).value(), absl::UnixEpoch());
}

std::string Kinds(const ClusterView& view) {
  std::vector<std::string> all;
  for (const Finding& it : Assess(view).findings)
    all.push_back(absl::StrCat(it.label(), " ", it.kind));
  return absl::StrJoin(all, ", ");
}

std::string Objections(const ClusterView& view, const std::string& node) {
  return absl::StrJoin(
      ObjectionsToStopping(SurveyOf(view).value(), node).value(), "; ");
}

TEST_CASE("Health: each threshold has its finding") {
  const struct {
    uint64_t Report::* field;
    uint64_t fine, bad;
    const char* finding;
  } cases[] = {
      {&Report::fsync_us, 199'999, 200'000, "degraded slow_disk"},
      {&Report::disk_read_us, 19'999, 20'000, "degraded slow_disk"},
      {&Report::disk_free_bytes, 205ull << 30, 204ull << 30,
       "degraded disk_nearly_full"},
      {&Report::disk_free_bytes, 1ull << 40, 0, "critical disk_full"},
      {&Report::identity_ends_ms, 31 * kDayMs, 29 * kDayMs,
       "degraded certificate"},
      {&Report::identity_ends_ms, 0, 2 * kDayMs, "critical certificate"},
      {&Report::memory_bytes, 860 << 20, 880 << 20, "degraded memory"},
      {&Report::stalled_ms, 9'999, 10'000, "critical stalled"},
      {&Report::failures, 500, 501, "degraded failing_requests"},
      {&Report::quarantined, 0, 1, "degraded corruption"},
      {&Report::expiry_held_back, 0, 1, "degraded clock"},
      {&Report::transfers, 0, 1, "notice transfers"}};
  for (const auto& it : cases) {
    ClusterView view = SimulatedView(3);
    *view.members[1].health.*it.field = it.fine;
    CHECK(Kinds(view) == "");
    *view.members[1].health.*it.field = it.bad;
    REQUIRE(Kinds(view) == it.finding);
    CHECK(Assess(view).findings[0].nodes == std::vector<std::string>{"n2"});
  }
}

TEST_CASE("Health: a schema that is not enforced, and an unsafe rule") {
  ClusterView view = SimulatedView(3);
  view.members[1].health->schema_fault = "bucket b: unknown keyword";
  view.rule_faults = {"it lets members change the set"};
  CHECK(Kinds(view) == "critical unenforced_schema, degraded unsafe_rule");
  CHECK(Assess(view).findings[0].nodes == std::vector<std::string>{"n2"});
}

TEST_CASE("Health: the keys of the token issuer") {
  const struct {
    net::TokenKeysReport keys;
    const char* findings;
  } cases[] = {
      {{true, 1, 300'000, "", ""}, ""},
      {{false, 0, 0, "", ""}, ""},  // the first fetch is in progress
      {{false, 0, 0, "timed out", ""}, "critical no_token_keys"},
      {{true, 0, 0, "", ""}, "critical no_token_keys"},
      {{true, 1, 600'000, "timed out", ""}, "notice stale_token_keys"},
      {{true, 1, 600'001, "timed out", ""}, "degraded stale_token_keys"},
      {{true, 1, 0, "", "no space"}, "degraded token_key_cache"}};
  for (const auto& it : cases) {
    ClusterView view = SimulatedView(3);
    view.members[1].health->token_keys = it.keys;
    CHECK(Kinds(view) == it.findings);
  }
}

TEST_CASE("Health: from a broken link to a lost quorum") {
  ClusterView view = SimulatedView(3);
  view.members[1].health->unreachable = {view.members[2].id};
  view.members[1].health->lagging[view.members[2].id] = 61'000;
  CHECK(Kinds(view) == "degraded partial_partition, degraded lag");
  Disconnect(view.members[2]);
  CHECK(Kinds(view) == "degraded unreachable, degraded under_replicated");
  Disconnect(view.members[1]);
  CHECK(Kinds(view) ==
        "critical no_quorum, critical under_replicated, degraded unreachable");
  CHECK(Assess(view).verdict == Severity::kCritical);
}

TEST_CASE("Health: a majority of which one node is in doubt") {
  ClusterView view = SimulatedView(3);
  view.members[1].health->safety->in_doubt = {replica::PartitionId{3},
                                              replica::PartitionId{4}};
  CHECK(Kinds(view) == "");
  Disconnect(view.members[2]);
  REQUIRE(Kinds(view) ==
          "degraded unreachable, degraded conditions_blocked, "
          "degraded under_replicated");
  const Finding blocked = Assess(view).findings[1];
  CHECK(absl::EndsWith(blocked.summary, "2 partitions (3-4)"));
  CHECK(blocked.command ==
        "dovetail cluster remove n3 && dovetail cluster commit");
}

TEST_CASE("Health: a missing report is only a notice") {
  ClusterView view = SimulatedView(3);
  view.members[1].health.reset();
  CHECK(Kinds(view) == "notice no_report");
  CHECK(Assess(view).verdict == Severity::kHealthy);
}

TEST_CASE("Health: a node whose first report is pending is not relied on") {
  ClusterView view = SimulatedView(3);
  view.members[1].health.reset();
  const Survey cluster = SurveyOf(view).value();
  CHECK_FALSE(ObjectionsToStopping(cluster, view.members[0].name)->empty());
  CHECK_FALSE(net::CountCopies(view.members, cluster.config, *cluster.ring)
                  .IsComplete(view.members[1].id, *cluster.ring));
}

TEST_CASE("Health: a problem of 300 nodes is one short finding") {
  ClusterView view = SimulatedView(300);
  for (auto& member : view.members) member.health->quarantined = 1;
  view.members[0].name = "$(reboot)";
  const auto findings = Assess(view).findings;
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].nodes.size() == 300);
  CHECK(findings[0].summary.size() < 300);
  CHECK(findings[0].command ==
        "dovetail cluster replace NODE NEW && dovetail cluster commit");
}

TEST_CASE("Can stop: not while another replica is unreliable") {
  using Members = std::vector<net::ClusterMember>;
  const std::pair<const char*, void (*)(Members&)> cases[] = {
      {"n2 is unreachable", [](Members& m) { Disconnect(m[1]); }},
      {"n2 has not reported", [](Members& m) { m[1].load.reset(); }},
      {"n2 is still receiving", [](Members& m) { m[1].load->filling = 1; }},
      {"n2 is catching up",
       [](Members& m) { m[2].health->lagging[m[1].id] = 4'000; }},
      {"n2 cannot reach",
       [](Members& m) {
         m[1].health->unreachable = {m[2].id};
         m[2].health->unreachable = {m[1].id};
       }},
      {"n2 has just started", [](Members& m) { m[1].health->uptime_ms = 1; }},
      {"n2 has corrupt", [](Members& m) { m[1].health->quarantined = 1; }},
      {"n2 has a full", [](Members& m) { m[1].health->disk_free_bytes = 1; }}};
  for (const auto& [reason, damage] : cases) {
    ClusterView view = SimulatedView(3);
    CHECK(Objections(view, "n1") == "");
    damage(view.members);
    CHECK(absl::StrContains(Objections(view, "n1"), reason));
    CHECK(Objections(view, "n2") == "");
  }
}

TEST_CASE("Can stop: only replicas of the same partitions matter") {
  ClusterView view = SimulatedView(6, 64);
  Disconnect(view.members[0]);
  CHECK(Objections(view, "n4") == "");  // the same zone
  CHECK(Objections(view, "n2") != "");
  view = SimulatedView(6, 64, {"east", "west"});
  Disconnect(view.members[0]);
  CHECK(Objections(view, "n2") == "");  // the other region
  CHECK(Objections(view, "n3") != "");
}

TEST_CASE("Health: the verdict follows the complete copies") {
  using enum replica::CopyState;
  const std::pair<replica::CopyStates, const char*> cases[] = {
      {{kComplete, kComplete, kComplete}, ""},
      {{kComplete, kComplete, kUnconfirmed}, "degraded under_replicated"},
      {{kComplete, kComplete, kNone}, "degraded under_replicated"},
      {{kComplete, kNone, kNone}, "critical under_replicated"},
      {{kNone, kUnconfirmed, kUnconfirmed}, "critical under_replicated"},
      {{kComplete, kComplete}, "degraded under_replicated"}};
  for (const auto& [states, kinds] : cases) {
    ClusterView view = SimulatedView(static_cast<uint32_t>(states.size()));
    for (size_t i = 0; i < states.size(); ++i) {
      replica::CopyStates all(16, kComplete);
      all[5] = states[i];
      view.members[i].health->safety->copies = EncodeCopyStates(all);
    }
    CHECK(Kinds(view) == kinds);
    CHECK(Objections(view, "n1").empty() == Kinds(view).empty());
  }
}

TEST_CASE("Health: certificate thresholds shrink with the lifetime") {
  const std::pair<uint64_t, const char*> cases[] = {
      {3, ""}, {5, "degraded certificate"}, {11, "critical certificate"}};
  for (const auto& [share, kinds] : cases) {
    ClusterView view = SimulatedView(3);
    view.members[1].health->safety->identity_lifetime_ms = kDayMs;
    view.members[1].health->identity_ends_ms = kDayMs / share;
    CHECK(Kinds(view) == kinds);
  }
}

}  // namespace
}  // namespace dovetail::console

// Which node a client uses when its own has lost its peers.
#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "replica/retry_after.h"
#include "tests/client/fake_cluster.h"

namespace dovetail {
namespace {

constexpr char kNoQuorum[] = "W=2: 1 of 3 replicas reachable";

void Isolate(FakeCluster& cluster, const std::vector<uint64_t>& ids) {
  cluster.CutOff(ids);
  for (const uint64_t id : ids)
    cluster.node(id).Refuse(1'000'000, absl::UnavailableError(kNoQuorum));
}

// One member for each letter, which names its region.
replica::CommittedRing RingInRegions(const std::string& regions) {
  std::vector<replica::RingMember> members;
  for (const char region : regions)
    members.push_back(Member(members.size() + 1, "", {region}));
  return RingOf(members, 3);
}

ClientOptions Patient(bool route) {
  return {.connect_timeout = absl::Seconds(20),
          .timeout = absl::Seconds(60),
          .route = route};
}

TEST_CASE("Failover: a client moves to the nearest node with a majority") {
  struct Case {
    std::string regions;
    std::vector<uint64_t> isolated;
    std::vector<uint64_t> listed;
    char ends_in;  // a region; 0: the client stays
  };
  const Case cases[] = {
      {"aaa", {1}, {1, 2, 3}, 'a'},    {"aaaaa", {1, 2}, {1, 2, 3}, 'a'},
      {"aaabbb", {1}, {1, 4, 2}, 'a'}, {"abb", {1}, {1, 2}, 'b'},
      {"aabbb", {1, 2}, {1, 3}, 0},    {"aaaa", {1, 2}, {1, 3}, 0},
  };
  for (const Case& one : cases) {
    for (const bool route : {false, true}) {
      INFO(one.regions, ", route ", route);
      FakeCluster cluster(RingInRegions(one.regions));
      std::vector<std::string> nodes;
      nodes.reserve(one.listed.size());
      for (const uint64_t id : one.listed) nodes.push_back(cluster.address(id));
      Isolate(cluster, one.isolated);
      const auto db = Open(nodes, Patient(route));
      const Result first = Start(*db, AddOne("k")).get();
      CHECK(first.status().message() == (one.ends_in == 0 ? kNoQuorum : ""));
      size_t applied = 0;
      for (size_t i = one.isolated.size(); i < one.regions.size(); ++i) {
        applied += cluster.Asked(i + 1, "k");
        if (one.regions[i] != one.ends_in)
          CHECK(cluster.Asked(i + 1, "k") == 0);
      }
      CHECK(applied == (one.ends_in == 0 ? 0 : 1));
    }
  }
}

TEST_CASE(
    "Failover: only a client that routes goes to nodes it has not listed") {
  for (const bool route : {false, true}) {
    FakeCluster cluster(RingInRegions("aaa"));
    const auto db = Open({cluster.address(1)}, Patient(route));
    Isolate(cluster, {1});
    CHECK(Start(*db, AddOne("k")).get().ok() == route);
  }
}

TEST_CASE("Failover: `here` and local levels keep a client where it is") {
  for (const bool here : {false, true}) {
    FakeCluster cluster(RingInRegions(here ? "aaa" : "abb"));
    const auto db =
        Open({cluster.address(1), cluster.address(2)}, Patient(false));
    CallOptions options;
    options.here = here;
    if (!here) options.write = Level::LocalQuorum();
    REQUIRE(Start(*db, AddOne("k"), options).get().ok());
    Isolate(cluster, {1});
    CHECK(Start(*db, AddOne("k")).get().status().message() == kNoQuorum);
  }
}

TEST_CASE("Failover: an idle client leaves an isolated node") {
  FakeCluster cluster(RingInRegions("aaa"));
  const auto db =
      Open({cluster.address(1), cluster.address(2)},
           {.route = false, .view_refresh = absl::Milliseconds(20)});
  cluster.CutOff({1});
  Await([&] { return db->node() == cluster.address(2); });
}

TEST_CASE("Failover: only a failure without effect goes to another owner") {
  FakeCluster cluster(RingInRegions("aaa"));
  const auto db = Open({cluster.address(1)}, Patient(true));
  const std::string key = cluster.KeyOf(2);
  AwaitRoute(*db, cluster, 2, key);
  const absl::Status unavailable = absl::UnavailableError(kNoQuorum);
  for (const absl::Status& why : {unavailable, net::MarkMaybe(unavailable),
                                  absl::PermissionDeniedError("no")}) {
    cluster.node(2).Refuse(1, why);
    CHECK(Start(*db, AddOne(key)).get().ok() == (why == unavailable));
  }
}

TEST_CASE(
    "Failover: an increment is retried although a later one has applied") {
  FakeCluster cluster(RingInRegions("aaa"));
  const auto db =
      Open({cluster.address(1), cluster.address(2)}, Patient(false));
  cluster.CutOff({1});
  cluster.node(1).Refuse(2, absl::UnavailableError(kNoQuorum));
  cluster.node(1).Hold();
  auto earlier = Start(*db, AddOne("k"));
  auto other = Start(*db, AddOne("other"));
  auto later = Start(*db, AddOne("k"));
  cluster.node(1).Release();
  CHECK(earlier.get().ok());
  CHECK(other.get().ok());
  CHECK(later.get().ok());
}

// A node that has just restarted refuses writes until it has met its peers.
TEST_CASE("Failover: a refusal with a delay is retried on a busy key too") {
  for (const bool route : {false, true}) {
    INFO("route ", route);
    FakeCluster cluster(RingInRegions("a"));
    FakeNode& node = cluster.node(1);
    const auto db = Open({cluster.address(1)}, Patient(route));
    node.Refuse(1, replica::WithRetryAfter(absl::UnavailableError(kNoQuorum),
                                           absl::Milliseconds(20)));
    node.Hold();
    auto refused = Start(*db, AddOne("k"));
    auto accepted = Start(*db, AddOne("k"));
    node.Release();
    CHECK(refused.get().ok());
    CHECK(accepted.get().ok());
    CHECK(db->bucket("b").counter("k").Read()->value == 2);
  }
}

TEST_CASE("Failover: a write waits for a delayed retry on the old route") {
  for (const uint64_t refusing : {1u, 2u}) {
    INFO("node ", refusing, " refuses; the client's home is node 1");
    FakeCluster cluster(RingOf({Member(1), Member(2), Member(3)}, 3));
    const auto db = Open(
        {cluster.address(1)},
        {.timeout = absl::Minutes(1), .view_refresh = absl::Milliseconds(20)});
    const std::string key = cluster.KeyOf(refusing);
    AwaitRoute(*db, cluster, refusing, key);
    cluster.node(refusing).Refuse(
        1, replica::WithRetryAfter(absl::ResourceExhaustedError("busy"),
                                   replica::kRetryAfterMax));
    auto earlier = Start(*db, AddOne(key));
    AwaitRoute(*db, cluster, refusing, key);
    cluster.SetCondition(refusing, net::Condition::kDead);
    cluster.Publish();
    AwaitRoute(*db, cluster, static_cast<uint64_t>(cluster.Owners(key)[1]),
               key);
    CallOptions brief;
    brief.timeout = absl::Milliseconds(200);
    CHECK(absl::IsUnavailable(Start(*db, AddOne(key), brief).get().status()));
  }
}

// The first owner of `key` has refused a write and serves again. The retry is
// unanswered at another node.
struct UnansweredRetry {
  UnansweredRetry() {
    AwaitRoute(*db, cluster, 2, key);
    asked_before = cluster.Asked(2, key);
    const size_t elsewhere = AskedElsewhere();
    cluster.node(1).Hold();
    cluster.node(3).Hold();
    cluster.node(2).Refuse(1, absl::UnavailableError(kNoQuorum));
    retry = Start(*db, ResetCounter(key));
    Await([&] { return AskedElsewhere() > elsewhere; });
  }
  size_t AskedElsewhere() {
    return cluster.Asked(1, key) + cluster.Asked(3, key);
  }
  void Answer() {
    cluster.node(1).Release();
    cluster.node(3).Release();
  }

  FakeCluster cluster{RingInRegions("aaa")};
  const std::unique_ptr<Client> db = Open({cluster.address(1)}, Patient(true));
  const std::string key = cluster.KeyOf(2);
  size_t asked_before = 0;  // at the first owner
  std::future<Result> retry;
};

TEST_CASE("Failover: a later write waits for the retry of an earlier one") {
  UnansweredRetry story;
  auto later = Start(*story.db, AddOne(story.key));
  auto read = Start(*story.db, ReadCounter(story.key));
  // It uses the same connection, so whatever was sent before it has arrived.
  CHECK(Start(*story.db, AddOne(story.cluster.KeyOf(2, 1))).get().ok());
  CHECK(story.cluster.Asked(2, story.key) == story.asked_before);
  story.Answer();
  CHECK(story.retry.get().ok());
  CHECK(later.get().ok());
  CHECK(read.get().ok());
}

TEST_CASE("Failover: a write that waits for a retry keeps its deadline") {
  UnansweredRetry story;
  CallOptions brief;
  brief.timeout = absl::Milliseconds(200);
  const Result later = Start(*story.db, AddOne(story.key), brief).get();
  CHECK(absl::IsUnavailable(later.status()));
  CHECK_FALSE(net::MayHaveTakenEffect(later.status()));
  story.Answer();
  CHECK(story.retry.get().ok());
  CHECK(Start(*story.db, AddOne(story.key)).get().ok());
}

}  // namespace
}  // namespace dovetail

// What a database with the default settings promises across failovers
// (docs/redis.md, "Guarantees").
#include <doctest/doctest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "tests/homes/story.h"
#include "tests/sim/workloads/redis_history.h"

namespace dovetail::homes {
namespace {

// One partition, whose first owner is node 0.
class Shop : public Story {
 public:
  explicit Shop(size_t nodes = 3)
      : Story({.nodes = nodes, .owners = {{0, 1, 2}}}) {}

  std::string Run(size_t node, const std::string& text) {
    return Wait(Begin(node, BatchOf(text)));
  }
  static replica::CommandBatch BatchOf(const std::string& text) {
    if (text != "sell") return Batch(text);
    return {.bucket = "", .commands = {{"eval", sim::kSellScript, "1", "k"}}};
  }
  // Node 0 gets the command just after it has lost the others.
  void LeaveInDoubt(const std::string& text) {
    RunFor(absl::Milliseconds(100));
    for (const size_t peer : {1U, 2U}) World::SetCut(0, peer, true);
    REQUIRE(absl::StartsWith(Run(0, text), "-ERR maybe"));
    RunFor(absl::Seconds(4));
  }
  void SetProperties(const replica::BucketProperties& properties) {
    for (size_t id = 0; id < size(); ++id) {
      shard(id).HandleBuckets(std::make_shared<replica::BucketDefaults>(
          replica::BucketDefaults{{replica::RedisBucket(0), properties}}));
    }
  }
};

TEST_CASE("Linearizable: a write of a cut-off leaseholder never merges in") {
  struct Row {
    const char* before;
    const char* in_doubt;
    const char* at_successor;
    const char* then;
    const char* answer;
  };
  const Row rows[] = {
      {"set k 1", "sell", "sell", "get k", "$1 0"},
      {"set k 1", "sell", "decr k", "get k", "$1 0"},
      {"set k 1", "del k", "sell", "get k", "$1 0"},
      {"del k", "set k a nx", "set k b nx; del k", "get k", "$-1"},
      {"del k", "incr k", "incr k", "get k", "$1 1"},
      {"rpush k j", "lmove k k2 left left", "lpop k", "exists k k2", ":0"},
      {"set k secret", "append k s", "del k", "get k", "$-1"},
      {"set k a", "expire k 15", "set k b", "ttl k", ":-1"},
      {"sadd k a", "sadd k b", "del k", "scard k", ":0"},
      // Only the successor's first, empty intent outbids this one.
      {"set k a px 2000", "persist k", "get k", "get k", "$-1"},
  };
  for (const Row& row : rows) {
    CAPTURE(std::string(row.in_doubt));
    Shop shop;
    shop.Run(0, row.before);
    shop.LeaveInDoubt(row.in_doubt);
    REQUIRE_FALSE(redis::IsError(shop.Run(1, row.at_successor)));
    shop.SetCut(false);
    CHECK(shop.Run(2, row.then) == std::string(row.answer));
    shop.RunFor(absl::Seconds(40));
    CHECK(shop.Run(0, row.then) == std::string(row.answer));
    CHECK(shop.Differences() == "");
  }
}

TEST_CASE("Linearizable: a successor completes an intent before it reads") {
  int sold = 0;
  for (int64_t dies_after_us = 0; dies_after_us < 3'000; dies_after_us += 100) {
    CAPTURE(dies_after_us);
    Shop shop;
    REQUIRE(shop.Run(0, "set k 5") == "+OK");
    shop.RunFor(absl::Milliseconds(50));
    shop.Send(0, Shop::BatchOf("sell"), [](const auto&) {});
    shop.RunFor(absl::Microseconds(dies_after_us));
    for (const size_t peer : {1U, 2U}) shop.Break(0, peer);
    shop.RunFor(absl::Milliseconds(10));
    const std::string shown = shop.Run(0, "get k");
    sold += shown == "$1 4" ? 1 : 0;
    shop.Kill(0);
    for (const size_t peer : {1U, 2U}) shop.Mend(0, peer);
    shop.RunFor(absl::Milliseconds(10));
    const std::string next = shop.Run(1, "get k");
    CHECK((next == shown || next == "$1 4"));
  }
  CHECK(sold > 0);
}

TEST_CASE("Linearizable: a key does not expire beside a pending extension") {
  Shop shop;
  REQUIRE(shop.Run(0, "set k a px 100; set other b") == "+OK +OK");
  shop.RunFor(absl::Milliseconds(50));
  for (const size_t peer : {1U, 2U}) shop.Pause(peer, absl::Milliseconds(200));
  const auto persisted = shop.Begin(0, Shop::Batch("persist k"));
  shop.RunFor(absl::Milliseconds(100));
  CHECK(shop.Run(0, "get other") == "$1 b");
  CHECK(persisted->empty());
  CHECK(shop.Run(0, "get k") == "$1 a");
  CHECK(shop.Wait(persisted) == ":1");
}

TEST_CASE("Linearizable: a sale in doubt does not outlive its stock") {
  for (const bool has_majority : {true, false}) {
    CAPTURE(has_majority);
    Shop shop;
    REQUIRE(shop.Run(0, "set k 1 ex 8") == "+OK");
    shop.RunFor(absl::Seconds(5));
    REQUIRE(shop.Run(0, "get k") == "$1 1");  // for a lease
    if (!has_majority) shop.Stop(2);
    shop.LeaveInDoubt("sell");
    shop.Kill(0);
    shop.RunFor(absl::Seconds(30));
    shop.Start(0);
    shop.SetCut(false);
    // Nodes 0 and 1 are enough for the reaper, but not for a lease.
    shop.RunFor(absl::Seconds(30));
    shop.Start(2);
    shop.RunFor(absl::Seconds(30));
    CHECK(shop.Run(0, "get k") == "$-1");
    CHECK(shop.Rows() == 0);
  }
}

TEST_CASE("Linearizable: only a database that says so serves a minority") {
  using replica::Level;
  using replica::Quorums;
  struct Row {
    Level w;
    Quorums quorums;
    const char* begins;
  };
  for (const Row& row : {Row{{}, Quorums::kDefault, "-NOREPLICAS"},
                         Row{Level::Quorum(), Quorums::kDefault, "-NOREPLICAS"},
                         Row{Level::One(), Quorums::kStrict, "-NOREPLICAS"},
                         Row{Level::One(), Quorums::kDefault, "+OK"},
                         Row{{}, Quorums::kSloppy, "+OK"}}) {
    Shop shop(5);
    replica::BucketProperties properties;
    properties.write = row.w;
    properties.quorums = row.quorums;
    shop.SetProperties(properties);
    for (const size_t near : {0U, 3U}) {
      for (const size_t far : {1U, 2U, 4U}) shop.World::SetCut(near, far, true);
    }
    shop.RunFor(absl::Seconds(5));
    CHECK(shop.Run(1, "set lock a nx") == "+OK");
    CHECK(absl::StartsWith(shop.Run(3, "set lock b nx"), row.begins));
  }
}

TEST_CASE("Linearizable: the commands on one key share an intent") {
  constexpr int kCommands = 100;
  Shop shop;
  REQUIRE(shop.Run(0, "set k 100") == "+OK");
  shop.RunFor(absl::Milliseconds(100));
  const uint64_t before = shop.Deltas();
  std::vector<std::shared_ptr<std::string>> sales;
  sales.reserve(kCommands);
  for (int i = 0; i < kCommands; ++i)
    sales.push_back(shop.Begin(0, Shop::BatchOf("sell")));
  for (const auto& sale : sales) shop.Wait(sale);
  CHECK(*sales.back() == ":0");
  shop.RunFor(absl::Milliseconds(100));
  CHECK(shop.Deltas() - before <= kCommands + 5);
}

TEST_CASE("Linearizable: what is too large for an intent works all the same") {
  Shop shop;
  const std::string large(1 << 20, 'v');
  CHECK(shop.Run(0, absl::StrCat("incr n; set k ", large, " nx")) == ":1 +OK");
  CHECK(shop.Run(1, absl::StrCat("set k ", large, " nx")) == "$-1");
  CHECK(shop.Run(1, "strlen k") == ":1048576");
  shop.Fill("s", 3'000);
  CHECK(shop.Run(2, "sadd s x; del s; sadd s y; scard s") == ":1 :1 :1 :1");
  shop.RunFor(absl::Seconds(5));
  CHECK(shop.Differences() == "");
}

TEST_CASE("Linearizable: a large expired key holds up no other key") {
  Shop shop;
  shop.Fill("s", 30'000);
  REQUIRE(shop.Run(0, "pexpire s 10") == ":1");
  shop.RunFor(absl::Milliseconds(100));
  const auto added = shop.Begin(0, Shop::Batch("sadd s x; scard s; ttl s"));
  shop.RunFor(absl::Milliseconds(1));
  CHECK(shop.Run(0, "incr n") == ":1");
  CHECK(added->empty());
  CHECK(shop.Wait(added) == ":1 :1 :-1");
}

TEST_CASE("Linearizable: counters that have gone leave no rows") {
  for (const std::string fault : {"none", "kill", "stop"}) {
    CAPTURE(fault);
    Shop shop;
    for (int i = 0; i < 10; ++i) {
      const std::string key = absl::StrCat("n", i);
      REQUIRE(shop.Run(0, absl::StrCat("incr ", key, "; incr ", key,
                                       "; expire ", key, " 20")) == ":1 :2 :1");
    }
    if (fault == "kill") shop.Kill(0);
    if (fault == "stop") shop.Stop(0);
    shop.RunFor(absl::Seconds(5));
    shop.Start(0);
    // The leaseholder stays busy.
    for (int i = 0; i < 900; ++i) {
      REQUIRE(shop.Run(1, "set busy 1") == "+OK");
      shop.RunFor(absl::Milliseconds(100));
    }
    CHECK(shop.Rows() == 1);
  }
}

TEST_CASE("Linearizable: a native reset spares a pending increment") {
  Shop shop;
  REQUIRE(shop.Run(0, "incrby k 5") == ":5");
  shop.RunFor(absl::Milliseconds(50));
  for (const size_t peer : {1U, 2U}) shop.Pause(peer, absl::Milliseconds(200));
  const auto added = shop.Begin(0, Shop::Batch("incr k"));
  shop.RunFor(absl::Milliseconds(10));
  crdt::Operation write;
  write.object = {replica::RedisBucket(0), "k", crdt::Type::kString};
  write.verb = crdt::Verb::kWrite;
  write.value = "100";
  const replica::RequestOptions alone{replica::Level::One(),
                                      replica::Level::One()};
  REQUIRE(shop.Ask(0, {{}, alone, replica::WriteRequest{{write}}}).body.ok());
  REQUIRE(added->empty());
  CHECK(shop.Wait(added) == ":6");
  CHECK(shop.Run(0, "get k") == "$3 101");
}

}  // namespace
}  // namespace dovetail::homes

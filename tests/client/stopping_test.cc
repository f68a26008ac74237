// Nodes that were told to stop refuse calls, without effect: whoever knows
// another node goes on there, and nobody hears of it.
#include <doctest/doctest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/client/client.h"
#include "tests/client/fake_cluster.h"
#include "tests/client/fake_node.h"
#include "tests/client/submitting.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

TEST_CASE("Client: what a stopping node refuses is done by the next one") {
  // Each kind of call by a client of its own, for the first one leaves the node
  // that stops.
  const auto refused_first = [](const auto& call) {
    FakeNode stopping;
    FakeNode other;
    auto db = Open({stopping.address(), other.address()});
    auto once = db->ExactlyOnceSession();
    REQUIRE(once.ok());
    stopping.SetBehaviour(Behaviour::kStopping);
    const absl::Status status = call(*db, **once);
    CHECK_MESSAGE(status.ok(), status.ToString());
  };
  SUBCASE("a mutation") {
    refused_first([](Client& db, OnceSession&) {
      return db.bucket("b").counter("c").Add(1).status();
    });
  }
  SUBCASE("a read") {
    refused_first([](Client& db, OnceSession&) {
      return db.bucket("b").counter("c").Read().status();
    });
  }
  SUBCASE("a batch") {
    refused_first([](Client& db, OnceSession&) {
      Batch batch;
      batch.bucket("b").counter("{k}c").Add(1);
      batch.bucket("b").set("{k}s").Add("x");
      return db.Run(batch).status();
    });
  }
  SUBCASE("of a causal session") {
    refused_first([](Client& db, OnceSession&) {
      CausalSession session = db.NewSession();
      return session.bucket("b").counter("c").Add(1).status();
    });
  }
  SUBCASE("of an exactly-once session") {
    refused_first([](Client&, OnceSession& once) {
      return once.bucket("b").counter("c").Add(1).status();
    });
  }
  SUBCASE("a listing") {
    refused_first(
        [](Client& db, OnceSession&) { return db.List("b", "").status(); });
  }
  SUBCASE("properties of a bucket") {
    refused_first([](Client& db, OnceSession&) {
      return db.Buckets(net::ListBuckets{}).status();
    });
  }
  SUBCASE("a backup") {
    refused_first(
        [](Client& db, OnceSession&) { return db.MakeBackup("now").status(); });
  }
}

TEST_CASE("Client: a stopping node still answers what it has begun") {
  FakeNode stopping;
  FakeNode other;
  auto db = Open({stopping.address(), other.address()});
  stopping.Hold();
  auto begun = Start(*db, AddOne("c"));
  Await([&] { return stopping.call_sizes().size() == 1; });
  stopping.SetBehaviour(Behaviour::kStopping);
  CHECK(Start(*db, AddOne("d")).get().ok());
  CHECK(db->node() == other.address());
  CHECK(begun.wait_for(std::chrono::seconds(0)) == std::future_status::timeout);
  stopping.Release();
  const Result answered = begun.get();
  CHECK_MESSAGE(answered.ok(), answered.status().ToString());
  CHECK(other.keys() == std::vector<std::string>{"d"});
}

TEST_CASE("Client: who is told to leave goes, and ends the connection itself") {
  FakeNode stopping;
  FakeNode other;
  auto db = Open({stopping.address(), other.address()});
  stopping.Hold();
  auto begun = Start(*db, AddOne("c"));
  Await([&] { return stopping.call_sizes().size() == 1; });
  stopping.SayFarewell();
  Await([&] { return db->node() == other.address(); });
  stopping.Release();
  CHECK(begun.get().ok());
  CHECK(Start(*db, AddOne("d")).get().ok());
  CHECK(other.keys() == std::vector<std::string>{"d"});
}

TEST_CASE("Client: what a stopping node owes and cannot give is open") {
  FakeNode stopping;
  FakeNode other;
  auto db = Open({stopping.address(), other.address()});
  stopping.Hold();
  auto added = Start(*db, AddOne("c"));
  Await([&] { return stopping.call_sizes().size() == 1; });
  auto read = Start(*db, ReadCounter("c"));
  Await([&] { return stopping.call_sizes().size() == 2; });
  stopping.SetBehaviour(Behaviour::kStopping);
  CHECK(Start(*db, AddOne("d")).get().ok());
  stopping.HangUpAll();
  CHECK(MayHaveTakenEffect(added.get().status()));
  CHECK(read.get().ok());
}

TEST_CASE(
    "Client: what several calls asked of a stopping node keeps its order") {
  FakeNode stopping;
  auto other = std::make_unique<FakeNode>();
  const uint16_t port = other->port();
  ClientOptions options;
  options.operations_per_call_max = 10;
  options.route = false;
  auto db = Open({stopping.address(), other->address()}, options);
  // Nothing waits for a refusal that is still on its way, so the next node is
  // there only once the client has them all, and has hung up.
  other.reset();
  stopping.StopListening();
  std::vector<std::future<Result>> results;
  std::vector<std::string> keys;
  std::promise<void> submitted;
  // On the client's thread, so that it hears no refusal before it has them all.
  db->Submit(ReadCounter("c"), {}, [&](const Result&) {
    stopping.SetBehaviour(Behaviour::kStopping);
    for (int i = 0; i < 200; ++i) {
      keys.push_back(absl::StrCat("k", i));
      results.push_back(Start(*db, AddOne(keys.back())));
    }
    submitted.set_value();
  });
  AwaitPromise(submitted);
  Await([&] { return stopping.connections_ended() == 1; });
  CHECK(stopping.call_sizes().size() == 1 + options.calls_in_flight_max);
  other = std::make_unique<FakeNode>(port);
  for (auto& result : results) CHECK(result.get().ok());
  CHECK(other->keys() == keys);
}

TEST_CASE("Client: the only node may stop and come back") {
  auto node = std::make_unique<FakeNode>();
  const uint16_t port = node->port();
  auto db = Open({node->address()});
  node->StopListening();
  node->SetBehaviour(Behaviour::kStopping);
  auto added = Start(*db, AddOne("c"));
  Await([&] { return !node->call_sizes().empty(); });
  node.reset();
  node = std::make_unique<FakeNode>(port);
  const Result answered = added.get();
  CHECK_MESSAGE(answered.ok(), answered.status().ToString());
}

TEST_CASE("Client: nodes that all refuse are not asked for ever") {
  FakeNode one;
  FakeNode two;
  auto db = Open({one.address(), two.address()});
  one.SetBehaviour(Behaviour::kStopping);
  two.SetBehaviour(Behaviour::kStopping);
  const auto added = db->bucket("b").counter("c").Add(1);
  CHECK(absl::IsUnavailable(added.status()));
  CHECK_FALSE(MayHaveTakenEffect(added.status()));
  CHECK(absl::IsUnavailable(db->List("b", "").status()));
  CHECK(one.call_sizes().size() + two.call_sizes().size() == 3);
}

TEST_CASE("Client: an owner that stops is passed over for the next") {
  FakeCluster cluster(RingOf({Member(1), Member(2), Member(3)}, 2));
  auto db = Open({cluster.address(1)});
  const std::string key = cluster.KeyOf(2);
  AwaitRoute(*db, cluster, 2, key);
  cluster.node(2).SetBehaviour(Behaviour::kStopping);
  for (int i = 0; i < 20; ++i) {
    const Result added = Start(*db, AddOne(key)).get();
    CHECK_MESSAGE(added.ok(), added.status().ToString());
  }
}

}  // namespace
}  // namespace dovetail

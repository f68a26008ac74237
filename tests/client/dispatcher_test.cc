// Which calls the client sends while others are unanswered.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "src/client/client.h"
#include "tests/client/fake_node.h"
#include "tests/client/submitting.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

TEST_CASE("Client: a plain write is sent while a conditional one waits") {
  FakeNode node;
  auto db =
      Client::Connect({node.address()}, {.calls_in_flight_max = 1}).value();
  Operation conditional = AddOne("c");
  auto& operations = std::get<replica::WriteRequest>(conditional).operations;
  operations.push_back(operations.front());
  operations.back().verb = crdt::Verb::kRequireAtLeast;
  node.Hold();
  auto first = Start(*db, conditional);
  auto second = Start(*db, AddOne("plain"));
  Await([&] { return node.call_sizes().size() == 2; });
  CHECK(node.keys() == std::vector<std::string>{"c", "plain"});
  node.Release();
  CHECK(second.get().ok());
}

TEST_CASE("Client: a read that a silent node kept gets time at the next") {
  FakeNode node;
  FakeNode other;
  auto db = Client::Connect({node.address(), other.address()}).value();
  node.SetBehaviour(Behaviour::kSilent);
  other.SetDelay(absl::Milliseconds(100));
  const auto read =
      db->bucket("b").counter("c").Read({.timeout = absl::Milliseconds(200)});
  CHECK_MESSAGE(read.ok(), read.status().ToString());
}

// The node got the whole timeout again, so its answer could come after the
// client had taken the connection for dead.
TEST_CASE("Client: a call that has waited caps its timeout, never raises it") {
  constexpr absl::Duration kTimeout = absl::Seconds(4);
  constexpr absl::Duration kWait = absl::Milliseconds(2300);
  for (const absl::Duration timeout : {kTimeout, absl::ZeroDuration()}) {
    FakeNode node;
    auto db = Client::Connect({node.address()},
                              {.timeout = kTimeout, .calls_in_flight_max = 1})
                  .value();
    node.SetDelay(kWait);
    // Its other timeout gives it a call of its own.
    CallOptions options;
    options.timeout = absl::Minutes(1);
    auto first = Start(*db, AddOne("first"), options);
    options.timeout = timeout;
    auto second = Start(*db, AddOne("second"), options);
    Await([&] { return node.keys().size() == 2; });
    const CallOptions sent = node.last_options();
    CHECK(sent.timeout_max < kTimeout - kWait / 2);
    // All that a node of 0.2.0 reads.
    CHECK(sent.timeout == std::min(timeout, sent.timeout_max));
  }
}

TEST_CASE("Client: a caller's own cap on the timeout reaches the node") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  CallOptions options;
  options.timeout = absl::Minutes(2);
  options.timeout_max = absl::Minutes(1);
  SUBCASE("a write") { REQUIRE(Start(*db, AddOne("k"), options).get().ok()); }
  SUBCASE("a listing") { REQUIRE(db->List("b", "", {}, 0, options).ok()); }
  CHECK(node.last_options().timeout == absl::Minutes(1));
  CHECK(node.last_options().timeout_max == absl::Minutes(1));
}

TEST_CASE("Client: a listing tells the node how long it will wait") {
  FakeNode node;
  auto db =
      Client::Connect({node.address()}, {.timeout = absl::Minutes(1)}).value();
  REQUIRE(db->List("b", "").ok());
  CHECK(node.last_options().timeout == absl::ZeroDuration());
  CHECK(node.last_options().timeout_max < absl::Seconds(61));
}

}  // namespace
}  // namespace dovetail

// The order of writes when a node refuses one with a retry delay.
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "replica/retry_after.h"
#include "src/client/client.h"
#include "tests/client/fake_node.h"
#include "tests/client/submitting.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

constexpr absl::Duration kShortDelay = absl::Milliseconds(100);

struct RefusingNode {
  explicit RefusingNode(ClientOptions options = {}) {
    options.timeout = absl::Minutes(1);
    db = Client::Connect({node.address(), other.address()}, options).value();
  }
  // Returns when the node has received `operation`, which it refuses.
  std::future<Result> StartRefused(
      const Operation& operation, absl::Duration delay,
      absl::StatusCode code = absl::StatusCode::kResourceExhausted) {
    const size_t received = node.keys().size();
    node.Refuse(1, replica::WithRetryAfter(absl::Status(code, "busy"), delay));
    auto result = Start(*db, operation);
    Await([&] { return node.keys().size() > received; });
    return result;
  }
  void AwaitArrival(const std::string& key) const {
    Await([&] { return std::ranges::contains(node.keys(), key); });
  }
  // The read uses the same connection, so earlier replies arrive first.
  void AwaitReplies() const {
    REQUIRE(Start(*db, ReadCounter("x")).get().ok());
  }
  int64_t ValueOf(const std::string& key) const {
    return db->bucket("b").counter(key).Read().value().value;
  }

  FakeNode node;
  FakeNode other;
  std::unique_ptr<Client> db;
};

TEST_CASE("Delayed retries: a write made during the delay lands last") {
  using crdt::Verb;
  using Code = absl::StatusCode;
  struct Case {
    Verb earlier;
    Verb later;
    Code refusal;
    bool route;
    int64_t value;
  };
  const Case cases[] = {
      {Verb::kReset, Verb::kAdd, Code::kUnavailable, true, 1},
      {Verb::kAdd, Verb::kReset, Code::kUnavailable, false, 0},
      {Verb::kDelete, Verb::kAdd, Code::kResourceExhausted, false, 1},
      {Verb::kAdd, Verb::kDelete, Code::kResourceExhausted, true, 0},
  };
  for (const Case& one : cases) {
    INFO("case ", &one - cases);
    RefusingNode story({.route = one.route});
    auto earlier = story.StartRefused(ChangeCounter("k", one.earlier),
                                      kShortDelay, one.refusal);
    story.AwaitReplies();
    CHECK(Start(*story.db, ChangeCounter("k", one.later)).get().ok());
    CHECK(earlier.get().ok());
    CHECK(story.ValueOf("k") == one.value);
  }
}

TEST_CASE("Delayed retries: a write that was still queued lands last") {
  RefusingNode story({.calls_in_flight_max = 1});
  story.node.Hold();
  auto earlier = story.StartRefused(ResetCounter("k"), kShortDelay);
  auto unrelated = Start(*story.db, AddOne("unrelated"));
  auto later = Start(*story.db, AddOne("k"));
  story.node.Release();
  CHECK(earlier.get().ok());
  CHECK(unrelated.get().ok());
  CHECK(later.get().ok());
  CHECK(story.ValueOf("k") == 1);
}

TEST_CASE("Delayed retries: the writes of one call keep their order") {
  for (const size_t refused : {1, 2}) {
    CAPTURE(refused);
    RefusingNode story;
    story.node.Hold();
    auto first = Start(*story.db, ResetCounter("k"));
    story.AwaitArrival("k");
    auto earlier = Start(*story.db, ResetCounter("k"));
    auto later = Start(*story.db, AddOne("k"));
    auto unrelated = Start(*story.db, AddOne("j"));
    story.AwaitArrival("j");
    story.node.Refuse(
        refused,
        replica::WithRetryAfter(absl::UnavailableError("busy"), kShortDelay));
    story.node.Release();
    CHECK(later.get().ok());
    // If only it was refused, a retry would undo the later write.
    const Result result = earlier.get();
    CHECK(result.ok() == (refused == 2));
    CHECK_FALSE(net::MayHaveTakenEffect(result.status()));
    CHECK(story.ValueOf("k") == 1);
    CHECK(story.node.call_sizes().at(2) == 2);
  }
}

TEST_CASE("Delayed retries: a condition shares no call with other writes") {
  RefusingNode story;
  story.node.Hold();
  auto first = Start(*story.db, ResetCounter("k"));
  story.AwaitArrival("k");
  auto conditional =
      Start(*story.db, ChangeCounter("k", crdt::Verb::kRequireAbsent));
  auto last = Start(*story.db, AddOne("k"));
  story.node.Release();
  CHECK(last.get().ok());
  CHECK(story.node.call_sizes() == std::vector<size_t>{1, 1, 1});
}

TEST_CASE("Delayed retries: increments do not wait for each other") {
  RefusingNode story;
  story.node.Hold();
  std::vector<std::future<Result>> results;
  for (size_t sent = 1; sent <= 3; ++sent) {
    results.push_back(Start(*story.db, AddOne("k")));
    Await([&] { return story.node.keys().size() == sent; });
  }
  story.node.Release();
  for (auto& result : results) CHECK(result.get().ok());
  CHECK(story.ValueOf("k") == 3);
}

TEST_CASE("Delayed retries: a waiting batch is not overtaken on any key") {
  RefusingNode story;
  auto refused = story.StartRefused(AddOne("k"), kShortDelay);
  story.AwaitReplies();
  auto batch = std::get<replica::WriteRequest>(ResetCounter("j"));
  batch.operations.push_back(
      std::get<replica::WriteRequest>(AddOne("k")).operations[0]);
  auto waiting = Start(*story.db, batch);
  CHECK(Start(*story.db, AddOne("j")).get().ok());
  CHECK(refused.get().ok());
  CHECK(waiting.get().ok());
  CHECK(story.ValueOf("j") == 1);
}

TEST_CASE("Delayed retries: what happens during a long delay") {
  RefusingNode story;
  auto earlier = story.StartRefused(ResetCounter("k"), replica::kRetryAfterMax);
  story.AwaitReplies();
  auto later = Start(*story.db, AddOne("k"));
  SUBCASE("reads and other keys do not wait") {
    CHECK(Start(*story.db, AddOne("j")).get().ok());
    CHECK(story.ValueOf("k") == 0);
    CHECK(later.wait_for(std::chrono::seconds(0)) != std::future_status::ready);
  }
  SUBCASE("a waiting write keeps its deadline") {
    CallOptions brief;
    brief.timeout = absl::Milliseconds(50);
    const Result result = Start(*story.db, AddOne("k"), brief).get();
    CHECK(absl::IsUnavailable(result.status()));
    CHECK_FALSE(net::MayHaveTakenEffect(result.status()));
    CHECK(story.ValueOf("k") == 0);
  }
  SUBCASE("the writes move to the next node in order") {
    story.AwaitReplies();
    story.node.StopListening();
    story.node.HangUpAll();
    CHECK(earlier.get().ok());
    CHECK(later.get().ok());
    CHECK(story.ValueOf("k") == 1);
  }
  SUBCASE("closing the client fails them without effect") {
    story.db.reset();
    for (const Result& result : {earlier.get(), later.get()}) {
      CHECK(absl::IsUnavailable(result.status()));
      CHECK_FALSE(net::MayHaveTakenEffect(result.status()));
    }
  }
}

TEST_CASE("Delayed retries: a retry undoes no write that was already sent") {
  RefusingNode story;
  story.node.Hold();
  auto earlier = story.StartRefused(ResetCounter("k"), kShortDelay);
  auto later = Start(*story.db, AddOne("k"));
  auto unrelated = Start(*story.db, AddOne("j"));
  story.AwaitArrival("j");
  story.node.Release();
  CHECK(earlier.get().ok());
  CHECK(later.get().ok());
  CHECK(story.ValueOf("k") == 1);
}

}  // namespace
}  // namespace dovetail

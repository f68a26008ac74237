// The order of writes when a node refuses one with a retry delay.
#include <doctest/doctest.h>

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

Operation ChangeCounter(const std::string& key, crdt::Verb verb) {
  Operation operation = AddOne(key);
  Mutation& mutation = std::get<replica::WriteRequest>(operation).operations[0];
  mutation.verb = verb;
  if (verb != crdt::Verb::kAdd) mutation.amount = 0;
  return operation;
}

Operation ResetCounter(const std::string& key) {
  return ChangeCounter(key, crdt::Verb::kReset);
}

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

TEST_CASE("Delayed retries: refused calls keep their order for any delays") {
  for (const bool is_first_longer : {false, true}) {
    INFO("the first delay is longer: ", is_first_longer);
    const absl::Duration first = (is_first_longer ? 2 : 1) * kShortDelay;
    RefusingNode story;
    story.node.Hold();
    auto earlier = story.StartRefused(ResetCounter("k"), first);
    auto later = story.StartRefused(AddOne("k"), 3 * kShortDelay - first);
    story.node.Release();
    CHECK(earlier.get().ok());
    CHECK(later.get().ok());
    CHECK(story.ValueOf("k") == 1);
  }
}

TEST_CASE("Delayed retries: a retry does not wait for that of a later write") {
  RefusingNode story;
  story.node.Hold();
  auto earlier = story.StartRefused(ResetCounter("k"), kShortDelay);
  auto later = story.StartRefused(AddOne("k"), replica::kRetryAfterMax);
  story.node.Release();
  CHECK(earlier.get().ok());
  CHECK(story.node.keys() == std::vector<std::string>{"", "", "k"});
  CHECK(later.wait_for(std::chrono::seconds(0)) != std::future_status::ready);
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

// The client resends the earlier write anyway: see "Retries after a delay" in
// docs/decisions.md.
TEST_CASE("Delayed retries: a retry undoes no write that was already sent" *
          doctest::should_fail()) {
  RefusingNode story;
  story.node.Hold();
  auto earlier = story.StartRefused(ResetCounter("k"), kShortDelay);
  auto later = Start(*story.db, AddOne("k"));
  Await([&] { return story.node.keys().size() == 2; });
  story.node.Release();
  earlier.wait();
  later.wait();
  CHECK(story.ValueOf("k") == 1);
}

}  // namespace
}  // namespace dovetail

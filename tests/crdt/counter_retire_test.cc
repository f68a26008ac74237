// When nothing is left of a counter: who may take an entry away that is wholly
// reset, and who must not.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "crdt/session.h"
#include "crdt/types/counter.h"
#include "tests/crdt/toy_replica.h"

namespace dovetail::crdt::testing {
namespace {

// What a node knows: which of its own entries it still goes on with, and whose
// writers have ended.
struct Knows {
  uint64_t own_from = 1;
  std::set<ActorId> over = {};
};

std::optional<Delta> DoKnowing(ToyReplica& replica, uint64_t next,
                               const Knows& knows, const Operation& operation) {
  StoreView view(replica.store);
  const auto stamp = [](Timestamp) { return Timestamp{}; };
  const auto is_over = [&](Dot entry) {
    return knows.over.contains(entry.actor);
  };
  DeltaBuilder builder(view, {replica.actor(), next}, stamp,
                       {knows.own_from, is_over});
  REQUIRE(builder.Add(operation).ok());
  std::optional<Delta> delta = builder.Finish();
  if (delta) replica.Apply(*delta);
  return delta;
}

const Operation kReset = Op(Type::kCounter, Verb::kReset);
Operation Count(int64_t amount) { return Amount(Type::kCounter, amount); }

size_t Entries(const ToyReplica& replica) {
  size_t entries = 0;
  for (const auto& [path, leaf] : replica.store.children()) {
    entries += leaf.size();
  }
  return entries;
}

TEST_CASE("Counter: a reset leaves nothing of a writer that has ended") {
  ToyReplica a(1), b(2);
  a.Do(Count(5));
  b.Merge(a);
  DoKnowing(b, 1, {.over = {a.actor()}}, kReset);
  CHECK(b.store.empty());
  a.Merge(b);
  CHECK(a.store.empty());
}

TEST_CASE("Counter: a reset leaves the entry of a writer that may go on") {
  ToyReplica a(1), b(2);
  a.Do(Count(5));
  b.Merge(a);
  a.Do(Count(2));
  DoKnowing(b, 1, {}, kReset);
  CHECK(b.Show(Type::kCounter) == "0");
  CHECK(Entries(b) == 1);
  b.Merge(a);
  CHECK(b.Show(Type::kCounter) == "2");
}

// The writer gave the partition up after +5 and +2 and got only the 5 back:
// were 5 made 6, the 7 that the others hold would swallow the addition.
TEST_CASE("Counter: an own entry from before a gap is not gone on with") {
  ToyReplica a(1), b(2), again(1);
  const auto five = a.Do(Count(5));
  const auto two = a.Do(Count(2));
  b.Apply(*five);
  b.Apply(*two);
  again.Apply(*five);
  const auto one = DoKnowing(again, 3, {.own_from = 3}, Count(1));
  CHECK(Entries(again) == 2);
  b.Apply(*one);
  CHECK(b.Show(Type::kCounter) == "8");
  again.Apply(*two);
  CHECK(again.Show(Type::kCounter) == "8");
}

// It has not got the 2 back: a reset of the 5 must leave it.
TEST_CASE("Counter: an own entry from before a gap is not retired") {
  ToyReplica a(1), b(2), again(1);
  const auto five = a.Do(Count(5));
  const auto two = a.Do(Count(2));
  b.Apply(*five);
  b.Apply(*two);
  again.Apply(*five);
  const auto reset = DoKnowing(again, 3, {.own_from = 3}, kReset);
  b.Apply(*reset);
  CHECK(b.Show(Type::kCounter) == "2");
  // Nor when it adds, wholly reset as the entry looks.
  const auto one = DoKnowing(again, 4, {.own_from = 3}, Count(1));
  b.Apply(*one);
  again.Apply(*two);
  CHECK(b.Show(Type::kCounter) == "3");
  CHECK(again.Show(Type::kCounter) == "3");
}

TEST_CASE("Counter: a reset by token retires nothing, whatever is known") {
  ToyReplica a(1), b(2);
  a.Do(Count(5));
  b.Merge(a);
  const ObservedToken token = b.Token(Type::kCounter);
  const auto reset =
      DoKnowing(b, 1, {.over = {a.actor()}}, With(token, kReset));
  REQUIRE(reset.has_value());
  CHECK(reset->leaves.front().superseded.empty());
  CHECK(Entries(b) == 1);
}

TEST_CASE("Counter: a session extends its entry and retires nobody's") {
  SessionWriter writer(MakeActorId(ActorKind::kSession, 7));
  const auto stamp = [](Timestamp) { return Timestamp{1, 0}; };
  ToyReplica a(1);
  a.Do(Count(5));
  const auto apply = [&](Operation operation) {
    const auto prepared = writer.Prepare({std::move(operation)}, {1, 0});
    REQUIRE(prepared.ok());
    const auto built =
        BuildSessionDelta(prepared->operations, prepared->id, stamp);
    REQUIRE(built.ok());
    REQUIRE(built->delta.has_value());
    a.Apply(*built->delta);
    return *built->delta;
  };
  apply(Count(1));
  apply(Count(1));
  CHECK(Entries(a) == 2);
  CHECK(a.Show(Type::kCounter) == "7");
  const Delta reset = apply(With(a.Token(Type::kCounter), kReset));
  CHECK(reset.leaves.front().superseded.empty());
  CHECK(a.Show(Type::kCounter) == "0");
  CHECK(Entries(a) == 2);
}

TEST_CASE("Counter: only what is wholly reset is to be retired") {
  ToyReplica a(1), b(2), c(3);
  a.Do(Count(5));
  b.Do(Count(3));
  c.Merge(a);
  c.Merge(b);
  c.Do(kReset);
  b.Do(Count(1));  // beyond what the reset saw
  c.Merge(b);
  const Leaf& leaf = c.store.children().begin()->second;
  const auto anybody = [](Dot) { return true; };
  CHECK(EntriesToRetire(leaf, anybody) == std::vector<Dot>{{a.actor(), 1}});
  const auto nobody = [](Dot) { return false; };
  CHECK(EntriesToRetire(leaf, nobody).empty());
}

}  // namespace
}  // namespace dovetail::crdt::testing

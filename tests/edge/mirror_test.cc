// A device by itself.
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "crdt/limits.h"
#include "replica/maybe.h"
#include "tests/edge/till.h"
#include "tests/replica/random_operation.h"

namespace dovetail::replica {
namespace {

using crdt::Operation;
using crdt::Type;
using crdt::Verb;

// Up to four operations on one object. What expires does so much later.
std::vector<Operation> RandomBatch(Rng& rng) {
  std::vector<Operation> batch;
  for (const size_t size = 1 + rng.Below(4); batch.size() < size;) {
    Operation one = RandomOperation(rng);
    one.object.key = "k";
    if (one.verb == Verb::kExpireAt) one.amount += 1'000'000;
    if (batch.empty() || one.object == batch[0].object) batch.push_back(one);
  }
  return batch;
}

// Registers and counters become strings, of integers that can be added to.
void MakeStrings(std::vector<Operation>& batch, Rng& rng) {
  for (Operation& one : batch) {
    Type& type = one.fields.empty() ? one.object.type : one.fields.back().type;
    if (type != Type::kRegister && type != Type::kCounter) continue;
    type = Type::kString;
    if (one.verb == crdt::Verb::kReset) one.verb = crdt::Verb::kClear;
    if (one.verb == crdt::Verb::kWrite) one.value = absl::StrCat(rng.Below(99));
  }
}

// All but what deletes and sets times is done to a sorted set or a list
// instead.
void MakeOrdered(std::vector<Operation>& batch, Rng& rng) {
  const Type type = rng.OneIn(2) ? Type::kSortedSet : Type::kList;
  for (Operation& one : batch) {
    one.object.type = type;
    if (one.verb >= Verb::kDelete) continue;
    const crdt::Field field{std::string(32, "123"[rng.Below(3)]),
                            crdt::FieldTypeIn(type)};
    const uint64_t choice = rng.Below(4);
    one = Op(type,
             choice == 0                               ? Verb::kRemoveField
             : choice == 1 && type == Type::kSortedSet ? Verb::kAdd
                                                       : Verb::kWrite,
             "k");
    one.value = absl::StrCat(rng.Below(99));
    one.amount = one.verb == Verb::kAdd ? 500'000 : 0;
    choice == 0 ? one.child = field : one.fields.emplace_back(field);
  }
}

// The same to an hll, of so few elements that they meet in its parts.
void MakeHll(std::vector<Operation>& batch, Rng& rng) {
  for (Operation& one : batch) {
    one.object.type = Type::kHll;
    if (one.verb >= Verb::kDelete) continue;
    one = Op(Type::kHll, Verb::kAdd, "k");
    one.elements = {absl::StrCat(rng.Below(60)), absl::StrCat(rng.Below(9))};
  }
}

void CheckShows(Cluster& cluster, Type type, const crdt::ReadResult& expected) {
  crdt::ReadSpec spec;
  spec.object = {"b", "k", type};
  const auto read = cluster.Read(0, spec);
  REQUIRE(read.ok());
  REQUIRE(crdt::ToString(read->view) == crdt::ToString(expected.view));
  REQUIRE(read->expires_ms == expected.expires_ms);
}

TEST_CASE("Mirror: a write does what it does at a node, here and when sent") {
  RunSeeds("Mirror: a write does*", 30, [](uint64_t seed) {
    Rng rng(seed);
    uint64_t actors = 0;
    Till till(actors);
    Cluster direct(1);
    direct.at(0).HandleFlags({.redis = true});
    for (int step = 0; step < 300; ++step) {
      if (rng.OneIn(40)) till.Restart();
      std::vector<Operation> batch = RandomBatch(rng);
      if (rng.OneIn(2)) MakeStrings(batch, rng);
      if (rng.OneIn(4)) MakeOrdered(batch, rng);
      if (rng.OneIn(5)) MakeHll(batch, rng);
      std::string verbs;
      for (const Operation& one : batch) {
        absl::StrAppend(&verbs, " ", crdt::VerbName(one.verb));
      }
      const Type type = batch[0].object.type;
      INFO("step ", step, ": ", crdt::ToString(batch[0].object), verbs);
      const auto here = till.Write(batch, kNowMs);
      const std::string before = direct.Show(0, type, "k");
      const auto there = direct.Take(direct.Begin(0, batch)).value().body;
      const WriteReply& expected = std::get<WriteReply>(there.value());
      // Without a subscription, it cannot tell that there is nothing to remove.
      REQUIRE((here.ok() || (absl::IsFailedPrecondition(here.status()) &&
                             direct.Show(0, type, "k") == before)));
      if (here.ok()) REQUIRE(here->not_observed == expected.not_observed);
      CheckShows(direct, type, till.Read(type, "k"));
    }
    // In any order, and some twice.
    Cluster later(1);
    later.Complete();
    for (std::vector<WriteRequest> left = till.Pending(); !left.empty();) {
      const auto one = left.begin() + rng.Below(left.size());
      REQUIRE(later.TakeWritten(later.Submit(0, *one, Cluster::W(1))).ok());
      if (!rng.OneIn(5)) left.erase(one);
    }
    for (const Type type : crdt::kAllTypes) {
      CheckShows(later, type, till.Read(type, "k"));
    }
  });
}

TEST_CASE("Mirror: a removal of what it has not downloaded is refused") {
  uint64_t actors = 0;
  Till till(actors);
  for (const bool is_subscribed : {false, true}) {
    if (is_subscribed) REQUIRE(till.mirror->Subscribe({"b", ""}).ok());
    for (const Operation& removal :
         {Op(Type::kRegister, Verb::kDelete, "k"), RemoveFrom("k", {"a"}),
          Op(Type::kCounter, Verb::kReset, "k"),
          Op(Type::kEnableFlag, Verb::kDisable, "k")})
      CHECK(absl::IsFailedPrecondition(till.Write({removal}, kNowMs).status()));
  }
  CHECK(till.Pending().empty());
  till.Do(AddTo("k", {"a"}));
  till.Do(RemoveFrom("k", {"a"}));
  CHECK(till.Show(Type::kSet, "k") == "{}");
}

void Fill(Till& till, int elements, size_t bytes = 0) {
  for (int i = 0; i < elements; ++i) {
    till.Do(AddTo("s", {absl::StrCat(i, std::string(bytes, 'e'))}));
  }
}

Operation ExpireIn(Type type, const std::string& key, int64_t ms) {
  Operation expire = Op(type, Verb::kExpireIn, key);
  expire.amount = ms;
  return expire;
}

TEST_CASE("Mirror: a large removal is a series of writes") {
  uint64_t actors = 0;
  Till till(actors);
  Operation clear = Op(Type::kSet, Verb::kClear, "s");
  SUBCASE("of many elements") { Fill(till, 2500); }
  SUBCASE("of long ones") { Fill(till, 20, 60'000); }
  SUBCASE("by a token") {
    Fill(till, 2500);
    clear.observed = till.Read(Type::kSet, "s").token;
    till.Do(AddTo("s", {"later"}));
  }
  CHECK(absl::IsResourceExhausted(
      till.Write({clear, AddTo("s", {"x"})}, kNowMs).status()));
  till.Do(ExpireIn(Type::kSet, "s", 1000));
  CHECK(till.Do(clear).deltas == 3);
  if (clear.observed) {
    CHECK(till.Show(Type::kSet, "s") == "{later}");
  } else {
    CHECK(till.medium().keys(Family::kRows).empty());
    CHECK(till.medium().keys(Family::kIndex).empty());
    CHECK(till.medium().keys(Family::kMeta).empty());
  }
}

struct Listed {
  ListReply page;
  int steps = 0;
};

Listed ListAt(Till& till, uint64_t wall_ms, uint32_t limit = 0) {
  LocalList list{{"b", "", std::nullopt, limit}};
  int steps = 0;
  for (; !list.done; ++steps) REQUIRE(till.mirror->Step(list, wall_ms).ok());
  return {list.page, steps};
}

TEST_CASE("Mirror: a listing passes many expired objects in short steps") {
  uint64_t actors = 0;
  Till till(actors);
  for (int i = 1000; i < 3500; ++i) {
    till.Do(Count(std::to_string(i), 1));
    if (i != 3000) till.Do(ExpireIn(Type::kCounter, std::to_string(i), 10));
  }
  CHECK(ListAt(till, kNowMs).page.objects.size() == 2500);
  CHECK(ListAt(till, kNowMs, 1000).page.more);
  const Listed later = ListAt(till, kNowMs + 10, 1);
  CHECK(later.steps == 3);
  CHECK(later.page.objects.at(0).key == "3000");
  CHECK_FALSE(later.page.more);
}

TEST_CASE("Mirror: what has expired is hidden, and a write begins it anew") {
  for (const int elements : {1, 1000, 2500}) {
    uint64_t actors = 0;
    Till till(actors);
    Fill(till, elements);
    till.Do(Count("c", 5));
    till.Do(ExpireIn(Type::kSet, "s", 10));
    till.Do(ExpireIn(Type::kCounter, "c", 10));
    CHECK(ListAt(till, kNowMs + 9).page.objects.size() == 2);
    CHECK(ListAt(till, kNowMs + 10).page.objects.empty());
    const uint64_t before = till.counts().writes();
    till.Do(AddTo("s", {"new"}), kNowMs + 10);
    till.Do(Count("c", 1), kNowMs + 10);
    CHECK(till.Show(Type::kSet, "s", kNowMs + 99) == "{new}");
    CHECK(till.Show(Type::kCounter, "c", kNowMs + 99) == "1");
    CHECK(till.counts().writes() == before + 2);  // and no delete
  }
}

TEST_CASE("Mirror: a write that fails changes nothing and takes no number") {
  uint64_t actors = 0;
  Till till(actors);
  till.options.pending_bytes_max = 10'000;
  till.Restart();
  till.Do(Count("c", 1));
  std::vector<Operation> batch = {Count("c", 10)};
  std::string words;
  SUBCASE("on a full disk") {
    till.medium().FailCommit(1, absl::ResourceExhaustedError(words = "full"));
  }
  SUBCASE("with too much pending") {
    batch.push_back(WriteTo("c", std::string(10'000, 'v')));
    words = "pending_bytes_max";
  }
  SUBCASE("over two keys") {
    batch.push_back(Count("d", 1));
    words = "{tag}";
  }
  SUBCASE("too large for a call") {
    const std::vector<std::string> many(40, std::string(60'000, 'e'));
    batch.insert(batch.end(), 2, RemoveFrom("c", many));
    words = "kPendingWriteBytesMax";
  }
  SUBCASE("with a token that is none") {
    Operation& reset =
        batch.emplace_back(Op(Type::kCounter, Verb::kReset, "c"));
    reset.observed = till.Read(Type::kCounter, "c").token;
    reset.observed->leaves.begin()->second.tallies.clear();
    words = "at byte";
  }
  const absl::Status failed = till.Write(batch, kNowMs).status();
  CHECK_MESSAGE(absl::StrContains(failed.message(), words), failed.ToString());
  CHECK_FALSE(MayHaveTakenEffect(failed));
  till.Do(Count("c", 100));
  CHECK(till.Show(Type::kCounter, "c") == "101");
  const std::vector<WriteRequest> sent = till.Pending();
  REQUIRE(sent.size() == 2);
  CHECK(sent[1].id->first.counter == sent[0].id->first.counter + 1);
}

TEST_CASE("Mirror: a write in doubt says so, and is whole if it turns up") {
  uint64_t actors = 0;
  Till till(actors);
  till.medium().FailCommit(1, absl::DataLossError("EIO"),
                           sim::FailedBatch::kReappears);
  CHECK(MayHaveTakenEffect(till.Write({Count("c", 1)}, kNowMs).status()));
  till.Restart();
  CHECK(till.Show(Type::kCounter, "c") == "1");
  CHECK(till.counts().waiting == 1);
}

TEST_CASE("Mirror: a counter has one entry for each start, of however many") {
  uint64_t actors = 0;
  Till till(actors);
  for (int i = 0; i < 20'000; ++i) {
    till.Do(Count(absl::StrCat("{t}", i % 5000), 1));
    if (i == 9999) till.Restart();
  }
  const crdt::ReadResult read = till.Read(Type::kCounter, "{t}7");
  CHECK(read.view.number == 4);
  CHECK(read.token.value().leaves.begin()->second.dots.size() == 2);
}

TEST_CASE("Mirror: another number of partitions is another cluster") {
  uint64_t actors = 0;
  Till till(actors);
  CHECK(absl::IsFailedPrecondition(till.mirror->LearnPartitions(0)));
  REQUIRE(till.mirror->LearnPartitions(16).ok());
  till.Restart();
  CHECK(absl::IsFailedPrecondition(till.mirror->LearnPartitions(8)));
  CHECK(till.mirror->LearnPartitions(16).ok());
}

}  // namespace
}  // namespace dovetail::replica

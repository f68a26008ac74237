// Wide leaves (crdt/wide_leaf.h) behave like narrow ones, at a cost that does
// not grow with their writers.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/limits.h"
#include "replica/partition/entry_rows.h"
#include "replica/splitmix.h"
#include "tests/edge/fleet.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

size_t EntryRowsOn(const sim::SimDisk& disk) {
  return static_cast<size_t>(std::ranges::count_if(
      disk.keys(Family::kRows),
      [](const auto& row) { return LeafKeyOf(row.first) != row.first; }));
}

crdt::Operation ResetVisits() { return Op(Type::kCounter, Verb::kReset, "c"); }

std::string VisitsKey() {
  return MakeObjectKey({"b", "c", Type::kCounter}).LeafKey({});
}

// A node then keeps every counter in one row, as release 0.1.1 did.
constexpr size_t kNeverWide = size_t{1} << 30;

// So many writers have added 1 to the counter "c".
struct Visits : Fleet {
  explicit Visits(int writers = 100, uint32_t nodes = 2,
                  const ShardOptions& options = {})
      : Fleet(options, nodes) {
    cluster.Complete();
    Crowd(writers, Count("c", 1));
  }
  std::string At(uint32_t node) {
    return cluster.Show(node, Type::kCounter, "c");
  }
  int64_t OnDevice() {
    return till.mirror->Read(Whole(Type::kCounter, "c"), kNowMs)
        .value()
        .view.number;
  }
};

TEST_CASE("Wide: equal sums and counts do not hide different entries") {
  Visits visits(5000);
  visits.Once(Count("c", 1), 0);
  visits.Once(Count("c", 1), 1);
  visits.cluster.network().clear();
  crdt::ReadSpec spec = Fleet::Whole(Type::kCounter, "c");
  for (const bool token : {false, true}) {  // the coordinator cannot pull
    spec.want_token = token;
    const auto read =
        visits.ReadWith(0, 1, spec, Fleet::Is<ReadQuery, ReadAnswer>).value();
    CHECK(read.view.number == 5002);
    if (token) CHECK(read.token->leaves.at({}).dots.size() == 5002);
  }
  spec.want_token = false;
  visits.cluster.network().clear();
  visits.cluster.Advance(absl::Milliseconds(200));
  visits.cluster.network().clear();
  CHECK(visits.ReadWith(0, 1, spec)->view.number == 5002);
  CHECK(visits.cluster.at(0).stats().windowed_reads == 2);
}

TEST_CASE("Wide: a device drops a retired entry, and no other") {
  Visits visits;
  visits.Follow();
  crdt::Operation reset = ResetVisits();
  reset.observed = visits.till.Read(Type::kCounter, "c").token;
  reset.observed->leaves.at({}).dots.resize(1);
  reset.observed->leaves.at({}).tallies.resize(1);
  visits.Write(reset);
  visits.link.Run(absl::Seconds(30));
  CHECK(EntryRowsOn(visits.cluster.disk(0)) == 99);
  CHECK(EntryRowsOn(visits.till.medium()) == 99);
  CHECK(visits.OnDevice() == 99);
}

TEST_CASE("Wide: an offline reset keeps what it has not seen") {
  Visits visits;
  crdt::SessionWriter writer = visits.NewWriter();
  visits.Send(writer, Count("c", 5));
  visits.Follow();
  visits.till.Do(ResetVisits());
  visits.Send(writer, Count("c", 2));
  SUBCASE("by the journal") {}
  SUBCASE("by comparison") { visits.Restart(0); }
  visits.Sync();
  CHECK(visits.OnDevice() == 2);
  visits.link.Run(absl::Seconds(1));
  CHECK(visits.OnDevice() == 2);
  CHECK(visits.At(0) == "2");
}

TEST_CASE("Wide: a guess that misses a reset is noticed") {
  Visits visits(0);
  SUBCASE("its entries are retired") { visits.Crowd(5000, Count("c", 1)); }
  SUBCASE("its entries stay") {
    for (int i = 0; i < 300; ++i) visits.Once(Count("c", 1));
  }
  visits.Follow();
  visits.Write(ResetVisits());
  visits.Restart(0);
  visits.Sync();
  CHECK(visits.OnDevice() == 0);
  CHECK(EntryRowsOn(visits.till.medium()) ==
        EntryRowsOn(visits.cluster.disk(0)));
}

TEST_CASE("Wide: a reset in parts takes back exactly what it saw") {
  Visits visits(0, 1);
  for (size_t i = 0; i <= crdt::kEntriesPerResetMax; ++i)
    visits.Once(Count("c", 1));
  visits.Run(absl::Seconds(5));
  visits.Follow();
  const std::vector<crdt::Operation> batch = {ResetVisits(), Count("c", 1)};
  CHECK(absl::IsResourceExhausted(visits.till.Write(batch, kNowMs).status()));
  CHECK(absl::IsResourceExhausted(
      visits.Await(visits.cluster.Begin(0, batch)).body.status()));

  LocalWrite reset{{ResetVisits()}};
  REQUIRE(visits.till.mirror->Step(reset, kNowMs).ok());
  REQUIRE_FALSE(reset.done);
  visits.Crowd(20, Count("c", 1));
  CHECK_FALSE(visits.link.Fetch(absl::Seconds(1)));
  while (!reset.done) REQUIRE(visits.till.mirror->Step(reset, kNowMs).ok());
  visits.Sync();
  CHECK(visits.OnDevice() == 20);

  // A node's own series, on a copy of its disk.
  Visits copy(0, 1);
  copy.cluster.Crash(0);
  copy.cluster.disk(0) = visits.cluster.disk(0);
  REQUIRE(copy.cluster.Start(0).ok());
  copy.Write(ResetVisits());
  CHECK(copy.At(0) == "0");

  visits.link.Run(absl::Seconds(2));
  CHECK(visits.At(0) == "20");
  CHECK(visits.OnDevice() == 20);
}

TEST_CASE("Wide: hash-tree repair may stop within a counter") {
  Visits visits(0);
  SUBCASE("both are wide") {}
  SUBCASE("one is narrow") {
    visits.cluster.options(1).narrow_entries_max = kNeverWide;
  }
  const auto actor = [](uint64_t bits) {
    return crdt::MakeActorId(crdt::ActorKind::kSession, bits);
  };
  crdt::SessionWriter before(actor(1));
  crdt::SessionWriter after(actor(UINT64_MAX));
  visits.Send(before, Count("c", 1000));
  const Fleet::Sent retired = visits.ReplicateTo(1);
  REQUIRE(visits.cluster.WriteOnce(0, *before.PrepareLastWord()).ok());
  visits.Write(ResetVisits());
  visits.cluster.network().clear();
  visits.Crowd(100, Count("c", 1));
  visits.Send(after, Count("c", 7));
  const Fleet::Sent live = visits.ReplicateTo(1);
  visits.RepairUntil(EntryKey(VisitsKey(), {actor(uint64_t{1} << 61), 1}));
  visits.Arrive(retired);
  visits.Arrive(live);
  CHECK(visits.At(1) == "107");
  CHECK(visits.cluster.Settle().has_value());
}

TEST_CASE("Wide: no actor is taken for the path of the expiry time") {
  Visits visits;
  const uint64_t like_expiry = uint64_t{2} << 48;
  visits.cluster.SkipActors(like_expiry);
  visits.Restart(0);
  crdt::Operation expiry = Op(Type::kCounter, Verb::kExpireAt, "c");
  expiry.amount = kNowMs + 1'000'000;
  visits.Write(expiry);
  visits.Write(Count("c", 1));
  crdt::SessionWriter writer(
      crdt::MakeActorId(crdt::ActorKind::kSession, like_expiry));
  visits.Send(writer, Count("c", 1));
  visits.Follow();
  for (const crdt::ReadResult& read :
       {visits.cluster.Read(1, Fleet::Whole(Type::kCounter, "c")).value(),
        visits.till.Read(Type::kCounter, "c")}) {
    CHECK(read.view.number == 102);
    CHECK(read.expires_ms == kNowMs + 1'000'000);
  }
}

TEST_CASE("Wide: any lost or corrupt row is restored from another owner") {
  RequestOptions here = Cluster::R(1);
  here.here = true;
  for (const uint64_t big_leaf_rows : {4096U, 8U}) {
    for (const int row : {0, 1, 2, 50, 101}) {  // header, head, entries
      for (const bool missing : {true, false}) {
        CAPTURE(big_leaf_rows);
        CAPTURE(row);
        CAPTURE(missing);
        ShardOptions options;
        options.big_leaf_rows = big_leaf_rows;
        options.piece_bits = 3;
        Visits visits(100, 2, options);
        REQUIRE(visits.cluster.Settle().has_value());
        const auto [key, value] =
            *std::next(visits.cluster.disk(0).keys(Family::kRows).begin(), row);
        WriteBatch damage;
        damage.Add({Family::kRows, key,
                    missing ? std::nullopt : std::optional(value + "?")});
        visits.Corrupt(0, damage);
        visits.Once(Count("c", 1), 1);
        visits.Deliver();
        visits.cluster.Scrub(0);
        CHECK_FALSE(
            visits.cluster.Read(0, Fleet::Whole(Type::kCounter, "c"), here)
                .ok());
        visits.Run(absl::Seconds(10));
        REQUIRE_MESSAGE(visits.cluster.Settle().has_value(),
                        visits.cluster.Differences());
        CHECK(visits.At(0) == "101");
        CHECK((visits.cluster.disk(0).keys(Family::kRows) ==
               visits.cluster.disk(1).keys(Family::kRows)));
      }
    }
  }
}

TEST_CASE("Wide: the scrub splits a long row, and finds a stale head") {
  Fleet fleet({}, 2);
  size_t& limit = fleet.cluster.options(0).narrow_entries_max;
  const size_t usual = std::exchange(limit, kNeverWide);
  fleet.Crowd(100, Count("c", 1));
  REQUIRE(EntryRowsOn(fleet.cluster.disk(0)) == 0);
  limit = usual;
  fleet.cluster.Scrub(0);
  CHECK(EntryRowsOn(fleet.cluster.disk(0)) == 100);
  CHECK(fleet.cluster.Differences().empty());
  CHECK(fleet.ReadWith(1, 0, Fleet::Whole(Type::kCounter, "c"))->view.number ==
        100);
  WriteBatch stale;
  stale.Put(Family::kRows, VisitsKey(),
            fleet.cluster.disk(0).keys(Family::kRows).at(VisitsKey()));
  fleet.Crowd(1, Count("c", 1));
  fleet.Corrupt(0, stale);
  fleet.cluster.Scrub(0);
  fleet.Run(absl::Seconds(10));
  CHECK(fleet.cluster.Show(0, Type::kCounter, "c") == "101");
}

TEST_CASE("Wide: an addition costs a few entries, also with a TTL") {
  Visits visits(900);
  visits.Run(absl::Seconds(10));
  visits.Follow();
  crdt::Operation ttl = Op(Type::kCounter, Verb::kExpireIn, "c");
  ttl.amount = 1'000'000;
  REQUIRE(visits.till.Write({Count("c", 1), ttl}, kNowMs).ok());
  const std::vector<WriteRequest> pending = visits.till.Pending();
  for (const crdt::Operation& sent : pending.at(0).operations) {
    CHECK((!sent.observed || sent.observed->Encode().size() < 64));
  }
  const size_t bytes = visits.link.bytes;
  visits.link.Run(absl::Seconds(1));
  CHECK(visits.link.bytes - bytes < 1024);
  CHECK(visits.At(1) == "901");

  crdt::ReadSpec spec = Fleet::Whole(Type::kCounter, "c");
  spec.want_token = spec.token_for_expiry = true;
  ttl.observed = visits.ReadWith(0, 1, spec)->token;
  CHECK(ttl.observed->Encode().size() < 64);
  ttl.amount = 500'000;
  visits.Once(ttl);
  CHECK(visits.cluster.Read(0, spec)->expires_ms == kNowMs + 500'000);

  visits.Crowd(200, Count("c", 1));
  visits.Run(absl::Seconds(10));
  visits.Restart(0);
  CHECK(visits.Sync() < 8 << 10);
  CHECK(visits.OnDevice() == 1101);
}

// An addition to each kind of leaf with tallies.
std::vector<crdt::Operation> WideAdditions() {
  std::vector<crdt::Operation> all;
  for (const auto& [root, field] :
       std::vector<std::pair<Type, std::optional<Type>>>{
           {Type::kCounter, {}},
           {Type::kString, {}},
           {Type::kMap, Type::kCounter},
           {Type::kMap, Type::kString},
           {Type::kSortedSet, Type::kScore}}) {
    crdt::Operation& addition = all.emplace_back(Op(root, Verb::kAdd, "k"));
    if (field) addition.fields = {{"f", *field}};
    addition.amount = 1;
  }
  return all;
}

TEST_CASE("Wide: every type agrees with whole leaves, across the threshold") {
  for (crdt::Operation addition : WideAdditions()) {
    CAPTURE(crdt::ToString(addition.object));
    const Type root = addition.object.type;
    Visits visits(0);
    visits.cluster.options(1).narrow_entries_max = kNeverWide;
    visits.Follow();
    SplitMix dice(static_cast<uint64_t>(root));
    int crossings = 0;
    bool wide = false;
    for (int step = 0; step < 36; ++step) {
      CAPTURE(step);
      addition.amount = static_cast<int64_t>(dice.Next() % 9) * 2 - 7;
      if (!addition.fields.empty())
        addition.fields[0].name = step % 6 == 2 ? "g" : "f";
      crdt::Operation other = addition;
      if (step % 6 == 5) other = Op(root, Verb::kDelete, "k");
      if (step % 6 == 4 && crdt::HasTexts(addition.target_type())) {
        other.verb = Verb::kWrite;
        other.value = "12";
        other.amount = 0;
      }
      visits.Crowd(25, addition);
      visits.Sync();
      if (dice.Next() % 2 == 0) {
        REQUIRE(visits.till.Write({other, addition}, kNowMs).ok());
      } else {
        REQUIRE(
            visits.Await(visits.cluster.Begin(0, {other, addition})).body.ok());
      }
      if (dice.Next() % 3 == 0)
        REQUIRE(visits.till.mirror->subscriptions().ReadAnew({}).ok());
      visits.link.Run(absl::Seconds(step % 6 == 5 ? 20 : 1));
      REQUIRE((visits.cluster.at(0).DumpRows({}) ==
               visits.cluster.at(1).DumpRows({})));
      REQUIRE(visits.cluster.at(0).VerifyDigests().ok());
      const std::string whole = visits.cluster.Show(1, root, "k");
      REQUIRE(visits.cluster.Show(0, root, "k") == whole);
      REQUIRE(visits.till.Show(root, "k") == whole);
      const bool now = EntryRowsOn(visits.cluster.disk(0)) > 0;
      crossings += std::exchange(wide, now) == now ? 0 : 1;
    }
    CHECK(EntryRowsOn(visits.cluster.disk(1)) == 0);
    CHECK(crossings == 12);
  }
}

TEST_CASE("Wide: every type expires whole, on nodes and devices") {
  int writers = 1100;
  SUBCASE("in two parts") {}
  SUBCASE("in exactly one") { writers = 1024; }
  for (const crdt::Operation& addition : WideAdditions()) {
    CAPTURE(crdt::ToString(addition.object));
    const Type root = addition.object.type;
    Visits visits(0);
    visits.Crowd(writers - 1, addition);
    crdt::Operation ttl = Op(root, Verb::kExpireIn, "k");
    ttl.amount = 5000;
    visits.Write(ttl);
    visits.Follow();
    visits.link.HangUp();
    visits.till.Do(addition);
    visits.Run(absl::Seconds(6));
    visits.till.Do(addition, visits.cluster.now().wall_ms);
    REQUIRE(visits.Await(visits.cluster.Begin(0, {addition})).body.ok());
    CHECK(EntryRowsOn(visits.till.medium()) == 0);
    CHECK(EntryRowsOn(visits.cluster.disk(0)) == 0);
    CHECK(visits.till.Show(root, "k", visits.cluster.now().wall_ms) ==
          visits.cluster.Show(0, root, "k"));
    CHECK(visits.cluster.Settle().has_value());
  }
}

TEST_CASE("Wide: every verb about a whole object works on a device") {
  for (const crdt::Operation& addition : WideAdditions()) {
    const Type root = addition.object.type;
    Visits visits(0, 1);
    visits.Crowd(70, addition);
    visits.Follow();
    for (const Verb verb :
         {Verb::kPersist, Verb::kExpireIn, Verb::kPersist, Verb::kDelete}) {
      CAPTURE(crdt::ToString(addition.object));
      CAPTURE(verb);
      crdt::Operation operation = Op(root, verb, "k");
      operation.amount = verb == Verb::kExpireIn ? 1'000'000 : 0;
      visits.till.Do(operation);
      visits.link.Run(absl::Seconds(1));
      const auto read = visits.cluster.Read(0, Fleet::Whole(root, "k")).value();
      CHECK(visits.till.counts().writes() == 0);
      CHECK((read.expires_ms != 0) == (verb == Verb::kExpireIn));
      CHECK(read.view.present == (verb != Verb::kDelete));
    }
  }
}

TEST_CASE("Wide: a token is whole or refused, however its entries are spread") {
  Visits visits(0, 2);
  std::vector<crdt::Operation> batch(500, Op(Type::kMap, Verb::kAdd, "k"));
  for (size_t i = 0; i < batch.size(); ++i) {
    batch[i].fields = {{"stats", Type::kMap},
                       {absl::StrCat(i), Type::kCounter}};
    batch[i].amount = 1;
  }
  for (size_t i = 0; i <= crdt::kTokenEntriesMax / batch.size(); ++i) {
    REQUIRE(visits.cluster.WriteOnce(0, *visits.NewWriter().Prepare(batch, {}))
                .ok());
  }
  visits.Run(absl::Seconds(1));
  crdt::ReadSpec spec = Fleet::Whole(Type::kMap, "k");
  CHECK(visits.cluster.Read(0, spec).ok());
  spec.want_token = true;
  CHECK(absl::IsResourceExhausted(visits.cluster.Read(0, spec).status()));
  CHECK(absl::IsResourceExhausted(visits.ReadWith(0, 1, spec).status()));
}

TEST_CASE("Wide: a hidden leaf beside it does not make it travel whole") {
  Visits visits(0, 1);
  crdt::Operation removal = Op(Type::kMap, Verb::kRemove, "k");
  removal.fields = {{"s", Type::kRemoveSet}};
  removal.elements = {"x"};
  visits.Write(removal);
  visits.Follow();
  const crdt::Operation addition = WideAdditions().at(2);
  visits.Crowd(500, addition);
  visits.Run(absl::Seconds(10));
  visits.Sync();
  CHECK(visits.till.Read(Type::kMap, "k").token->leaves.size() == 2);
  visits.Crowd(1, addition);
  CHECK(visits.Sync() < 1024);
}

// Its value has the empty path, after which no cut or page can end.
TEST_CASE("Follow: a large value with an expiry time is compared") {
  for (const Type type : {Type::kRegister, Type::kMultiValue, Type::kString}) {
    Visits visits(0, 1);
    crdt::Operation write = Op(type, Verb::kWrite, "k");
    write.value = std::string(40'000, 'v');
    crdt::Operation ttl = Op(type, Verb::kExpireAt, "k");
    ttl.amount = kNowMs + 1'000'000;
    visits.Write(write);
    visits.Write(ttl);
    visits.Follow();
    REQUIRE(visits.till.mirror->subscriptions().ReadAnew({}).ok());
    visits.Sync();
    CHECK(visits.till.Read(type, "k").expires_ms == kNowMs + 1'000'000);
  }
}

}  // namespace
}  // namespace dovetail::replica

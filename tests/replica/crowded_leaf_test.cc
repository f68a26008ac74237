// Writes that have not seen each other stay side by side in one leaf, and
// sessions in one context. Neither may grow until owners cannot tell each other
// of it: that would end repair for all keys of the partition.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/last_word.h"
#include "crdt/limits.h"
#include "doctest/doctest.h"
#include "replica/hash.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

bool RefusedBy(const absl::Status& status, absl::string_view limit) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), limit);
}

crdt::Operation BlindWrite(size_t bytes, char letter) {
  crdt::Operation write = Op(Type::kMultiValue, Verb::kWriteBlind, "k");
  write.value.assign(bytes, letter);
  return write;
}

crdt::Operation SeeingNothing(crdt::Operation operation) {
  operation.observed = crdt::ObservedToken{operation.object, {}, {}};
  return operation;
}

absl::Status Outcome(Cluster& cluster, RequestId id) {
  for (int turns = 0; turns < 100; ++turns) {
    if (const auto reply = cluster.Take(id)) return reply->body.status();
    cluster.Advance(absl::Milliseconds(1));
  }
  return absl::UnknownError("no reply");
}

// Under the id of event `number` of session `session`.
absl::Status WriteAs(Cluster& cluster, uint64_t session, uint64_t number,
                     std::vector<crdt::Operation> operations) {
  const crdt::Dot first{crdt::MakeActorId(crdt::ActorKind::kSession, session),
                        number};
  return Outcome(
      cluster,
      cluster.BeginOnce(
          0, {{first, {Cluster::kWallStartMs, 0}}, std::move(operations), {}}));
}

// Each of three owners that are cut off takes `values` writes; then they meet,
// and node 2 comes back with an empty disk.
void CrowdAndWipe(Cluster& cluster, int values, size_t bytes) {
  REQUIRE(cluster.Write(0, WriteTo("other", "v")).ok());
  for (uint32_t node = 0; node < 3; ++node) {
    for (int i = 0; i < values; ++i) {
      REQUIRE(cluster.Write(node, BlindWrite(bytes, static_cast<char>('a' + i)))
                  .ok());
    }
  }
  REQUIRE(cluster.Settle(200).has_value());
  cluster.Crash(2);
  cluster.disk(2).Wipe();
  REQUIRE(cluster.Start(2).ok());
}

// More than an asker remembers of rows that change, in the first quarter of
// all.
void WriteLargeRows(Cluster& cluster) {
  for (int i = 0, written = 0; written < 6; ++i) {
    const std::string key = absl::StrCat("large", i);
    if (PartitionOf("b", key, 4) != PartitionId{0}) continue;
    ++written;
    const std::string value(crdt::kValueBytesMax, 'x');
    REQUIRE(cluster.Write(0, WriteTo(key, value)).ok());
  }
}

// A counter to which so many sessions have added 1.
void CrowdCounter(Cluster& cluster, uint64_t writers) {
  constexpr uint64_t kPerDelta = 10'000;
  crdt::Delta delta;
  const crdt::ActorId writer = crdt::MakeActorId(crdt::ActorKind::kSession, 1);
  for (uint64_t first = 1; first <= writers; first += delta.events.count) {
    delta.events = {writer, first, std::min(kPerDelta, writers + 1 - first)};
    delta.leaves = {{Count("c", 1).object, {}, {}, {}}};
    for (uint64_t i = first; i <= delta.events.last(); ++i) {
      delta.leaves[0].store.Append({writer, i}, crdt::Tally{.added = 1});
    }
    cluster.network().push_back(
        {NodeId{1}, NodeId{0}, {PartitionId{0}, Replicate{delta.Encode()}}});
    cluster.DeliverAll();
  }
  REQUIRE(cluster.Show(0, Type::kCounter, "c") == absl::StrCat(writers));
}

// Delivers for half a minute, but what `meddle` returns false for.
void RunMeddling(Cluster& cluster,
                 const std::function<bool(Message&)>& meddle) {
  for (int step = 0; step < 3'000; ++step) {
    while (!cluster.network().empty()) {
      if (meddle(cluster.network().front().message)) {
        cluster.Deliver(0);
      } else {
        cluster.network().pop_front();
      }
    }
    cluster.Advance(absl::Milliseconds(10));
  }
}

// Its answer was over the limit of a frame, and was dropped again and again.
TEST_CASE("Crowded leaf: a row that no frame holds gets to an empty disk") {
  Cluster cluster(3);
  CrowdAndWipe(cluster, 7, crdt::kValueBytesMax);
  size_t largest = 0;
  RunMeddling(cluster, [&](const Message& message) {
    const auto* answer = std::get_if<RangeAnswer>(&message.body);
    if (answer == nullptr) return true;
    size_t bytes = 0;
    for (const RangePart& part : answer->parts) bytes += BytesOf(part);
    largest = std::max(largest, bytes);
    return true;
  });
  CHECK(largest < 2 * crdt::kValueBytesMax);
  CHECK(cluster.Differences() == "");
  CHECK(cluster.Show(2, Type::kRegister, "other") == "\"v\"");
}

TEST_CASE("Crowded leaf: whatever befalls one slice, the row arrives whole") {
  using Fault = std::function<bool(Cluster&, RangeAnswer&)>;
  const std::vector<std::pair<std::string, Fault>> faults = {
      {"lost", [](Cluster&, RangeAnswer&) { return false; }},
      {"twice",
       [](Cluster& cluster, RangeAnswer&) {
         cluster.network().push_back(cluster.network().front());
         return true;
       }},
      {"of another row",
       [](Cluster&, RangeAnswer& it) { return ++it.slice->row, true; }},
      {"empty",
       [](Cluster&, RangeAnswer& it) { return it.parts.clear(), true; }},
      {"the source restarts",
       [](Cluster& cluster, RangeAnswer&) {
         const uint32_t source =
             static_cast<uint32_t>(cluster.network()[0].from);
         cluster.Crash(source);
         return cluster.Start(source).ok();
       }},
      {"the row is overwritten",
       [](Cluster& cluster, RangeAnswer&) {
         return cluster.Write(0, Op(Type::kMultiValue, Verb::kWrite, "k")).ok();
       }},
  };
  ShardOptions options;
  options.range_slice_bytes = 1;
  for (const auto& named : faults) {
    for (uint32_t number = 0; number < 6; ++number) {
      INFO(named.first, " at slice ", number);
      Cluster cluster(3, 1, options);
      CrowdAndWipe(cluster, 2, 10);
      bool befell = false;
      RunMeddling(cluster, [&](Message& message) {
        auto* answer = std::get_if<RangeAnswer>(&message.body);
        if (befell || !answer || !answer->slice) return true;
        befell = answer->slice->number == number;
        return !befell || named.second(cluster, *answer);
      });
      CHECK(befell);
      CHECK(cluster.Differences() == "");
    }
  }
}

TEST_CASE("Crowded leaf: large values have an end, and one write ends them") {
  crdt::Operation write = WriteTo("k", std::string(crdt::kValueBytesMax, 'x'));
  crdt::Operation crowding = SeeingNothing(write);
  bool with_ids = false;
  SUBCASE("with an old token") {}
  SUBCASE("with ids") { with_ids = true; }
  SUBCASE("blind") {
    crowding = BlindWrite(crdt::kValueBytesMax, 'x');
    write = Op(Type::kMultiValue, Verb::kWrite, "k");
  }
  Cluster cluster(1);
  uint64_t number = 0;
  const auto crowd = [&] {
    return with_ids ? WriteAs(cluster, 1, ++number, {crowding})
                    : cluster.Write(0, crowding).status();
  };
  for (int i = 0; i < 11; ++i) REQUIRE(crowd() == absl::OkStatus());
  const crdt::Context before = cluster.at(0).ContextOf(PartitionId{0});
  CHECK(RefusedBy(crowd(), "kLeafBytesMax"));
  CHECK(cluster.at(0).ContextOf(PartitionId{0}) == before);
  CHECK(cluster.Write(0, write).ok());
  CHECK(crowd() == absl::OkStatus());
}

// Each operation of a batch had the row decoded, to see whether it has expired.
TEST_CASE("Crowded leaf: adds of one element have an end, and it can go" *
          doctest::test_suite("full")) {
  Cluster cluster(1);
  const std::vector<crdt::Operation> adds(crdt::kOperationsPerBatchMax,
                                          SeeingNothing(AddTo("k", {"e"})));
  for (size_t dots = 0; dots < crdt::kLeafDotsMax; dots += adds.size()) {
    REQUIRE(Outcome(cluster, cluster.Begin(0, adds)) == absl::OkStatus());
  }
  CHECK(RefusedBy(cluster.Write(0, adds[0]).status(), "kLeafDotsMax"));
  CHECK(RefusedBy(WriteAs(cluster, 1, 1, {adds[0]}), "kLeafDotsMax"));
  CHECK(cluster.Write(0, SeeingNothing(AddTo("k", {"f"}))).ok());
  CHECK(cluster.Write(0, RemoveFrom("k", {"e"})).ok());
  CHECK(cluster.Show(0, Type::kSet, "k") == "{f}");
}

// Pages went by what they show, which of a register is one value.
TEST_CASE("Crowded leaf: a page ends by what its leaves hold") {
  Cluster cluster(1);
  crdt::Operation write = SeeingNothing(Op(Type::kMap, Verb::kWrite, "m"));
  for (const std::string name : {"a", "b"}) {
    write.fields = {{"inner", Type::kMap}, {name, Type::kRegister}};
    write.value.assign(crdt::kValueBytesMax / 2, 'x');
    for (int i = 0; i < 14; ++i) REQUIRE(cluster.Write(0, write).ok());
  }
  crdt::ReadSpec spec;
  spec.object = write.object;
  const absl::Status whole = cluster.Read(0, spec).status();
  CHECK(RefusedBy(whole, "kLeafBytesMax"));
  CHECK(crdt::OversizeFieldOf(whole) == write.fields[0]);
  spec.fields = {write.fields[0]};
  const auto page = cluster.Read(0, spec);
  REQUIRE(page.ok());
  CHECK(page->view.fields.size() == 1);
  CHECK(page->more);
}

// One delta had to hold them all, so it could be neither reset nor deleted.
TEST_CASE("Crowded leaf: a counter of 120,000 writers is reset") {
  Cluster cluster(2);
  CrowdCounter(cluster, 120'000);
  const RequestId reset =
      cluster.Begin(0, {Op(Type::kCounter, Verb::kReset, "c")});
  CHECK(Outcome(cluster, reset) == absl::OkStatus());
  CHECK(cluster.Show(0, Type::kCounter, "c") == "0");
}

// One delta took all entries of 1,000 rows. It was too large for peers to take,
// so they lacked that event for ever.
TEST_CASE("Crowded leaf: the entries of many ended writers go in parts") {
  constexpr uint64_t kEntries = 200'000, kPerDelta = 10'000;
  uint64_t counters = 20;
  SUBCASE("of many counters") {}
  SUBCASE("of two") { counters = 2; }
  Cluster cluster(2);
  const crdt::ActorId writer = crdt::MakeActorId(crdt::ActorKind::kSession, 1);
  crdt::LastWord last_word;
  for (uint64_t i = 0; i < kEntries / kPerDelta; ++i) {
    // Large numbers take most bytes.
    crdt::Delta delta{
        {writer, (uint64_t{1} << 60) + i * kPerDelta, kPerDelta},
        {{Count(absl::StrCat(i % counters), 1).object, {}, {}, {}}}};
    for (uint64_t n = delta.events.first; n <= delta.events.last(); ++n) {
      delta.leaves[0].store.Append({writer, n}, crdt::Tally{1, 0, 1, 0});
    }
    last_word.Note(delta);
    cluster.network().push_back(
        {NodeId{1}, NodeId{0}, {PartitionId{0}, Replicate{delta.Encode()}}});
  }
  cluster.DeliverAll();
  REQUIRE(WriteAs(cluster, 1, last_word.id().counter, {last_word.operation()})
              .ok());
  for (int round = 0; round < 2; ++round) {
    RunMeddling(cluster, [](const Message&) { return true; });
  }
  CHECK(cluster.Differences() == "");
  CHECK(cluster.at(1).stats().corruptions == 0);
  CHECK(cluster.at(1).DumpRows({}).value().empty());
}

TEST_CASE("Crowded leaf: a reset that one delta holds may be in a batch") {
  Cluster cluster(2);
  CrowdCounter(cluster, 50'000);
  const RequestId batch = cluster.Begin(
      0, {Op(Type::kCounter, Verb::kReset, "c"), AddTo("k", {"e"})});
  CHECK(Outcome(cluster, batch) == absl::OkStatus());
  CHECK(cluster.Show(0, Type::kCounter, "c") == "0");
}

absl::Status WriteBy(Cluster& cluster, AuthorId author,
                     const std::vector<crdt::Operation>& batch) {
  return Outcome(cluster, cluster.Submit(0, WriteRequest{batch, {}, {}, author},
                                         Cluster::W(1)));
}

// No other request runs meanwhile: these took seconds.
TEST_CASE("Crowded leaf: a batch cannot go through it again and again") {
  ShardOptions options;
  options.superseded_dots_max *= 10;  // an identity gets only a share
  Cluster cluster(2, 1, options);
  std::vector<crdt::Operation> batch(crdt::kOperationsPerBatchMax,
                                     Count("c", 1));
  SUBCASE("large values") {
    for (int i = 0; i < 11; ++i) {
      REQUIRE(cluster.Write(0, BlindWrite(crdt::kValueBytesMax, 'x')).ok());
    }
    batch.assign(batch.size(), Op(Type::kMultiValue, Verb::kWrite, "k"));
  }
  SUBCASE("what a token has named") {
    batch.assign(batch.size(), SeeingNothing(AddTo("k", {"e"})));
    const crdt::ActorId other = cluster.actor(1);
    auto& named = batch[0].observed->leaves[crdt::Path().Element("e")].dots;
    for (uint64_t i = 1; i <= 9'000; ++i) named.push_back({other, i});
  }
  const crdt::Context before = cluster.at(0).ContextOf(PartitionId{0});
  CHECK(RefusedBy(WriteBy(cluster, AuthorId{1}, batch),
                  "kDotsPassedPerBatchMax"));
  CHECK(cluster.at(0).ContextOf(PartitionId{0}) == before);
  batch.resize(20);
  CHECK(WriteBy(cluster, AuthorId{1}, batch) == absl::OkStatus());
}

TEST_CASE("Crowded leaf: a whole batch adds to a counter of 50,000 writers") {
  Cluster cluster(2);
  CrowdCounter(cluster, 50'000);
  const std::vector<crdt::Operation> batch(crdt::kOperationsPerBatchMax,
                                           Count("c", 1));
  CHECK(WriteBy(cluster, AuthorId{1}, batch) == absl::OkStatus());
  CHECK(cluster.Show(0, Type::kCounter, "c") == "51000");
}

TEST_CASE("Crowded leaf: no client can make a batch pass over it for long") {
  Cluster cluster(2);
  for (int i = 0; i < 2; ++i) {
    REQUIRE(cluster.Write(0, BlindWrite(crdt::kValueBytesMax, 'x')).ok());
  }
  const std::vector<crdt::Operation> batch(
      crdt::kOperationsPerBatchMax, Op(Type::kMultiValue, Verb::kWrite, "k"));
  for (const AuthorId author : {AuthorId{1}, AuthorId::kTrusted})
    CHECK(RefusedBy(WriteBy(cluster, author, batch), "kDotsPassed"));
}

// The asker threw each answer away, since too much had changed meanwhile.
TEST_CASE("Large rows: writing them without a pause holds up no repair") {
  Cluster cluster(3);
  WriteLargeRows(cluster);
  for (int i = 0; i < 50; ++i) {
    REQUIRE(cluster.Write(0, WriteTo(absl::StrCat("small", i), "v")).ok());
  }
  REQUIRE(cluster.Settle(200).has_value());
  cluster.Crash(2);
  cluster.disk(2).Wipe();
  REQUIRE(cluster.Start(2).ok());
  constexpr int kQuestionsMax = 40;
  int questions = 0;
  RunMeddling(cluster, [&](const Message& message) {
    if (std::holds_alternative<RangeQuery>(message.body) &&
        ++questions < kQuestionsMax) {
      WriteLargeRows(cluster);
    }
    return true;
  });
  CHECK(questions < kQuestionsMax);
  CHECK(cluster.Differences() == "");
}

TEST_CASE("Large rows: what came and went behind them stays gone") {
  Cluster cluster(3);
  WriteLargeRows(cluster);
  REQUIRE(cluster.Settle(200).has_value());
  cluster.StartRanges(2, 0);
  const auto is_question = [](const Cluster::InFlight& it) {
    return std::holds_alternative<RangeQuery>(it.message.body);
  };
  const auto question = *std::ranges::find_if(cluster.network(), is_question);
  cluster.network().clear();
  WriteLargeRows(cluster);
  constexpr int kSets = 50;
  for (int i = 0; i < kSets; ++i) {
    REQUIRE(cluster.Write(0, AddTo(absl::StrCat("set", i), {"e"})).ok());
  }
  cluster.DeliverAll();
  for (int i = 0; i < kSets; ++i) {
    REQUIRE(cluster.Write(0, RemoveFrom(absl::StrCat("set", i), {"e"})).ok());
  }
  // The asker hears of the removals by the answer alone.
  cluster.network() = {question};
  RunMeddling(cluster, [](const Message& message) {
    return !std::holds_alternative<SyncDeltas>(message.body);
  });
  for (int i = 0; i < kSets; ++i) {
    CHECK(cluster.Show(2, Type::kSet, absl::StrCat("set", i)) == "{}");
  }
  CHECK(cluster.Settle(200).has_value());
}

TEST_CASE("Crowded context: sessions and their gaps have an end") {
  ShardOptions options;
  options.session_intervals_max = 3;
  Cluster cluster(1, 1, options);
  const auto add = [&](uint64_t session, uint64_t number) {
    return WriteAs(cluster, session, number,
                   {AddTo("k", {absl::StrCat(session, ".", number)})});
  };
  REQUIRE(add(1, 1).ok());
  REQUIRE(add(2, 1).ok());
  REQUIRE(add(2, 4).ok());
  CHECK(RefusedBy(add(3, 1), "session_intervals_max"));
  CHECK(RefusedBy(add(2, 6), "session_intervals_max"));
  // Retries, sessions that go on and writes without an id need no room.
  CHECK(add(2, 4).ok());
  CHECK(add(1, 2).ok());
  CHECK(cluster.Write(0, AddTo("k", {"plain"})).ok());
  // A gap that closes makes some.
  CHECK(add(2, 3).ok());
  CHECK(add(2, 2).ok());
  CHECK(add(3, 1).ok());
  CHECK(cluster.Show(0, Type::kSet, "k") ==
        "{1.1, 1.2, 2.1, 2.2, 2.3, 2.4, 3.1, plain}");
}

}  // namespace
}  // namespace dovetail::replica

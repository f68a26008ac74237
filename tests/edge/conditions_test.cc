// Conditional batches: what conditions mean, and what survives a failover.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/condition.h"
#include "replica/commands/intent.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;
using Operations = std::vector<crdt::Operation>;

crdt::Operation AtLeast(int64_t least, Type type = Type::kCounter) {
  crdt::Operation condition = Op(type, Verb::kRequireAtLeast, "stock");
  condition.amount = least;
  return condition;
}
Operations SaleTo(std::string customer) {
  return {AtLeast(1), Count("stock", -1),
          AddTo("orders", {std::move(customer)})};
}
Operations Claim(std::string owner) {
  return {Op(Type::kRegister, Verb::kRequireAbsent, "name"),
          WriteTo("name", std::move(owner))};
}

// Node 0 is the leaseholder.
struct Market : Fleet {
  explicit Market(const ShardOptions& options = {}, uint32_t nodes = 3)
      : Fleet(options, nodes) {
    cluster.Complete();
    Run(absl::Seconds(3));
    REQUIRE(Try({AtLeast(0)}) == "ok");
  }

  static std::string OutcomeOf(const ClientReply& reply) {
    const absl::Status status = reply.body.status();
    return status.ok()                       ? "ok"
           : crdt::IsConditionFailed(status) ? "failed"
           : MayHaveTakenEffect(status)      ? "unknown"
                                             : status.ToString();
  }
  RequestId Begin(Operations batch, uint32_t node = 0) {
    return cluster.Begin(node, std::move(batch), {});
  }
  std::string Try(Operations batch, uint32_t node = 0,
                  const Filter& passes = nullptr) {
    return OutcomeOf(Await(Begin(std::move(batch), node), passes));
  }
  void Set(const crdt::Operation& operation) {
    REQUIRE(Try({operation}) == "ok");
    Deliver();
  }
  crdt::Operation Unchanged(crdt::ReadSpec spec) {
    spec.want_token = true;
    crdt::Operation condition =
        Op(spec.object.type, Verb::kRequireUnchanged, spec.object.key);
    condition.fields = spec.fields;
    condition.observed = cluster.Read(0, spec).value().token;
    return condition;
  }

  // The sale gets as far as `passes` lets it, and then its node is killed.
  void FailDuring(Operations batch, uint32_t node, const Filter& passes) {
    Begin(std::move(batch), node);
    Run(absl::Milliseconds(20), passes);
    cluster.Crash(node);
  }
  static bool IsRead(const Sent& sent) {
    return Is<ReadQuery, ReadAnswer>(sent);
  }
  // Intents pass, but not their deltas once they are applied.
  static bool HasNoSale(const Sent& sent) {
    std::vector<std::string> deltas;
    if (const auto* one = std::get_if<Replicate>(&sent.message.body))
      deltas = {one->delta};
    if (const auto* some = std::get_if<SyncDeltas>(&sent.message.body))
      deltas = some->deltas;
    return std::ranges::all_of(deltas, [](const std::string& delta) {
      return absl::StrContains(delta, kIntentBucket);
    });
  }
  void ExpectInTheEnd(const std::string& stock, const std::string& orders) {
    for (uint32_t node = 0; node < cluster.size(); ++node) {
      if (!cluster.running(node)) REQUIRE(cluster.Start(node).ok());
    }
    Run(absl::Seconds(15));
    for (uint32_t node = 0; node < cluster.size(); ++node) {
      CHECK(cluster.Show(node, Type::kCounter, "stock") == stock);
      CHECK(cluster.Show(node, Type::kSet, "orders") == orders);
    }
  }
};

TEST_CASE("Conditions: of racing batches exactly those that hold succeed") {
  for (const uint32_t nodes : {1u, 3u}) {
    Market it({}, nodes);
    it.Set(Count("stock", 5));
    std::vector<RequestId> racing;
    for (uint32_t i = 0; i < 20; ++i) {
      racing.push_back(
          it.Begin(i < 10 ? SaleTo(absl::StrCat(i)) : Claim(absl::StrCat(i)),
                   i % nodes));
    }
    std::string outcomes;
    for (const RequestId id : racing)
      outcomes += Market::OutcomeOf(it.Await(id)).front();
    CHECK(std::ranges::count(outcomes.substr(0, 10), 'o') == 5);
    CHECK(std::ranges::count(outcomes.substr(10), 'o') == 1);
    CHECK(std::ranges::count(outcomes, 'f') == 14);
    CHECK(it.cluster.Show(0, Type::kCounter, "stock") == "0");
  }
}

TEST_CASE("Conditions: a cut-off leaseholder's sale never takes effect") {
  for (const bool successor_fails : {false, true}) {
    Market it;
    it.Set(Count("stock", 1));
    it.FailDuring(SaleTo("ann"), 0, Market::IsRead);
    CHECK(it.Try(SaleTo("bob"), 1) == "ok");
    it.Run(absl::Seconds(1));
    if (successor_fails) it.cluster.Crash(1);
    it.ExpectInTheEnd("0", "{bob}");
  }
}

TEST_CASE("Conditions: a successor completes a confirmed intent") {
  for (const bool is_asked : {true, false}) {
    Market it;
    it.Set(Count("stock", 1));
    it.FailDuring(SaleTo("ann"), 0, Market::HasNoSale);
    CHECK(it.cluster.Show(1, Type::kCounter, "stock") == "1");
    if (is_asked) CHECK(it.Try(SaleTo("bob"), 2) == "failed");
    it.Run(absl::Seconds(12));
    CHECK(it.cluster.Show(1, Type::kSet, "orders") == "{ann}");
    it.ExpectInTheEnd("0", "{ann}");
  }
}

TEST_CASE("Conditions: an intent is dropped if what it saw is missing") {
  Market it;
  it.Write(Count("stock", 1));
  it.cluster.network().clear();
  it.FailDuring(SaleTo("ann"), 0, Market::HasNoSale);
  CHECK(it.Try(SaleTo("bob"), 1) == "failed");
  CHECK(it.cluster.Show(1, Type::kSet, "orders") == "{}");
}

TEST_CASE("Conditions: a successor confirms an intent before it applies it") {
  Market it;
  it.Set(Count("stock", 1));
  // Only node 0 has the intent for Ann, and only node 1 that for Bob.
  it.Begin(SaleTo("ann"), 0);
  it.Run(absl::Milliseconds(20), Market::IsRead);
  it.cluster.Part(0, 1);
  it.cluster.Part(0, 2);
  REQUIRE(it.Try({AtLeast(0)}, 1) == "ok");
  it.Begin(SaleTo("bob"), 1);
  it.Run(absl::Milliseconds(20), Market::IsRead);
  it.cluster.Part(1, 2);
  it.cluster.Meet(0, 2);
  it.Run(absl::Seconds(15), Market::HasNoSale);
  REQUIRE(it.cluster.Show(0, Type::kSet, "orders") == "{ann}");
  it.cluster.Part(0, 2);
  it.cluster.Meet(1, 2);
  it.Run(absl::Seconds(15));
  it.cluster.Meet(0, 1);
  it.cluster.Meet(0, 2);
  it.ExpectInTheEnd("0", "{ann}");
}

TEST_CASE("Conditions: an intent stays until a majority has its deltas") {
  Market it;
  it.Set(Count("stock", 2));
  it.Begin(SaleTo("ann"));
  it.Run(absl::Milliseconds(20), Market::HasNoSale);
  it.FailDuring(SaleTo("bob"), 0, Market::HasNoSale);
  CHECK(it.Try(SaleTo("cy"), 1) == "ok");
  CHECK(it.Try(SaleTo("di"), 1) == "failed");
  it.ExpectInTheEnd("0", "{ann, cy}");
}

TEST_CASE("Conditions: they see a quorum write that the leaseholder missed") {
  Market it;
  const RequestId restock = it.Begin({Count("stock", 1)}, 1);
  REQUIRE(it.Await(restock, Market::Only<>(0)).body.ok());
  it.cluster.network().clear();
  CHECK(it.Try(SaleTo("ann")) == "ok");
}

TEST_CASE("Conditions: a minority and an edge refuse, and nothing else waits") {
  Market it;
  it.Set(Count("stock", 1));
  it.cluster.Part(0, 1);
  it.cluster.Part(0, 2);
  const RequestId sale = it.cluster.Begin(0, SaleTo("ann"), Cluster::W(1));
  CHECK(it.cluster.Write(0, AddTo("orders", {"plain"})).ok());
  CHECK(absl::StartsWith(Market::OutcomeOf(it.Await(sale)), "UNAVAILABLE"));
  it.Run(absl::Seconds(3));
  CHECK(absl::StartsWith(it.Try(SaleTo("ann")), "UNAVAILABLE"));
  CHECK(absl::IsInvalidArgument(it.till.Write(SaleTo("ann"), kNowMs).status()));
  CHECK(it.till.counts().writes() == 0);
  it.cluster.Meet(0, 1);
  it.cluster.Meet(0, 2);
  it.ExpectInTheEnd("1", "{plain}");
}

TEST_CASE("Conditions: a plain write does not queue behind a conditional one") {
  Market it;
  it.Begin(SaleTo("ann"));
  CHECK(it.cluster.Write(0, Count("stock", 1)).ok());
  CHECK(it.cluster.Read(0, Market::Whole(Type::kCounter, "stock")).ok());
}

TEST_CASE(
    "Conditions: full disks refuse new data by name, and allow removals") {
  for (const std::vector<uint32_t>& nodes :
       {std::vector{0u, 1u, 2u}, {0u, 1u}, {1u, 2u}}) {
    Market it;
    it.Set(Count("stock", 1));
    std::map<NodeId, SpaceUse> full;
    for (const uint32_t node : nodes)
      it.cluster.disk(node).SetAdmitted(full[NodeId{node}] = SpaceUse::kRepair);
    for (uint32_t node = 0; node < 3; ++node)
      it.cluster.at(node).HandleFullPeers(full);
    it.Run(absl::Seconds(5));
    CHECK(absl::StrContains(it.Try(SaleTo("ann")), "the disk is full on"));
    CHECK(it.Try({AtLeast(1), Op(Type::kCounter, Verb::kDelete, "stock")}) ==
          "ok");
    CHECK(it.Try({AtLeast(1)}) == "failed");
  }
}

TEST_CASE("Conditions: unchanged notices every kind of change") {
  const auto in_map = [](crdt::Operation operation, const char* name) {
    operation.fields = {{name, operation.object.type}};
    operation.object.type = Type::kMap;
    return operation;
  };
  crdt::Operation expire = Op(Type::kRegister, Verb::kExpireIn, "d");
  expire.amount = 60'000;
  struct Case {
    crdt::Operation first;
    crdt::Operation change;
  };
  for (const Case& one : std::vector<Case>{
           {WriteTo("d", "a"), WriteTo("d", "a")},
           {WriteTo("d", "a"), Op(Type::kRegister, Verb::kDelete, "d")},
           {WriteTo("d", "a"), expire},
           {WriteTo("other", "a"), WriteTo("d", "a")},
           {Count("d", 1), Count("d", 1)},
           {Count("d", 1), Op(Type::kCounter, Verb::kReset, "d")},
           {AddTo("d", {"a"}), AddTo("d", {"b"})},
           {AddTo("d", {"a", "b"}), RemoveFrom("d", {"b"})},
           {in_map(Count("d", 1), "a"), in_map(WriteTo("d", "x"), "b")},
           {PutJson(kOrder), JsonStep("set", "/address/zip", "1")},
           {PutJson(kOrder), JsonStep("remove", "/address/zip")},
           {PutJson(kOrder), JsonStep("increment", "/n", "1")}}) {
    INFO(crdt::TypeName(one.change.object.type), " ",
         crdt::VerbName(one.change.verb));
    Market it;
    it.Set(one.first);
    const crdt::Operation unchanged =
        it.Unchanged(Market::Whole(one.change.object.type, "d"));
    CHECK(it.Try({unchanged, Count("n", 1)}, 1) == "ok");
    it.Set(one.change);
    CHECK(it.Try({unchanged, Count("n", 1)}, 1) == "failed");
    CHECK(it.cluster.Show(0, Type::kCounter, "n") == "1");
  }
}

TEST_CASE("Conditions: they can be about one element or field") {
  Market it;
  crdt::ReadSpec seat = Market::Whole(Type::kSet, "seats");
  seat.element = "7";
  const crdt::Operation is_free = it.Unchanged(seat);
  it.Set(AddTo("seats", {"8"}));
  CHECK(it.Try({is_free, AddTo("seats", {"7"})}) == "ok");
  CHECK(it.Try({is_free, AddTo("seats", {"7"})}) == "failed");

  const auto at = [](const char* name, Verb verb) {
    crdt::Operation operation = Op(Type::kMap, verb, "m");
    operation.fields = {{name, Type::kCounter}};
    operation.amount = 1;
    return operation;
  };
  crdt::Operation field_unchanged =
      it.Unchanged(Market::Whole(Type::kMap, "m"));
  field_unchanged.fields = {{"a", Type::kCounter}};
  it.Set(at("b", Verb::kAdd));
  CHECK(it.Try({field_unchanged, at("a", Verb::kRequireAbsent),
                at("b", Verb::kRequireAtLeast)}) == "ok");
  CHECK(it.Try({at("b", Verb::kRequireAbsent)}) == "failed");
  CHECK(it.Try({at("a", Verb::kRequireAtLeast)}) == "failed");
}

TEST_CASE("Conditions: what has expired is absent, and default TTLs apply") {
  Market it;
  auto buckets = std::make_shared<BucketDefaults>();
  (*buckets)["b"].ttl_ms = 1000;
  for (uint32_t node = 0; node < 3; ++node)
    it.cluster.at(node).HandleBuckets(buckets);
  std::vector<std::string> many;
  for (int i = 0; i < 3000; ++i) {
    many.push_back(absl::StrCat(i));
    if (many.size() == 1000) it.Set(AddTo("orders", std::exchange(many, {})));
  }
  CHECK(it.Try(Claim("ann")) == "ok");
  CHECK(it.Try(Claim("bob")) == "failed");
  it.Run(absl::Milliseconds(1100));
  CHECK(it.Try(Claim("bob")) == "ok");
  CHECK(it.Try({Op(Type::kSet, Verb::kRequireAbsent, "orders"),
                AddTo("orders", {"new"})}) == "ok");
  CHECK(it.cluster.Show(1, Type::kRegister, "name") == "\"bob\"");
  CHECK(it.cluster.Show(1, Type::kSet, "orders") == "{new}");
  it.Run(absl::Milliseconds(1100));
  CHECK(it.cluster.Show(1, Type::kRegister, "name") == "absent");
}

TEST_CASE(
    "Conditions: a retry with an operation ID succeeds, and counts once") {
  Market it;
  it.Set(Count("stock", 1));
  const auto once = it.NewWriter().Prepare(SaleTo("ann"), {kNowMs, 0}).value();
  const RequestId first = it.cluster.BeginOnce(0, once, {});
  const RequestId second = it.cluster.BeginOnce(0, once, {});
  CHECK(Market::OutcomeOf(it.Await(first)) == "ok");
  CHECK(Market::OutcomeOf(it.Await(second)) == "ok");
  it.cluster.Crash(0);
  CHECK(Market::OutcomeOf(it.Await(it.cluster.BeginOnce(1, once, {}))) == "ok");
  it.ExpectInTheEnd("0", "{ann}");
}

TEST_CASE("Conditions: sales add one entry to a wide counter, not one each") {
  ShardOptions options;
  options.narrow_entries_max = 2;
  Market it(options);
  for (int i = 0; i < 5; ++i) it.Once(Count("stock", 10));
  for (int i = 0; i < 10; ++i) REQUIRE(it.Try(SaleTo("ann")) == "ok");
  const crdt::Operation read =
      it.Unchanged(Market::Whole(Type::kCounter, "stock"));
  CHECK(read.observed->leaves.at({}).dots.size() == 6);
  CHECK(it.Try({read, AtLeast(40),
                Op(Type::kCounter, Verb::kReset, "stock")}) == "ok");
  CHECK(it.Try({AtLeast(1)}) == "failed");
}

TEST_CASE("Conditions: no deleted value stays in the intent record") {
  Market it;
  REQUIRE(it.Try(Claim("a secret")) == "ok");
  it.Set(Op(Type::kRegister, Verb::kDelete, "name"));
  for (uint32_t node = 0; node < 3; ++node) it.Restart(node);
  it.Run(absl::Seconds(10));
  for (const auto& [key, row] : it.cluster.disk(1).keys(Family::kRows))
    CHECK_FALSE(absl::StrContains(row, "a secret"));
  CHECK(it.cluster.at(1).BucketsInUse(std::nullopt, 10).value().empty());
}

TEST_CASE("Conditions: a bad batch is refused, and harms no other") {
  Market it;
  crdt::Operation text = Op(Type::kString, Verb::kWrite, "stock");
  text.value = "many";
  it.Set(text);
  crdt::Operation reserved = WriteTo("0", "x");
  reserved.object = IntentObjectOf({}, 1);
  crdt::Operation of_another = it.Unchanged(Market::Whole(Type::kSet, "a"));
  of_another.object.key = "b";
  const std::string half(500 << 10, 'x');
  struct Case {
    Operations batch;
    const char* outcome;
  };
  std::vector<std::pair<RequestId, const char*>> begun;
  for (const Case& one : std::vector<Case>{
           {{AtLeast(0), WriteTo("a", half)}, "ok"},
           {{AtLeast(1, Type::kString)}, "is not an integer"},
           {{AtLeast(1, Type::kSet)},
            "a set does not support require-at-least"},
           {{Op(Type::kSet, Verb::kRequireUnchanged, "a")}, "needs the token"},
           {{of_another}, "cannot be used for"},
           {{reserved}, "is reserved"},
           {{AtLeast(0), WriteTo("b", half), WriteTo("c", half)},
            "kIntentDeltaBytesMax"},
           {{AtLeast(0), JsonStep("set", "/a", "1")}, "FAILED_PRECONDITION"},
           {{AtLeast(0), WriteTo("d", half)}, "ok"}})
    begun.emplace_back(it.Begin(one.batch), one.outcome);
  for (const auto& [id, outcome] : begun) {
    const std::string said = Market::OutcomeOf(it.Await(id));
    CHECK_MESSAGE(absl::StrContains(said, outcome), said);
  }
  CHECK(it.cluster.Show(0, Type::kRegister, "b") == "absent");
}

TEST_CASE("Conditions: they need the cluster's configuration") {
  Fleet it;
  const ClientReply reply = it.Await(it.cluster.Begin(0, SaleTo("ann")));
  CHECK(absl::StrContains(Market::OutcomeOf(reply), "does not have yet"));
}

}  // namespace
}  // namespace dovetail::replica

// Documents (crdt/json/) on replicas and edges: collection, size limits, and
// releases that do not know the type.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/json/codec.h"
#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "crdt/json/mutators.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/store/digest.h"
#include "replica/store/keys.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

std::string QuotedFiller(size_t bytes) {
  return absl::StrCat("\"", std::string(bytes, 'x'), "\"");
}

TEST_CASE("Documents: a removal wins over an edit inside, in any order") {
  struct Case {
    crdt::Operation removal;
    const char* result;
    size_t entries;
  };
  for (const Case& one :
       {Case{DeleteJson(), "absent", 0}, Case{PutJson("{}"), "{}", 1},
        Case{JsonStep("remove", "/address"), R"({"n":0})", 2},
        Case{JsonStep("set", "/address", "5"), R"({"address":5,"n":0})", 3}}) {
    Orders it;
    const Fleet::Sent removal = it.WriteApart(one.removal, 0, 1);
    const Fleet::Sent edit =
        it.WriteApart(JsonStep("set", "/address/zip", "4040"), 1, 0);
    it.Arrive(removal);
    it.Arrive(edit);
    for (const uint32_t node : {0u, 1u}) {
      CHECK(it.TextAt(node) == one.result);
      CHECK(it.EntriesAt(node).size() == one.entries);
    }
    it.ExpectEverywhere(one.result, one.entries);
  }
}

TEST_CASE("Documents: concurrent patches merge as the manual says") {
  const auto step = [](absl::string_view op, absl::string_view value) {
    crdt::Operation patch = JsonStep("", "");
    patch.value = absl::StrCat(R"([{"op":")", op, R"(","value":)", value, "}]");
    return patch;
  };
  struct Case {
    std::vector<crdt::Operation> earlier;
    std::vector<crdt::Operation> later;
    const char* result;
  };
  const auto append = [](const char* n) {
    return JsonStep("insert", "/l/-", n);
  };
  for (const Case& one :
       std::vector<Case>{{{JsonStep("set", "/o", R"({"a":1})")},
                          {JsonStep("set", "/o", R"({"b":2})")},
                          R"({"l":[{"id":1},{"id":2}],"o":{"b":2}})"},
                         {{step("update", R"({"o":{"a":1}})")},
                          {step("update", R"({"o":{"b":2}})")},
                          R"({"l":[{"id":1},{"id":2}],"o":{"a":1,"b":2}})"},
                         {{step("save", R"({"l":[{"id":2},{"id":1}]})")},
                          {JsonStep("set", "/l/0/x", "1")},
                          R"({"l":[{"id":2},{"id":1,"x":1}]})"},
                         {{step("save", R"({"l":[{"id":1},{"a":1}]})")},
                          {step("save", R"({"l":[{"id":1},{"b":2}]})")},
                          R"({"l":[{"id":1},{"a":1},{"b":2}]})"},
                         {{append("1"), append("2")},
                          {append("3"), append("4")},
                          R"({"l":[{"id":1},{"id":2},1,2,3,4]})"}}) {
    Orders it;
    it.Write(PutJson(R"({"l":[{"id":1},{"id":2}]})"));
    it.Deliver();
    for (const uint32_t node : {1u, 0u}) {
      uint32_t count = 0;
      for (crdt::Operation patch : node == 1 ? one.earlier : one.later) {
        patch.positions = {2 - node, count, uint64_t{1000} * count};
        count += 4;
        it.WriteApart(patch, node, 2);
      }
      it.cluster.Advance(absl::Milliseconds(5));
    }
    REQUIRE(it.cluster.Settle().has_value());
    CHECK(it.TextAt(2) == one.result);
  }
}

// It would be a copy and a removal, which takes concurrent edits with it.
TEST_CASE("Documents: a move between containers is refused") {
  constexpr char kBoard[] = R"({"a":[{"id":1}],"b":[],"o":{"m":1}})";
  Orders it;
  it.Write(PutJson(kBoard));
  it.Deliver();
  it.Follow();
  for (const auto& [from, to] :
       {std::pair{"/a/0", "/b/0"}, std::pair{"/a/0", "/o/n"},
        std::pair{"/o/m", "/o/n"}, std::pair{"/o/m", "/a/0"},
        std::pair{"/a", "/c"}}) {
    const crdt::Operation move =
        JsonStep("move", absl::StrCat(to, R"(","from":")", from));
    CHECK(absl::StrContains(it.Try(move).message(), "within one array"));
    CHECK(!it.till.Write({move}, kNowMs).ok());
  }
  CHECK(it.TextAt(0) == kBoard);
}

// With the only copy of the target lost, the edit would never become visible.
TEST_CASE("Documents: a node that lacks an edit's target does not take it") {
  for (const bool in_session : {false, true}) {
    Orders it;
    const Fleet::Sent target = it.WriteApart(PutJson("{}"), 0, 1);
    crdt::Operation edit = JsonStep("set", "/a", "1");
    REQUIRE(crdt::ResolveOperation(edit, it.EntriesAt(0), [](crdt::Dot) {
              return false;
            }).ok());
    const Fleet::Prepared once =
        it.NewWriter().Prepare({edit}, {kNowMs, 0}).value();
    const auto send = [&] {
      return in_session ? it.cluster.WriteOnce(1, once).status()
                        : it.Try(edit, 1);
    };
    CHECK(absl::IsUnavailable(send()));
    CHECK(it.EntriesAt(1).size() == 5);
    it.Arrive(target);
    CHECK(send().ok());
    it.ExpectEverywhere(R"({"a":1})", 2);
  }
}

TEST_CASE("Documents: a delete leaves an edit of a later write alone") {
  Orders it;
  it.WriteApart(PutJson(R"({"a":1,"b":1})"), 0, 1);
  it.Arrive(it.WriteApart(JsonStep("set", "/a", "2"), 0, 1));
  CHECK(it.TextAt(1) == kOrder);
  it.Write(DeleteJson(), 1);
  it.ExpectEverywhere(R"({"a":2,"b":1})", 3);
}

TEST_CASE("Documents: an overwrite stays with each of two merged objects") {
  for (const uint32_t remover : {0u, 1u}) {
    Orders it;
    crdt::Operation create = JsonStep("", "");
    create.value = R"([{"op":"update","value":{"m":{"a":1,"b":1}}}])";
    const Fleet::Sent first = it.WriteApart(create, 0, 2);
    it.cluster.Advance(absl::Milliseconds(5));
    it.Arrive(it.WriteApart(create, 1, 2));
    it.Arrive(first);
    it.WriteApart(JsonStep("set", "/m/a", "2"), 2, 0);
    it.Write(JsonStep("remove", "/m"), remover);
    REQUIRE(it.cluster.Settle().has_value());
    CHECK(absl::StrContains(it.TextAt(0), R"("m":{"a":2,"b":1})"));
  }
}

TEST_CASE("Documents: hash-tree repair collects under both contexts") {
  Orders it;
  it.WriteApart(JsonStep("remove", "/address"), 0, 1);
  it.WriteApart(JsonStep("set", "/address/floor", "3"), 1, 0);
  const crdt::ReadSpec whole = Fleet::Whole(Type::kJson, "d");
  CHECK(Orders::TextOf(
            it.ReadWith(1, 0, whole, Fleet::Only<ReadQuery, ReadAnswer>(1))
                .value()) == R"({"n":0})");
  uint32_t node = 0;
  SUBCASE("at the remover") {}
  SUBCASE("at the editor") { node = 1; }
  it.Repair(node, 1 - node);
  CHECK(it.EntriesAt(node).size() == 2);
  it.ExpectEverywhere(R"({"n":0})", 2);
}

TEST_CASE("Documents: a late edit is collected under a fold or a cursor") {
  ShardOptions options;
  options.fold_writers_min = 1;
  Orders it(options);
  it.Follow();
  it.Once(PutJson(R"({"a":1})", "e"));
  it.Deliver(Fleet::Only<>(1));
  it.Sync();
  crdt::Operation edit = JsonStep("set", "/b", "2");
  edit.object.key = "e";
  it.till.Do(edit);
  it.Write(Op(Type::kJson, Verb::kDelete, "e"));
  it.Deliver(Fleet::Only<>(1));
  uint32_t node = 0;
  SUBCASE("its parent is in a fold") {
    it.cluster.Complete();
    it.cluster.ForgetLog(0);
    it.Run(absl::Seconds(3), Fleet::Only<>(1));
    REQUIRE(it.EventsAt(0).client_interval_count() == 0);
  }
  SUBCASE("its parent is known only from a repaired range") {
    it.RepairUntil(RangeEnd(MakeObjectKey(edit.object).LeafKey({})));
    node = 1;
  }
  WriteRequest upload = it.till.Pending().at(0);
  upload.offline.emplace();
  const ClientReply reply = it.Await(
      it.cluster.Submit(node, upload, Cluster::W(1)), Fleet::Only<>(node));
  REQUIRE_MESSAGE(reply.body.ok(), reply.body.status().ToString());
  CHECK(std::get<WriteReply>(*reply.body).lost_entries.size() == 1);
  it.Run(absl::Seconds(5));
  REQUIRE(it.cluster.Settle().has_value());
  crdt::ReadSpec spec = Fleet::Whole(Type::kJson, "e");
  spec.want_token = true;
  CHECK(it.cluster.Read(node, spec).value().token->leaves.empty());
}

TEST_CASE("Documents: an edge drops a pending edit's entries with its target") {
  Orders it;
  it.Follow();
  it.till.Do(JsonStep("set", "/address/floor", "3"));
  it.Write(DeleteJson());
  it.Deliver();
  it.Sync();
  REQUIRE(it.till.counts().writes() == 1);
  CHECK(it.TextOnEdge() == "absent");
  CHECK(it.till.medium().keys(Family::kRows).empty());
}

TEST_CASE("Documents: a batch may replace what it has created") {
  struct Case {
    std::vector<crdt::Operation> batch;
    const char* result;
    size_t entries;
  };
  const crdt::Operation first = PutJson(R"({"l":[1]})");
  const crdt::Operation set = JsonStep("set", "/l", "[2]");
  for (const Case& one :
       std::vector<Case>{{{first, PutJson("{}")}, "{}", 1},
                         {{first, DeleteJson()}, "absent", 0},
                         {{first, set, set}, R"({"l":[2]})", 4},
                         {{first, JsonStep("insert", "/l/0", "[0]"),
                           JsonStep("remove", "/l/0")},
                          R"({"l":[1]})",
                          4}}) {
    for (const bool on_edge : {false, true}) {
      Orders it;
      it.Follow();
      REQUIRE((on_edge ? it.till.Write(one.batch, kNowMs).ok()
                       : it.Await(it.cluster.Begin(0, one.batch)).body.ok()));
      it.Exchange();
      CHECK(it.TextOnEdge() == one.result);
      CHECK(it.till.mirror->lost_edits().size() == 0);
      it.ExpectEverywhere(one.result, one.entries);
    }
  }
}

TEST_CASE("Documents: an update of only nulls is a removal") {
  const std::pair<const char*, bool> cases[] = {
      {R"({"a":null,"b":null})", true},
      {R"({"a":null,"b":1})", false},
      {R"({"a":{"b":null}})", false},
      {R"({"a":null},"create":true)", false}};
  for (const auto& [arguments, removes] : cases) {
    crdt::Operation update = Op(Type::kJson, Verb::kPatch, "d");
    update.value = absl::StrCat(R"([{"op":"update","value":)", arguments, "}]");
    CHECK(crdt::OnlyRemovesJson(update) == removes);
  }
}

TEST_CASE("Documents: updates cannot grow an atomic value past the limit") {
  Orders it;
  it.LimitValues(20);
  crdt::Operation write = PutJson(R"({"o":{"a":"1234567"}})");
  write.elements = {"/o"};
  it.Write(write);
  crdt::Operation update = JsonStep("", "");
  update.value = R"([{"op":"update","value":{"o":{"b":"1234567"}}}])";
  CHECK(absl::StrContains(it.Try(update).message(), "value_bytes_max"));
}

TEST_CASE("Documents: a patch cannot scan one again and again") {
  Orders it;
  std::string text = "{";
  for (int i = 0; i < 1000; ++i) absl::StrAppend(&text, "\"m", i, "\":1,");
  text.back() = '}';
  it.Write(PutJson(text));
  crdt::Operation purges = JsonStep("", "");
  purges.value = "[";
  for (int i = 0; i < 1000; ++i) purges.value += R"({"op":"purge"},)";
  purges.value.back() = ']';
  CHECK(absl::StrContains(it.Try(purges).message(), "kJsonEntriesPassedMax"));
}

TEST_CASE("Documents: pipelined patches share their reads") {
  Orders it;
  std::vector<RequestId> requests(50);
  for (RequestId& id : requests)
    id = it.cluster.Begin(0, {JsonStep("increment", "/n", "1")}, Cluster::R(2));
  size_t reads = 0;
  const auto count = [&reads](const Fleet::Sent& sent) {
    reads += Fleet::Is<ReadQuery>(sent) ? 1 : 0;
    return true;
  };
  for (const RequestId id : requests) CHECK(it.Await(id, count).body.ok());
  CHECK(absl::StrContains(it.TextAt(0), R"("n":50)"));
  CHECK(reads >= 2);  // the first began before the others had arrived
  CHECK(reads <= 4);
}

TEST_CASE("Documents: one that merges past the limits can always be replaced") {
  for (const uint32_t writers : {2u, 3u}) {
    Orders it;
    it.Follow();
    for (uint32_t node = 0; node < writers; ++node) {
      it.WriteApart(
          JsonStep("set", absl::StrCat("/m", node), QuotedFiller(900'000)),
          node, (node + 1) % 3);
    }
    it.Write(PutJson(R"({"fine":true})", "other"));
    REQUIRE(it.cluster.Settle().has_value());
    it.Sync();
    CHECK(it.till.Read(Type::kJson, "other").view.present);
    const crdt::ReadSpec whole = Fleet::Whole(Type::kJson, "d");
    const absl::Status read = it.cluster.Read(0, whole).status();
    const absl::Status on_edge = it.till.mirror->Read(whole, kNowMs).status();
    CHECK((writers == 2 ? read.ok() : absl::IsResourceExhausted(read)));
    CHECK((writers == 2 ? on_edge.ok() : absl::IsUnavailable(on_edge)));
    CHECK(absl::IsResourceExhausted(it.Try(JsonStep("set", "/more", "1"))));
    CHECK(it.Try(JsonStep("remove", "/address")).ok());

    it.till.Do(writers == 2 ? DeleteJson() : PutJson("{}"));
    it.Exchange();
    CHECK(it.TextOnEdge() == (writers == 2 ? "absent" : "{}"));
    it.ExpectEverywhere(it.TextOnEdge(), writers - 2);
  }
}

TEST_CASE("Documents: a writer has one sum for each integer") {
  Orders it;
  it.Follow();
  const auto add_to_both = [](const auto& write) {
    for (int i = 0; i < 3; ++i) {
      write(JsonStep("increment", "/n", "1"));
      write(JsonStep("increment", "/address/zip", "10"));
    }
  };
  const auto check = [&it](size_t entries) {
    it.ExpectEverywhere(R"({"address":{"town":"Linz","zip":4050},"n":3})",
                        entries);
  };
  crdt::SessionWriter session = it.NewWriter();
  const auto in_session = [&](const crdt::Operation& patch, crdt::Leaf seen) {
    const Fleet::Prepared prepared =
        session.Prepare({patch}, {kNowMs, 0}, {{patch.object, std::move(seen)}})
            .value();
    for (const uint32_t node : {0u, 1u})  // with a retry
      REQUIRE(it.cluster.WriteOnce(node, prepared).ok());
  };
  SUBCASE("a node") {
    add_to_both([&](const auto& patch) { it.Write(patch); });
    check(7);
  }
  SUBCASE("an edge") {
    add_to_both([&](const auto& patch) { it.till.Do(patch); });
    it.Exchange();
    check(7);
  }
  SUBCASE("a session") {
    add_to_both([&](const auto& patch) { in_session(patch, it.EntriesAt(0)); });
    check(7);
  }
  SUBCASE("a session whose reads are stale") {
    std::vector<crdt::Leaf> reads;
    add_to_both([&](const auto& patch) {
      reads.push_back(it.EntriesAt(0));
      in_session(patch, reads[std::min<size_t>(reads.size() - 1, 2)]);
    });
    check(9);
  }
}

TEST_CASE("Documents: an increment that overtakes another counts once") {
  Orders it;
  const crdt::Operation add = JsonStep("increment", "/n", "1");
  it.Arrive(it.WriteApart(add, 0, 1));
  it.WriteApart(add, 0, 1);
  it.Arrive(it.WriteApart(add, 0, 1));
  CHECK(absl::StrContains(it.TextAt(1), R"("n":3)"));
}

TEST_CASE("Documents: patching one of 20,000 members sends a small delta") {
  Orders it;
  std::string text = "{";
  for (int i = 0; i < 20'000; ++i) absl::StrAppend(&text, "\"m", i, "\":1,");
  text.back() = '}';
  it.Write(PutJson(text));
  it.Deliver();
  const Fleet::Sent sent =
      it.WriteApart(JsonStep("set", "/m12345", R"("a new value")"), 0, 1);
  CHECK(std::get<Replicate>(sent.message.body).delta.size() < 100);
}

// All documents of three entries, where event 4 has not arrived, and all sets
// of dots that a delete can supersede.
TEST_CASE("Documents: the shortcut for overwrites drops only garbage") {
  const auto dots_of = [](uint32_t bits) {
    std::vector<crdt::Dot> dots;
    for (uint64_t i = 0; i < 4; ++i) {
      if ((bits >> i & 1) != 0) dots.push_back({crdt::ActorId{1}, i + 1});
    }
    return dots;
  };
  const crdt::DotRun events{crdt::ActorId{2}, 1, 1};
  crdt::JsonArena arena(1024);
  size_t taken = 0;
  for (uint32_t bits = 0; bits < 1 << 15; ++bits) {
    crdt::Leaf held;
    for (const crdt::Dot dot : dots_of(0b111)) {
      const auto parents = dots_of(bits >> (4 * (dot.counter - 1)));
      held.Append(dot, arena.Make({{}, {}, parents}, {}));
    }
    const crdt::DeltaLeaf change{{}, {}, {}, dots_of(bits >> 12)};
    if (!crdt::ReplacesAll(events, change, held)) continue;
    ++taken;
    for (const crdt::Dot dot : change.superseded) held.Erase(dot);
    const auto knows = [](crdt::Dot dot) { return dot.counter < 4; };
    REQUIRE(crdt::CollectGarbage(held, knows).ok());
    REQUIRE(held.empty());
  }
  CHECK(taken > 0);
}

TEST_CASE("Documents: the bytes of rows and digests are fixed") {
  const crdt::Dot root{crdt::ActorId{0x0102}, 300};
  const crdt::Timestamp stamp{128, 3};
  crdt::JsonArena arena(0);
  const crdt::Leaf before(root, arena.Make({}, stamp));
  crdt::Leaf after = before;
  after.Append(
      {root.actor, 301},
      arena.Make({crdt::JsonKind::kScalar, {}, {&root, 1}, "a", "1"}, stamp));
  const std::string actor = "0000000000000102";
  std::string row;
  crdt::Writer out(&row);
  crdt::AppendJsonEntries(out, after);
  CHECK(absl::BytesToHexString(row) == absl::StrCat("16", actor, "ac02", "02",
                                                    "800103", "0000",
                                                    "120101610131"));
  const auto hashed = crdt::FromHex(absl::StrCat(
      "016b00", actor, "ad02", "800103", "2201", actor, "ac02", "01610131"));
  CHECK(ChangeOfLeaf("k", {}, before, after).sum == HashBytes(hashed.value()));
}

TEST_CASE("Documents: an upgraded edge fetches those that it has missed") {
  Orders it;
  it.Follow();
  it.Write(JsonStep("set", "/n", "1"));
  it.Write(AddTo("s", {"x"}));
  it.Deliver();
  it.Sync();
  CHECK(it.till.Show(Type::kSet, "s") == "{x}");
  // As if it had never been sent the document.
  MirrorRows& rows = it.till.mirror->rows();
  const auto nothing = [](FollowedLeaf&) { return absl::OkStatus(); };
  REQUIRE(rows.Replace({{"b", "d", Type::kJson}, true}, nothing).ok());
  REQUIRE(rows.turn().Commit(CommitMode::kWritten).ok());
  CHECK(it.TextOnEdge() == "absent");

  WriteBatch as_released;
  as_released.Delete(Family::kMeta, "ej");
  REQUIRE(it.till.storage->Commit(as_released, CommitMode::kSynced).ok());
  it.till.Restart();
  const crdt::ObjectId document{"b", "d", Type::kJson};
  CHECK(it.till.mirror->subscriptions().HeldOf(document) == Held::kNotReadYet);
  it.Sync();
  CHECK(it.TextOnEdge() == it.TextAt(0));
  CHECK(it.till.mirror->subscriptions().HeldOf(document) == Held::kWhole);

  const size_t comparisons = it.link.comparisons;
  it.till.Restart();
  it.Sync();
  CHECK(it.link.comparisons == comparisons);
}

}  // namespace
}  // namespace dovetail::replica

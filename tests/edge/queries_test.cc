// What a query means, with an index and without, on nodes and edges.
#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/query/live_result.h"
#include "replica/splitmix.h"
#include "tests/edge/shop.h"

namespace dovetail::replica {
namespace {

// With indexes on "/v" in both directions, on the nodes and the edge.
struct IndexedShop : Shop {
  void Stock(const std::vector<std::pair<std::string, std::string>>& values) {
    for (const auto& [key, value] : values)
      Put(key, absl::StrCat("{\"v\":", value, "}"));
    const std::vector<IndexDefinition> both = {{"b", "/v"},
                                               {"b", "/v", false, true}};
    Build(both);
    Follow();
    for (const IndexDefinition& index : both)
      REQUIRE(
          till.mirror->indexes().Change({IndexChange::kCreate, index}).ok());
  }
  void Expect(DocumentQuery query, const std::string& keys) {
    for (const uint32_t node : {0u, kEdge}) {
      for (const uint32_t limit : {0u, 1u, 2u}) {
        for (const bool scan : {false, true}) {
          query.limit = limit;
          query.scan = scan;
          INFO("node ", node, ", limit ", limit, ", scan ", scan);
          CHECK(KeysOfAllPages(query, node) == keys);
        }
      }
    }
  }
};

TEST_CASE("Queries: numbers compare by value, and only with numbers") {
  IndexedShop it;
  it.Stock({{"a", "9007199254740993"},
            {"b", "9007199254740992"},
            {"c", "1.0"},
            {"d", "1"},
            {"e", "-0.5"},
            {"f", "-10"},
            {"g", "-9"},
            {"h", "1e300"},
            {"i", "\"1\""},
            {"j", "true"},
            {"k", "null"},
            {"l", "-0"},
            {"m", "10e-1"},
            {"n", "{}"},
            {"o", "-9.01"}});
  it.Expect(Where("/v", "==", "1"), "c d m");
  it.Expect(Where("/v", "==", "0.0"), "l");
  it.Expect(Where("/v", "==", "null"), "k");
  it.Expect(Where("/v", "==", "9007199254740993"), "a");
  it.Expect(Where("/v", ">", "9007199254740992"), "a h");
  it.Expect(Where("/v", "<", "1"), "f o g e l");
  it.Expect(Where("/v", "<=", "-9"), "f o g");
  it.Expect(Where("/v", ">=", "\"\""), "i");
  it.Expect({{{"/v", ">", "-1"}, {"/v", "<", "2"}, {"/v", "!=", "0"}}},
            "e c d m");
  it.Expect({{{"/v", ">", "2"}, {"/v", "<", "1"}}}, "");
  it.Expect({.order_by = "/v"}, "k j f o g e l c d m b a h i");
  it.Expect({.order_by = "/v", .descending = true},
            "i h a b c d m l e g o f j k");
}

TEST_CASE("Queries: strings that an entry truncates are compared exactly") {
  const auto padded = [](size_t bytes, const char* end) {
    return absl::StrCat("\"", std::string(bytes, 'x'), end, "\"");
  };
  IndexedShop it;
  it.Stock({{"a", padded(300, "c")},
            {"b", padded(300, "a")},
            {"c", padded(300, "b")},
            {"d", padded(255, "")},
            {"e", padded(254, "")},
            {"f", padded(255, "\\u0000")},
            {"g", "\"y\""},
            {"h", "\"\\u0079\""}});
  it.Expect(Where("/v", "==", padded(300, "b")), "c");
  it.Expect(Where("/v", "==", padded(255, "")), "d");
  it.Expect(Where("/v", "==", "\"y\""), "g h");
  it.Expect(Where("/v", ">", padded(300, "a")), "c a g h");
  it.Expect(Where("/v", "<", padded(300, "c")), "e d f b c");
  DocumentQuery down = Where("/v", "<=", padded(300, "b"));
  down.descending = true;
  it.Expect(down, "c b f d e");
}

TEST_CASE("Queries: several elements in range give one result") {
  IndexedShop it;
  it.Stock({{"a", "[5,1,9]"},
            {"b", "[2,2,3]"},
            {"c", "4"},
            {"d", "[[2]]"},
            {"e", "[]"}});
  it.Expect(Where("/v", ">", "1"), "b c a");
  it.Expect({.order_by = "/v", .descending = true}, "a c b");
  it.Expect(Where("/v", "contains", "2"), "b");
  it.Expect(Where("/v", "contains", "4"), "");
  it.Expect(Where("/v", "==", "2"), "");
  it.Expect({{{"/v", "contains", "1"}, {"/v", "contains", "9"}}}, "a");
}

TEST_CASE("Queries: a document with too many values is still found") {
  std::string many = "[0";
  for (int i = 1; i < 6000; ++i) absl::StrAppend(&many, ",", i);
  IndexedShop it;
  const std::string key(200, 'k');
  it.Stock({{key, many + "]"}, {"a", "[7]"}, {"z", "[7]"}});
  CHECK(it.EntriesAt(0).size() == 6);
  it.Expect(Where("/v", "contains", "7"), "a " + key + " z");
  it.Expect(Where("/v", "contains", "-7"), "");
  it.Expect(Where("/v", ">", "5"), key + " a z");
}

TEST_CASE("Queries: fields inside atomic values and arrays are found") {
  Shop it;
  crdt::Operation atomic = PutJson(R"({"o":{"l":[{"v":1}]}})", "atomic");
  atomic.elements = {"/o"};
  it.Write(atomic);
  it.Put("plain", R"({"o":{"l":[{"v":1},{"v":2}]}})");
  it.Put("other", R"({"o":{"l":[{"v":2},{"v":1}]}})");
  it.Build({{"b", "/o/l/0/v"}});
  CHECK(KeysOf(it.Find(Where("/o/l/0/v", "==", "1"))) == "atomic plain");
}

TEST_CASE("Queries: stale or expired candidates do not end a query") {
  Shop it;
  it.Build({{"b", "/v"}, {"b", "/w"}});
  for (int i = 10; i < 40; ++i) it.Put(absl::StrCat(i), R"({"v":1})");
  it.Put("z", R"({"v":1})");
  for (int i = 10; i < 40; ++i) {
    crdt::Operation change = PutJson(R"({"v":2})", absl::StrCat(i));
    if (i % 2 == 0) {
      change = Op(crdt::Type::kJson, crdt::Verb::kExpireIn, absl::StrCat(i));
      change.amount = 1;
    }
    it.Write(change);  // only node 0 has it
  }
  it.Run(absl::Milliseconds(100), Shop::IsQuestion);
  DocumentQuery first = Where("/v", "==", "1");
  first.limit = 1;
  CHECK(KeysOf(it.Find(first, 0, 2)) == "z");
  CHECK(it.reads == 31);
}

TEST_CASE("Queries: the more selective of two indexes bounds the reads") {
  Shop it;
  it.Build({{"b", "/v"}, {"b", "/w"}});
  for (int i = 0; i < 600; ++i)
    it.Put(absl::StrCat(i), absl::StrCat(R"({"v":1,"w":)", i, "}"));
  CHECK(KeysOf(it.Find({{{"/v", "==", "1"}, {"/w", "==", "599"}}})) == "599");
  CHECK(it.reads <= 129);
  it.reads = 0;
  CHECK(KeysOf(it.Find({.order_by = "/w", .limit = 3})) == "0 1 2");
  CHECK(it.reads == 4);
}

TEST_CASE("Queries: a bad query is refused, and a missing index is named") {
  Shop it;
  it.Put("{a}1", R"({"v":1})");
  it.Put("{a}2", R"({"v":1})");
  it.Build({{"b", "/v", /*per_tag=*/true}});
  DocumentQuery tagged = Where("/v", "==", "1");
  tagged.prefix = "{a}";
  tagged.limit = 1;
  const auto page = it.Find(tagged);
  CHECK(KeysOf(page) == "{a}1");
  struct Case {
    DocumentQuery query;
    const char* error;
  };
  for (const Case& one : std::vector<Case>{
           {Where("/v", "==", "1"), "needs the index on \"/v\" of bucket b"},
           {{.prefix = "{a}", .order_by = "/v", .descending = true},
            "needs the descending index on \"/v\""},
           {Where("/v", "!=", "1"), "no index can serve"},
           {Where("v", "==", "1"), "INVALID_ARGUMENT"},
           {Where("", "==", "1"), "the field is empty"},
           {Where("/v", "=", "1"), "unknown comparison"},
           {Where("/v", "==", "open"), "is invalid"},
           {Where("/v", "==", "[1]"), "must be a string, a number"},
           {{.descending = true}, "keys only ascend"},
           {{.after = "?"}, "the cursor is invalid"},
           {{.prefix = "{b}", .after = page->cursor}, "the cursor is invalid"},
           {{std::vector(65, tagged.where[0])}, "the limit is 64"}}) {
    const std::string said = KeysOf(it.Find(one.query));
    CHECK_MESSAGE(absl::StrContains(said, one.error), said);
  }
}

TEST_CASE("Queries: a truncated cursor is refused") {
  IndexedShop it;
  it.Stock({{"order-1", "1"}, {"order-2", "1"}});
  DocumentQuery query{.order_by = "/v", .limit = 1};
  query.after = it.Find(query).value().cursor;
  for (query.after.pop_back(); !query.after.empty(); query.after.pop_back())
    CHECK(absl::IsInvalidArgument(it.Find(query).status()));
}

TEST_CASE("Queries: an edge says whether its subscriptions cover the answer") {
  Shop it;
  it.Put("a1", R"({"v":1})");
  it.Put("b1", R"({"v":1})");
  it.till.Do(PutJson(R"({"v":1})", "a2"));
  const auto find = [&](const char* prefix) {
    const auto found = it.Find(
        {{{"/v", "==", "1"}}, prefix, "", false, 0, "", true}, Shop::kEdge);
    return std::pair(KeysOf(found), found.value().held);
  };
  using Result = std::pair<std::string, Held>;
  CHECK((find("a") == Result("a2", Held::kNotHeld)));
  REQUIRE(it.till.mirror->Subscribe({"b", "a"}).ok());
  CHECK((find("a") == Result("a2", Held::kNotReadYet)));
  it.Sync();
  CHECK((find("a") == Result("a1 a2", Held::kWhole)));
  CHECK((find("") == Result("a1 a2", Held::kNotHeld)));
}

TEST_CASE("Queries: a live result always equals a new query") {
  for (const uint32_t limit : {0u, 1u, 3u}) {
    Shop it;
    it.Build({{"b", "/v"}});
    DocumentQuery query = Where("/v", "<", "5");
    query.limit = limit;
    LiveResult live(Matcher::Compile("b", query).value());
    SplitMix random(limit);
    size_t runs = 0;
    for (int i = 0; i < 300; ++i) {
      const std::string key = absl::StrCat(random.Below(8));
      it.Put(key, absl::StrCat("{\"v\":", random.Below(9), "}"));
      REQUIRE(live.Update(key, *it.cluster.Read(
                                   0, Shop::Whole(crdt::Type::kJson, key)))
                  .ok());
      if (live.NeedsRun()) {
        ++runs;
        REQUIRE(live.Reset(it.Finish(live.NewRun())).ok());
      }
      REQUIRE(live.Current(Held::kWhole)->documents ==
              it.Find(query)->documents);
    }
    CHECK(runs <= (limit == 0 ? 0 : 100));
  }
}

TEST_CASE("Listings: a start and an end bound the keys") {
  IndexedShop it;
  it.Stock({{"a", "1"}, {"b", "1"}, {"ba", "1"}, {"bb", "1"}, {"c", "1"}});
  struct Case {
    const char *prefix, *start, *end, *keys;
  };
  for (const Case& one :
       {Case{"", "b", "", "b.ba.bb.c."}, Case{"", "", "ba", "a.b."},
        Case{"b", "a", "bb", "b.ba."}, Case{"b", "c", "", ""},
        Case{"", "c", "b", ""}, Case{"", "b", "b", ""}}) {
    for (const uint32_t node : {0u, Shop::kEdge}) {
      ListRequest list{"b", one.prefix, std::nullopt};
      list.start = one.start;
      list.end = one.end;
      const ListReply page = it.List(node, 2, list).value();
      std::string keys;
      for (const crdt::ObjectId& object : page.objects)
        keys += object.key + ".";
      CHECK(keys == one.keys);
    }
  }
}

TEST_CASE("Listings: a prefix with a whole tag asks only its owners") {
  std::vector<Placement::Member> members;
  std::vector<Placement::Row> rows;
  for (uint32_t i = 0; i < 8; ++i) {
    members.push_back({NodeId{i}, absl::StrCat(i), "", ""});
    rows.push_back({{NodeId{i}, NodeId{(i + 1) % 8}, NodeId{(i + 2) % 8}}, 3});
  }
  Shop it(Placement(1, members, rows));
  it.Put("{ann}:1", "{}");
  const auto nodes_asked = [&](const char* prefix) {
    std::set<NodeId> asked;
    const RequestId id = it.cluster.Submit(
        0, ListRequest{"b", prefix, std::nullopt}, Cluster::R(2));
    const ClientReply reply = it.Await(id, [&](const Shop::Sent& sent) {
      if (Shop::Is<ListQuery>(sent)) asked.insert(sent.to);
      return true;
    });
    CHECK(std::get<ListReply>(reply.body.value()).objects.size() == 1);
    return asked.size();
  };
  CHECK(nodes_asked("{ann}:") <= 2);
  CHECK(nodes_asked("{ann}") <= 2);
  CHECK(nodes_asked("{ann") > 3);
}

}  // namespace
}  // namespace dovetail::replica

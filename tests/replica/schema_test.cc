// What a schema accepts of one change, and of many that are merged.
#include "crdt/json/schema.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/json/schema_check.h"
#include "crdt/json/tree.h"
#include "crdt/text.h"
#include "replica/cluster/cluster_events.h"
#include "replica/cluster/schema_table.h"
#include "replica/schema/schema_patterns.h"
#include "replica/schema/schemas.h"
#include "tests/crdt/schema_model.h"

namespace dovetail::replica {
namespace {

using crdt::Dot;
using crdt::JsonKind;
using crdt::model::JsonReplica;
using crdt::model::JsonWorld;

// Replicas that check what they coordinate.
struct CheckedWorld : JsonWorld {
  explicit CheckedWorld(crdt::model::DrawBelow below = [](size_t) { return 0; })
      : JsonWorld(std::move(below)) {
    admit = [this](const JsonReplica& at, const crdt::Delta& delta) {
      return Check(at, delta.leaves.at(0), delta.events);
    };
  }

  absl::Status Check(const JsonReplica& at, const crdt::DeltaLeaf& change,
                     const crdt::DotRun& events = {}) const {
    return CheckChange(schema, at.leaf, change, user, [&](Dot dot) {
      return at.known.Contains(dot) || events.Contains(dot)
                 ? absl::OkStatus()
                 : absl::UnavailableError("unknown");
    });
  }

  Dot DotAt(const std::string& pointer) const {
    crdt::JsonTree tree(at(0).leaf);
    crdt::JsonTree::Node* node = tree.root();
    const std::vector<std::string> names = crdt::ParsePointer(pointer).value();
    for (const std::string& name : names) {
      const auto index = crdt::IndexOf(name);
      node = index ? tree.Children(*node).at(*index)
                   : tree.FindMember(*node, name);
    }
    return tree.dot(node->siblings.front());
  }

  const crdt::JsonSchema schema =
      crdt::JsonSchema::Parse(crdt::model::kParcelSchema, nullptr).value();
  crdt::EndUser user;
};

// "POINTER KEYWORD", or the status.
std::string VerdictOf(const absl::Status& status) {
  const auto violation = crdt::SchemaViolationOf(status);
  if (!violation) return absl::StatusCodeToString(status.code());
  return absl::StrCat(violation->pointer.value_or("misplaced"), " ",
                      violation->keyword);
}

constexpr char kParcel[] =
    R"({"title":"a","by":"staff","price":7,"stock":1,"state":1,"notes":{},)"
    R"("ship":{"n":1},"bill":{"n":1},"lines":[{"n":1},{"n":2}]})";

TEST_CASE("Schemas: an error names the pointer and the keyword") {
  const std::pair<const char*, const char*> cases[] = {
      {R"("op":"set","path":"/title","value":"äöü")", "OK"},
      {R"("op":"set","path":"/title","value":"long")", "/title maxLength"},
      {R"("op":"set","path":"/lines","value":7)", "/lines type"},
      {R"("op":"set","path":"/a~1\"b","value":7)",
       "/a~1\"b additionalProperties"},
      {R"("op":"insert","path":"/lines/1","value":{})", "/lines/1/n required"},
      {R"("op":"remove","path":"/lines/1/n")", "/lines/1/n required"},
      {R"("op":"remove","path":"/lines/1")", "OK"},
      {R"("op":"remove","path":"/ship")", "/ship required"},
      {R"("op":"set","path":"/by","value":"ann")", "/by x-author"},
      {R"("op":"set","path":"/by","value":"eve")", "OK"},
      {R"("op":"set","path":"/price","value":7)", "/price readOnly"},
      {R"("op":"remove","path":"/price")", "/price readOnly"},
      {R"("op":"increment","path":"/price","value":1)", "/price readOnly"},
      {R"("op":"increment","path":"/stock","value":9)", "OK"},
      {R"("op":"increment","path":"/stock","value":-1)", "/stock minimum"},
      {R"("op":"increment","path":"/ship/n","value":1)", "/ship/n maximum"},
      {R"("op":"increment","path":"/state","value":1)", "/state enum"},
      {R"("op":"set","path":"/state","value":2.0)", "OK"},
      {R"("op":"set","path":"/pair","value":[1,2])", "/pair x-atomic"},
      {R"("op":"set","path":"/pair","value":[1],"atomic":[""])",
       "/pair minItems"},
      {R"("op":"set","path":"/ship","value":{"n":6},"atomic":[""])",
       "/ship/n maximum"},
      {R"("op":"update","value":{"lines":null,"title":"b"})", "OK"}};
  for (const auto& [step, verdict] : cases) {
    CheckedWorld world;
    REQUIRE(world.Write(0, kParcel).ok());
    world.user = "eve";
    CHECK(VerdictOf(world.Patch(0, absl::StrCat("[{", step, "}]"))) == verdict);
  }
}

TEST_CASE("Schemas: an atomic value hides no read-only value and no author") {
  const auto schema = crdt::JsonSchema::Parse(
      R"({"additionalProperties":{"items":{"properties":{)"
      R"("price":{"readOnly":true},"by":{"x-author":true}}}}})",
      nullptr);
  for (const auto& [text, pointer] :
       {std::pair(R"({"a":[{},{"price":1}]})", "/a/1/price"),
        std::pair(R"({"a":[{"by":"ann"}]})", "/a/0/by")}) {
    const auto json = crdt::ParsedJson::Parse(text);
    CHECK(schema->root().Check(json->root(), "eve").value().pointer == pointer);
    CHECK_FALSE(schema->root().Check(json->root(), std::nullopt));
  }
}

TEST_CASE("Schemas: a forged edit is judged by its entries") {
  CheckedWorld world;
  REQUIRE(world.Write(0, kParcel).ok());
  const auto verdict = [&](JsonKind kind, const char* name, const char* value,
                           const std::vector<std::string>& under,
                           const std::vector<std::string>& replaced) {
    const auto dots = [&](const std::vector<std::string>& pointers) {
      std::vector<Dot> all;
      all.reserve(pointers.size());
      for (const std::string& it : pointers) {
        all.push_back(it == "?" ? Dot{crdt::ActorId{99}, 1} : world.DotAt(it));
      }
      std::ranges::sort(all);
      return all;
    };
    crdt::DeltaLeaf change{JsonWorld::kObject, {}, {}, dots(replaced)};
    if (!under.empty()) {
      change.store.Append(
          {crdt::ActorId{98}, 1},
          crdt::JsonArena(0).Make({kind, {}, dots(under), name, value}, {}));
    }
    return VerdictOf(world.Check(world.at(0), change));
  };
  const JsonKind scalar = JsonKind::kScalar;
  CHECK(verdict(scalar, "n", "9", {"/notes"}, {}) == "OK");
  CHECK(verdict(scalar, "n", "9", {"/ship"}, {}) == "/ship/n maximum");
  // A token that names a member instead of a root.
  CHECK(verdict(scalar, "", "", {}, {"/title"}) == "/title required");
  CHECK(verdict(scalar, "", "", {}, {"/title", ""}) == "OK");
  // Readers would show it in only one of the two.
  CHECK(verdict(scalar, "n", "1", {"/ship", "/bill"}, {"/ship/n", "/bill/n"}) ==
        "misplaced ");
  CHECK(verdict(scalar, "n", "1", {"/lines/0", "/lines/1"}, {}) ==
        "misplaced ");
  CHECK(verdict(scalar, "n", "1", {"/bill"}, {"/ship/n"}) ==
        "/ship/n required");
  CHECK(verdict(JsonKind::kIncrement, "title", "1", {""}, {"/title"}) ==
        "misplaced ");
  // Its write could arrive later, through another node.
  CHECK(verdict(scalar, "", "", {}, {"?"}) == "UNAVAILABLE");
  CHECK(verdict(scalar, "n", "9", {"/notes", "?"}, {}) == "UNAVAILABLE");
}

TEST_CASE("Schemas: each new object brings its required members") {
  CheckedWorld world;
  CHECK(VerdictOf(world.Patch(
            0, R"([{"op":"update","create":true,"value":{"title":"a"}}])")) ==
        "/ship required");
  REQUIRE(world.Write(0, R"({"title":"a","ship":{"n":1}})").ok());
  // The zero of a missing member is not in the enum.
  CHECK(VerdictOf(world.Patch(
            0, R"([{"op":"increment","path":"/state","value":1}])")) ==
        "/state enum");
}

TEST_CASE("Schemas: a purge leaves the conflicts of required members") {
  CheckedWorld world;
  REQUIRE(world.Write(0, kParcel).ok());
  world.DeliverAll();
  for (const size_t replica : {0, 1}) {
    REQUIRE(world
                .Patch(replica,
                       R"([{"op":"set","path":"/ship","value":{"n":2}},)"
                       R"({"op":"set","path":"/bill","value":{"n":2}}])")
                .ok());
  }
  world.DeliverAll();
  world.admit = [&](const JsonReplica& at, const crdt::Delta& delta) {
    crdt::DeltaLeaf purge = delta.leaves.at(0);
    CHECK(purge.superseded.size() == 4);
    CHECK(VerdictOf(world.Check(at, purge)) == "/ship required");
    SpareProtected(world.schema, at.leaf, purge.superseded, std::nullopt,
                   [](Dot) { return absl::OkStatus(); });
    CHECK(purge.superseded.size() == 2);
    return world.Check(at, purge);
  };
  CHECK(world.Patch(0, R"([{"op":"purge"}])").ok());
}

// Returns how many writes were accepted.
size_t RunHistory(uint32_t seed, bool forges) {
  std::mt19937 random(seed);
  const crdt::model::DrawBelow below = [&](size_t count) {
    return static_cast<uint32_t>(random() % count);
  };
  CheckedWorld world(below);
  const auto check_all = [&] {
    for (size_t i = 0; i < JsonWorld::kReplicas; ++i)
      REQUIRE(crdt::model::FaultOfParcel(world.at(i).Read()) == "");
  };
  for (int step = 0; step < 60; ++step) {
    const size_t at = below(JsonWorld::kReplicas);
    const size_t seen = below(JsonWorld::kReplicas);
    const uint32_t kind = step == 0 ? 0 : below(20);
    world.user = kind == 0 ? crdt::EndUser() : crdt::model::kParcelUser;
    if (kind == 0) {
      REQUIRE(world.Mutate(at, {crdt::model::WriteOfValidParcel(below)}).ok());
    } else if (kind < 7) {
      world.Communicate();
    } else {
      world
          .Mutate(at, {forges && kind < 14
                           ? crdt::model::DrawForgedWrite(
                                 JsonWorld::kObject, world.at(seen).leaf, below)
                           : crdt::model::DrawParcelPatch(true, below)})
          .IgnoreError();
    }
    if (!forges) check_all();
  }
  world.DeliverAll();
  check_all();
  return world.deltas().size();
}

TEST_CASE("Schemas: edits of the state at hand keep every replica valid") {
  size_t accepted = 0;
  for (uint32_t seed = 0; seed < 500; ++seed) {
    CAPTURE(seed);
    accepted += RunHistory(seed, /*forges=*/false);
  }
  CHECK(accepted > 500 * 6);
}

TEST_CASE("Schemas: with forged edits, every settled document is valid") {
  size_t accepted = 0;
  for (uint32_t seed = 0; seed < 1500; ++seed) {
    CAPTURE(seed);
    accepted += RunHistory(seed, /*forges=*/true);
  }
  CHECK(accepted > 1500 * 6);
}

TEST_CASE(
    "Schemas: a keyword that cannot be kept is refused, with the reason") {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"items":{"uniqueItems":true}})",
       R"("/items/uniqueItems" is not su)"},
      {R"({"not":{}})", "two valid edits"},
      {R"({"anyOf":[]})", "only for literals"},
      {R"({"type":"int","maxLength":-1})", "not negative\n  \"/type\" must"},
      {R"({"properties":{"a":{"maxItems":1}}})", "x-atomic"},
      {R"({"properties":{"a":{"enum":[[]]}}})", "x-atomic"},
      {R"({"properties":{"a":{"pattern":"(a"}}})", "not a valid regular"},
      {R"({"properties":{"a":7}})", "must be an object, true or false"},
      {R"({"requierd":[]})", "not supported"},
      {R"({"required":"a"})", "array of names"},
      {R"({"type":"array"})", "a document is an object"},
      {R"({"type":"int"})", "must be null, boolean"},
      {R"({"maxLength":-1})", "not negative"},
      {R"({"readOnly":"true"})", "true or false"}};
  for (const auto& [text, reason] : cases) {
    const absl::Status status =
        crdt::JsonSchema::Parse(text, CompileWithRe2).status();
    CHECK_MESSAGE(absl::StrContains(status.message(), reason),
                  status.ToString());
  }
}

TEST_CASE("Schemas: one that is false or cannot be enforced allows no edit") {
  CheckedWorld world;
  REQUIRE(world.Write(0, kParcel).ok());
  for (const auto& [text, code] :
       {std::pair("false", absl::StatusCode::kInvalidArgument),
        std::pair(R"({"later":1})", absl::StatusCode::kUnavailable),
        std::pair(R"({"items":{"pattern":"("}})",
                  absl::StatusCode::kUnavailable)}) {
    const crdt::JsonSchema schema = CompileSchema(text, CompileWithRe2);
    world.admit = [&](const JsonReplica& at, const crdt::Delta& delta) {
      return CheckChange(schema, at.leaf, delta.leaves.at(0), "eve",
                         [](Dot) { return absl::OkStatus(); });
    };
    for (const char* step : {R"("op":"set","path":"/price","value":0)",
                             R"("op":"set","path":"/ship/n","value":0)",
                             R"("op":"increment","path":"/stock","value":1)",
                             R"("op":"insert","path":"/lines/0","value":0)"})
      CHECK(world.Patch(0, absl::StrCat("[{", step, "}]")).code() == code);
  }
}

TEST_CASE("Schemas: a change compiles one schema, and reports its fault") {
  ClusterConfig config;
  SettingsNotifier notifier;
  const auto set = [&](const char* bucket, const char* text) {
    REQUIRE(config.schemas.Set(NodeId{1}, 1, {bucket, "", text}).ok());
    std::vector<ClusterEvent::Any> events;
    notifier.Notify(config, events);
    const auto buckets =
        std::get<ClusterEvent::NewBuckets>(events.back()).buckets;
    return &buckets->at("a").schemas->For("k")->root();
  };
  const crdt::SchemaRule* const compiled = set("a", R"({"required":["n"]})");
  CHECK(notifier.schema_fault() == "");
  CHECK(set("b", R"({"later":1})") == compiled);
  CHECK(absl::StrContains(notifier.schema_fault(), "bucket b"));
  set("b", "{}");
  CHECK(notifier.schema_fault() == "");
}

TEST_CASE("Schemas: a new pattern must be portable and quick to compile") {
  const auto check = [](const std::string& pattern, int times = 1,
                        bool has_older_nodes = false) {
    std::string members;
    for (int i = 0; i < times; ++i) {
      absl::StrAppend(&members, i == 0 ? "\"" : ",\"", i, R"(":{"pattern":)",
                      crdt::QuoteJson(pattern), "}");
    }
    return CheckNewSchema(R"({"properties":{)" + members + "}}",
                          has_older_nodes);
  };
  CHECK(check(R"(^[\p{L} ]{1,200}$)", 20) == absl::OkStatus());
  CHECK(absl::IsResourceExhausted(check(R"(^x[\p{L} ]{1,200}$)")));
  CHECK(absl::IsResourceExhausted(check("x{1,2000}")));
  CHECK(absl::IsFailedPrecondition(check(R"(^(?<y>\d{4})$)", 1, true)));
  // Release 0.4.0 accepted these, with RE2's meaning, which they keep.
  for (const char* pattern : {"(?i)ab", R"(\Aab\z)", "[[:alpha:]]", R"(\pL)",
                              R"(a\Bb)", R"(^\pL{2}x?[\pL]{0,50}$)"}) {
    CAPTURE(std::string(pattern));
    CHECK(absl::IsInvalidArgument(check(pattern)));
    CHECK(CompileWithRe2(pattern).value()("ab"));
    CHECK_FALSE(CompileWithRe2(pattern).value()("12"));
  }
}

TEST_CASE("Schemas: the longest prefix after the tag covers a key") {
  const SchemasByBucket schemas = CompileSchemas(
      {{"b", "item/", "true"}, {"b", "item/old", "{\"later\":1}"}}, nullptr);
  const auto covered = [&](const char* key) -> std::string {
    const crdt::JsonSchema* const schema = SchemaOf(schemas, {"b", key});
    return schema == nullptr                        ? "no"
           : schema->root().forbidden_by != nullptr ? "closed"
                                                    : "open";
  };
  CHECK(covered("item/1") == "open");
  CHECK(covered("{l:1}item/{x}") == "open");
  CHECK(covered("{l:1}item/old/1") == "closed");
  for (const char* key : {"{l:1}editors", "{}item/", "x{l}item/", "{item/"})
    CHECK(covered(key) == "no");
}

TEST_CASE("Schemas: of concurrent changes, the later stays whole") {
  SchemaTable a;
  REQUIRE(a.Set(NodeId{1}, 10, {"b", "", "first"}).ok());
  SchemaTable b = a;
  SchemaTable c = a;
  REQUIRE(a.Set(NodeId{1}, 30, {"b", "", "later"}).ok());
  REQUIRE(b.Set(NodeId{2}, 20, {"b", "", "earlier"}).ok());
  REQUIRE(c.Drop({"b"}).ok());
  c.Merge(b);
  c.Merge(a);
  a.Merge(c);
  CHECK(a == c);
  CHECK(a.All() == std::vector<SchemaDefinition>{{"b", "", "later"}});
  REQUIRE(c.Drop({"b"}).ok());
  a.Merge(c);
  CHECK(a.All().empty());
}

TEST_CASE("Schemas: a full table refuses more, and merges within a limit") {
  const std::string text(crdt::kSchemaBytesMax, ' ');
  SchemaTable merged;
  for (uint64_t node = 1; node <= 3; ++node) {
    SchemaTable table;
    for (size_t i = 0; i <= kAllSchemasBytesMax / text.size(); ++i) {
      CHECK(
          table.Set(NodeId{node}, 1, {"b", absl::StrCat(node, i), text}).ok() ==
          (i * text.size() < kAllSchemasBytesMax));
    }
    merged.Merge(table);
  }
  CHECK(merged.All().size() * text.size() == 2 * kAllSchemasBytesMax);
  std::string bytes;
  crdt::Writer out(&bytes);
  merged.AppendTo(out);
  crdt::Reader in(bytes);
  CHECK(SchemaTable::ReadFrom(in) == merged);
  CHECK(in.Finish().ok());
}

}  // namespace
}  // namespace dovetail::replica

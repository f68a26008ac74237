// Documents (crdt/json/) on replicas and edges: collection, forged parents,
// refusals, size limits and releases that do not know the type.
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
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "crdt/json/codec.h"
#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "crdt/json/mutators.h"
#include "replica/edge/discard.h"
#include "replica/hash.h"
#include "replica/store/digest.h"
#include "replica/store/keys.h"
#include "tests/edge/fleet.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

constexpr char kOrder[] = R"({"address":{"town":"Linz","zip":4020},"n":0})";

crdt::Operation PutJson(std::string text, std::string key = "d") {
  crdt::Operation write = Op(Type::kJson, Verb::kWrite, std::move(key));
  write.value = std::move(text);
  return write;
}
crdt::Operation DeleteJson() { return Op(Type::kJson, Verb::kDelete, "d"); }
crdt::Operation JsonStep(absl::string_view op, absl::string_view pointer,
                         absl::string_view value = "") {
  crdt::Operation patch = Op(Type::kJson, Verb::kPatch, "d");
  patch.value = absl::StrCat(R"([{"op":")", op, R"(","path":")", pointer, "\"",
                             value.empty() ? "" : ",\"value\":", value, "}]");
  patch.positions.writer = 7;
  return patch;
}
std::string QuotedFiller(size_t bytes) {
  return absl::StrCat("\"", std::string(bytes, 'x'), "\"");
}

// Builds an edit that no library would.
class Forgery {
 public:
  crdt::Dot Add(crdt::JsonKind kind, const std::vector<crdt::Dot>& parents,
                absl::string_view name) {
    const crdt::Dot dot{crdt::JsonEdit::kActor, edit_.entries.size() + 1};
    edit_.entries.Append(
        dot, arena_.Make({kind, crdt::Merging::kReplaces, parents, name,
                          crdt::HasValue(kind) ? "1" : ""},
                         {}));
    return dot;
  }
  crdt::Operation Finish() const {
    crdt::Operation operation = Op(Type::kJson, Verb::kEdit, "d");
    operation.value = edit_.Encode();
    return operation;
  }

 private:
  crdt::JsonArena arena_{0};
  crdt::JsonEdit edit_;
};

// All three replicas have kOrder.
struct Orders : Fleet {
  explicit Orders(const ShardOptions& options = {}) : Fleet(options) {
    cluster.Enable({Feature::kJson});
    Write(PutJson(kOrder));
    Deliver();
  }
  void LimitValues(uint32_t bytes) {
    auto buckets = std::make_shared<BucketDefaults>();
    (*buckets)["b"].value_bytes_max = bytes;
    for (uint32_t i = 0; i < cluster.size(); ++i)
      cluster.at(i).HandleBuckets(buckets);
  }

  static std::string TextOf(const crdt::ReadResult& read) {
    return read.view.present ? read.view.values.at(0) : "absent";
  }
  std::string TextAt(uint32_t node) {
    return TextOf(cluster.Read(node, Whole(Type::kJson, "d")).value());
  }
  std::string TextOnEdge() { return TextOf(till.Read(Type::kJson, "d")); }
  crdt::Leaf EntriesAt(uint32_t node) {
    crdt::ReadSpec spec = Whole(Type::kJson, "d");
    spec.want_token = true;
    return *crdt::EntriesOf(*cluster.Read(node, spec).value().token).value();
  }
  absl::Status Try(const crdt::Operation& operation, uint32_t node = 0) {
    return Await(cluster.Begin(node, {operation}), Only<>(node)).body.status();
  }
  // The write is held back from the others; returns its message to `to`.
  Sent WriteApart(const crdt::Operation& operation, uint32_t node,
                  uint32_t to) {
    Write(operation, node);
    Sent sent = ReplicateTo(to);
    cluster.network().clear();
    return sent;
  }
  void Repair(uint32_t node, uint32_t source) {
    cluster.StartRanges(node, source);
    Run(absl::Seconds(5), Only<RangeQuery, RangeAnswer, FoldMessage>(node));
  }
  void Exchange() {
    link.Connect(0);
    till.uploader->TryAll();
    link.Run(absl::Seconds(2));
    REQUIRE(link.Fetch());
  }
  std::string LostPointers() {
    return absl::StrJoin(
        till.mirror->lost_edits().List(100).value(), " ",
        [](std::string* out, const auto& lost) { *out += lost.step.pointer; });
  }
  void Restore(const std::vector<sim::SimDisk>& backup) {
    link.HangUp();
    cluster.network().clear();
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      cluster.Crash(i, 0);
      cluster.disk(i) = backup[i];
    }
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      REQUIRE(cluster.Start(i).ok());
      cluster.at(i).HandleFeatures(kDefaultFeatures);
    }
    Run(absl::Seconds(5));
  }
  void ExpectEverywhere(const std::string& text, size_t entries) {
    REQUIRE(cluster.Settle().has_value());
    for (uint32_t node = 0; node < cluster.size(); ++node) {
      CHECK(TextAt(node) == text);
      CHECK(EntriesAt(node).size() == entries);
    }
  }
};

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

TEST_CASE("Documents: an entry goes when its forged parent writes elsewhere") {
  Orders it;
  crdt::SessionWriter victim = it.NewWriter();
  const Fleet::Prepared elsewhere =
      victim.Prepare({AddTo("s", {"x"})}, {kNowMs, 0}).value();
  Forgery forgery;
  forgery.Add(crdt::JsonKind::kScalar, {elsewhere.id.first}, "x");
  it.Write(forgery.Finish());
  SUBCASE("it came in a delta") { it.Deliver(); }
  SUBCASE("it came by hash-tree repair") {
    it.Deliver(Fleet::Only<>(1));
    it.Repair(1, 0);
  }
  SUBCASE("the replica has restarted since") {
    it.Deliver();
    it.cluster.ForgetLog(1);
    it.Restart(1);
  }
  REQUIRE(it.EntriesAt(1).size() == 6);
  CHECK(it.TextAt(1) == kOrder);
  REQUIRE(it.cluster.WriteOnce(1, elsewhere).ok());
  CHECK(it.EntriesAt(1).size() == 5);
  it.ExpectEverywhere(kOrder, 5);
  CHECK(it.cluster.Show(0, Type::kSet, "s") == "{x}");
  CHECK(it.cluster.at(1).ContextOf({}).superseded.empty());
}

TEST_CASE("Documents: awaited parents are bounded") {
  ShardOptions options;
  options.superseded_dots_max = 8;
  Orders it(options);
  const crdt::ActorId nobody = it.till.options.draw_writer().actor;
  Forgery forgery;
  for (uint64_t counter = 1; counter <= 9; ++counter)
    forgery.Add(crdt::JsonKind::kScalar, {{nobody, counter}}, "x");
  const absl::Status status = it.Try(forgery.Finish());
  CHECK(absl::StrContains(status.message(), "superseded_dots_max"));
  it.ExpectEverywhere(kOrder, 5);
}

TEST_CASE("Documents: a reader visits a forged entry once") {
  Orders it;
  Forgery forgery;
  std::vector<crdt::Dot> above = {it.EntriesAt(0).Dots().front()};
  for (int level = 0; level < 60; ++level) {  // 2^60 paths
    above = {forgery.Add(crdt::JsonKind::kObject, above, "l"),
             forgery.Add(crdt::JsonKind::kObject, above, "r")};
  }
  it.Write(forgery.Finish());
  CHECK(it.TextAt(0).size() < 2000);
  it.Write(DeleteJson());
  it.ExpectEverywhere("absent", 0);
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
    it.cluster.Enable({Feature::kFolds});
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

TEST_CASE("Documents: an edit that a stale node took is reported as lost") {
  Orders it;
  it.Follow();
  it.till.Do(JsonStep("set", "/address/zip", "1"));
  it.WriteApart(DeleteJson(), 1, 0);
  for (const uint32_t other : {1u, 2u}) it.cluster.Part(0, other);
  it.link.Run(absl::Seconds(10));
  REQUIRE(it.till.counts().taken == 1);
  for (const uint32_t other : {1u, 2u}) it.cluster.Meet(0, other);
  it.Run(absl::Seconds(3));
  it.Exchange();
  CHECK(it.till.counts().writes() == 0);
  CHECK(it.till.mirror->lost_edits().size() == 1);
}

// As if a node had reported the first entry of each of these pending writes.
void ReportAsLost(PendingLog& pending, LostEditLog& lost, size_t writes) {
  std::vector<LoggedWrite> sent;
  const auto take = [&](LoggedWrite&& logged) {
    sent.push_back(std::move(logged));
    return sent.size() < writes;
  };
  REQUIRE(pending.Scan(0, take).ok());
  for (const LoggedWrite& logged : sent) REQUIRE(lost.Add(logged, {0}).ok());
}

TEST_CASE("Documents: an edit is not lost if the edge removed its target") {
  const std::pair<crdt::Operation, size_t> cases[] = {
      {JsonStep("remove", "/address"), 0},
      {JsonStep("set", "/address", "{}"), 0},
      {PutJson("{}"), 0},
      {DeleteJson(), 0},
      {JsonStep("remove", "/n"), 1},
      {PutJson("{}", "another"), 1}};
  for (const auto& [later, lost] : cases) {
    Orders it;
    it.Follow();
    it.till.Do(JsonStep("set", "/address/zip", "1"));
    it.till.Do(later);
    Mirror& mirror = *it.till.mirror;
    ReportAsLost(mirror.pending(), mirror.lost_edits(), 1);
    CHECK(mirror.lost_edits().size() == lost);
  }
}

// Nodes can differ in what they report. The number of a step within a report
// therefore does not identify it.
TEST_CASE("Documents: repeated reports keep each lost edit once") {
  Orders it;
  it.Follow();
  REQUIRE(it.till
              .Write({JsonStep("set", "/a", "1"), JsonStep("set", "/b", "2")},
                     kNowMs)
              .ok());
  PendingLog& pending = it.till.mirror->pending();
  LostEditLog& lost = it.till.mirror->lost_edits();
  const LoggedWrite logged = pending.FindPending(pending.end() - 1)->value();
  REQUIRE(lost.Add(logged, {1}).ok());
  REQUIRE(lost.Add(logged, {0}).ok());
  CHECK(lost.List(10)->size() == 2);
  REQUIRE(lost.Add(logged, {0, 1}).ok());
  CHECK(lost.List(10)->size() == 2);
  CHECK(lost.size() == 2);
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

// One scan of the later writes for each lost edit looks cheap, but a deleted
// document loses all its edits.
TEST_CASE("Documents: many lost edits read the pending log once") {
  struct CountsScanned : ForwardingStorage {
    using ForwardingStorage::ForwardingStorage;
    absl::Status Scan(
        Family family, absl::string_view begin, absl::string_view end,
        absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit)
        override {
      return ForwardingStorage::Scan(family, begin, end,
                                     [&](auto key, auto value) {
                                       ++rows;
                                       return visit(key, value);
                                     });
    }
    size_t rows = 0;
  };
  constexpr size_t kEdits = 200;
  Orders it;
  it.Follow();
  for (size_t i = 0; i < kEdits; ++i)
    it.till.Do(JsonStep("set", "/n", absl::StrCat(i)));
  CountsScanned storage(*it.till.storage);
  PendingLog pending(storage, UINT64_MAX, nullptr);
  REQUIRE(pending.Open().ok());
  LostEditLog lost(storage, pending);
  storage.rows = 0;
  ReportAsLost(it.till.mirror->pending(), lost, kEdits);
  CHECK(lost.size() == kEdits);
  CHECK(storage.rows <= kEdits);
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

TEST_CASE("Documents: a refused write is corrected, or leaves no orphans") {
  Orders it;
  it.LimitValues(10);
  it.Follow();
  it.till.Do(PutJson(R"({"a":"far too long","b":"just as long"})"));
  it.Exchange();
  it.till.Do(JsonStep("set", "/a", "1"));
  it.Exchange();
  REQUIRE(it.till.counts().refused == 1);
  REQUIRE(it.EntriesAt(0).size() == 6);
  CHECK(it.TextAt(0) == kOrder);
  std::string text = kOrder;
  size_t entries = 5;
  SUBCASE("it is discarded") {
    std::set<crdt::ObjectId> changed;
    Discard discard(*it.till.mirror, *it.till.uploader, *it.till.downloader,
                    std::nullopt);
    while (!discard.done()) REQUIRE(discard.Step(changed, kNowMs).ok());
    CHECK(it.LostPointers() == "/a");
  }
  SUBCASE("its other value is corrected too") {
    it.till.Do(JsonStep("set", "/b", "2"));
    it.Exchange();
    text = R"({"a":1,"b":2})";
    entries = 3;
  }
  it.Exchange();
  CHECK(it.till.counts().writes() == 0);
  CHECK(it.TextOnEdge() == text);
  it.ExpectEverywhere(text, entries);
}

TEST_CASE("Documents: replacing what encloses a refused value corrects it") {
  for (const crdt::Operation& remedy :
       {PutJson("{}"), DeleteJson(), JsonStep("remove", "/address"),
        JsonStep("set", "/address", "1")}) {
    for (const bool subscribes : {true, false}) {
      INFO(remedy.value, " ", subscribes);
      Orders it;
      it.LimitValues(10);
      it.Write(DeleteJson());
      it.Deliver();
      if (subscribes) it.Follow();
      it.till.Do(PutJson(kOrder));
      it.till.Do(JsonStep("set", "/address/more", R"({"a":"far too long"})"));
      it.Exchange();
      REQUIRE(it.till.counts().refused == 1);
      it.till.Do(JsonStep("set", "/address/more/b", "1"));
      it.till.Do(remedy);
      it.link.Run(absl::Seconds(5));
      CHECK(it.till.counts().writes() == 0);
      CHECK(it.TextAt(0) == it.TextOnEdge());
      CHECK(it.LostPointers().empty());
    }
  }
}

// To a node, such an edit only waits for a write that is late.
TEST_CASE("Documents: an edit whose target a restore has lost is reported") {
  for (const int variant : {0, 1, 2, 3, 4, 5, 6, 7}) {
    CAPTURE(variant);
    const bool is_in_backup = (variant & 1) != 0;
    const bool was_sent = (variant & 2) != 0;
    const bool is_own = (variant & 4) != 0;
    Orders it;
    if (!is_in_backup) it.Write(DeleteJson());
    it.Deliver();
    const std::vector<sim::SimDisk> backup = {
        it.cluster.disk(0), it.cluster.disk(1), it.cluster.disk(2)};
    it.Follow();
    is_own ? void(it.till.Do(PutJson("{}"))) : it.Write(PutJson("{}"));
    it.Exchange();
    it.till.Do(JsonStep("set", "/a", "{}"));
    it.till.Do(JsonStep("set", "/a/b", "1"));
    if (was_sent) it.Exchange();
    it.Restore(backup);
    for (int i = 0; i < 3; ++i) it.Exchange();
    CHECK(it.till.counts().writes() == 0);
    CHECK(it.LostPointers() == (is_own ? "" : "/a /a/b"));
    CHECK(it.TextOnEdge() == it.TextAt(0));
    CHECK(it.TextAt(0) == (is_own         ? R"({"a":{"b":1}})"
                           : is_in_backup ? kOrder
                                          : "absent"));
  }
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
  CHECK(ChangeOfLeaf("k", {}, before, after).sum ==
        HashBytes(absl::HexStringToBytes(absl::StrCat("016b00", actor, "ad02",
                                                      "800103", "2201", actor,
                                                      "ac02", "01610131"))));
}

TEST_CASE("Documents: a client that predates them is listed only other keys") {
  Orders it;
  it.Write(AddTo("s", {"x"}));
  it.Deliver();
  for (const uint32_t replicas : {1u, 3u}) {
    ListRequest list;
    list.bucket = "b";
    list.limit = 1;
    list.json = false;
    const ClientReply reply =
        it.Await(it.cluster.BeginList(0, list, Cluster::R(replicas)));
    const auto& page = std::get<ListReply>(reply.body.value());
    CHECK(page.objects == std::vector<crdt::ObjectId>{{"b", "s", Type::kSet}});
    CHECK(page.hid_json);
  }
}

TEST_CASE("Documents: an upgraded edge fetches those that it has missed") {
  Orders it;
  it.link.knows_json = false;
  it.Follow();
  it.Write(JsonStep("set", "/n", "1"));
  it.Write(AddTo("s", {"x"}));
  it.Deliver();
  it.Sync();
  CHECK(it.till.Show(Type::kSet, "s") == "{x}");
  CHECK(it.TextOnEdge() == "absent");

  WriteBatch as_released;
  as_released.Delete(Family::kMeta, "ej");
  REQUIRE(it.till.storage->Commit(as_released, CommitMode::kSynced).ok());
  it.link.knows_json = true;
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

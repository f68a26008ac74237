// Secondary indexes while replicas differ, and through builds, damage and
// moves.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/cluster/index_table.h"
#include "tests/edge/shop.h"

namespace dovetail::replica {
namespace {

IndexDefinition ZipIndex() { return {"b", "/address/zip"}; }
DocumentQuery ZipIs(int zip) {
  return Where("/address/zip", "==", absl::StrCat(zip));
}
std::string InZip(int zip) {
  return absl::StrCat(R"({"address":{"zip":)", zip, "}}");
}

// The write reaches only `node` and `to`.
void WriteToTwo(Shop& it, const crdt::Operation& write, uint32_t node,
                uint32_t to) {
  it.Write(write, node);
  it.Arrive(it.ReplicateTo(to));
  it.cluster.network().clear();
}

ShardOptions SlowBuilds() {
  ShardOptions options;
  options.look_rows_per_turn = 1;
  options.look_again_after = absl::Milliseconds(80);
  return options;
}

TEST_CASE("Indexes: a patch is found on a replica that lacks its document") {
  for (const bool built_first : {true, false}) {
    for (const crdt::Operation& patch :
         {JsonStep("set", "/address/zip", "2"),
          JsonStep("set", "/address", R"({"zip":2})")}) {
      ShardOptions options;
      options.scrub_rows_per_round = 0;  // it would add missing entries
      Shop it(options);
      if (built_first) it.Build({ZipIndex()});
      WriteToTwo(it, PutJson(InZip(1)), 0, 1);
      WriteToTwo(it, patch, 1, 2);
      it.Build({ZipIndex()}, Shop::IsQuestion);
      it.cluster.Part(0, 1);
      CHECK(KeysOf(it.Find(ZipIs(2), 0, 2)) == "d");
      CHECK(KeysOf(it.Find(ZipIs(1), 0, 2)).empty());
    }
  }
}

TEST_CASE("Indexes: a quorum finds a value that no single replica shows") {
  Shop it;
  it.Build({ZipIndex()});
  it.Put("d", InZip(0));
  // Three concurrent values, of which the first loses.
  it.Write(JsonStep("set", "/address/zip", "1"), 0);
  const Shop::Sent first = it.ReplicateTo(2);
  it.cluster.network().clear();
  it.cluster.Advance(absl::Milliseconds(5));
  WriteToTwo(it, JsonStep("set", "/address/zip", "2"), 1, 0);
  it.Write(JsonStep("remove", "/address/zip"), 1);
  it.cluster.network().clear();
  it.Arrive(first);
  CHECK(KeysOf(it.Find(ZipIs(1), 0, 1)).empty());
  CHECK(KeysOf(it.Find(ZipIs(1), 1, 1)).empty());
  // Siblings in range give one result, at the visible one.
  CHECK(KeysOf(it.Find(Where("/address/zip", ">", "0"), 0, 1)) == "d");
  it.cluster.Part(0, 2);
  CHECK(KeysOf(it.Find(ZipIs(1), 0, 2)) == "d");
}

TEST_CASE("Indexes: an unfinished one never gives a short answer") {
  Shop it(SlowBuilds());
  std::vector<std::string> keys;
  for (int i = 10; i < 50; ++i)
    it.Put(keys.emplace_back(absl::StrCat(i)), InZip(1));
  it.cluster.SetIndexes({ZipIndex()});
  std::set<std::string> errors;
  for (int step = 0;; ++step) {
    REQUIRE(step < 500);
    const auto found = it.Find(ZipIs(1), 0, 2);
    if (found.ok()) {
      CHECK(KeysOf(found) == absl::StrJoin(keys, " "));
      break;
    }
    CHECK(absl::IsUnavailable(found.status()));
    CHECK(absl::StrContains(found.status().message(), "% built on"));
    errors.insert(KeysOf(found));
    for (uint32_t node = 0; step == 10 && node < 3; ++node) it.Restart(node);
    // Ahead of the build and behind it.
    if (step % 8 == 0) it.Put(step % 16 == 0 ? "10" : "49", InZip(1));
    it.Run(absl::Milliseconds(20));
  }
  CHECK(errors.size() > 10);  // it shows progress
}

TEST_CASE("Indexes: a build that waits for disk space names the node") {
  Shop it;
  it.Put("a", R"({"v":1})");
  it.cluster.disk(2).SetAdmitted(SpaceUse::kRepair);
  it.Run(absl::Seconds(2));
  it.Build({{"b", "/v"}});
  ListRequest progress{"b", "", std::nullopt, 1};
  progress.index = {"/v"};
  progress.index->progress = true;
  for (const uint32_t node : {0u, 2u}) {
    CHECK(absl::StrContains(it.List(node, 1, progress).status().message(),
                            "on 2, whose disk is full"));
  }
  it.cluster.disk(2).SetAdmitted(SpaceUse::kNewData);
  it.Run(absl::Seconds(5));
  CHECK(it.List(0, 1, progress).value().built_percent == 100);
}

TEST_CASE("Indexes: an edge that cannot build one still uses the others") {
  Shop it;
  it.till.Do(PutJson(R"({"v":1,"w":1})"));
  LocalIndexes& indexes = it.till.mirror->indexes();
  DocumentQuery query = Where("/v", "==", "1");
  REQUIRE(indexes.Change({IndexChange::kCreate, {"b", "/v"}}).ok());
  CHECK(KeysOf(it.Find(query, Shop::kEdge)) == "d");
  REQUIRE(indexes.Change({IndexChange::kCreate, {"b", "/w"}}).ok());
  it.till.medium().FailCommit(1, absl::ResourceExhaustedError("full"));
  query.where.insert(query.where.begin(), {"/w", "==", "1"});
  CHECK(KeysOf(it.Find(query, Shop::kEdge)) == "d");
}

TEST_CASE("Indexes: a query asks other owners while one is building") {
  Shop it(SlowBuilds());
  for (int i = 0; i < 40; ++i) it.Put(absl::StrCat(i), InZip(i));
  it.cluster.Crash(0);
  it.Build({ZipIndex()});
  REQUIRE(it.cluster.Start(0).ok());
  CHECK(KeysOf(it.Find(ZipIs(39), 0, 2)) == "39");
  CHECK(absl::IsUnavailable(it.Find(ZipIs(39), 0, 3).status()));
}

TEST_CASE(
    "Indexes: a dropped one leaves no entry, and a new one no old value") {
  Shop it(SlowBuilds());
  for (int i = 0; i < 20; ++i) it.Put(absl::StrCat(i), InZip(1));
  it.Build({ZipIndex()});
  it.cluster.SetIndexes({});
  for (int i = 1; i < 20; ++i) it.Put(absl::StrCat(i), InZip(2));
  it.Build({ZipIndex()});
  it.Put("1", InZip(3));
  CHECK(KeysOf(it.Find(ZipIs(1))) == "0");
  CHECK(it.EntriesAt(0).size() == 20);
  it.Build({});
  CHECK(it.EntriesAt(0).empty());
}

TEST_CASE("Indexes: hash-tree repair and the scrub keep the entries right") {
  Shop it;
  it.Build({ZipIndex()});
  for (int i = 0; i < 6; ++i) it.Put(absl::StrCat(i), InZip(i));
  SUBCASE("writes come by repair") {
    it.Write(PutJson(InZip(7), "1"));
    it.Write(Op(crdt::Type::kJson, crdt::Verb::kDelete, "2"));
    it.cluster.network().clear();
    it.cluster.StartRanges(1, 0);
    it.Run(absl::Seconds(5), Shop::Only<RangeQuery, RangeAnswer>(1));
  }
  SUBCASE("an entry is lost") {
    WriteBatch damage;
    damage.Delete(Family::kIndex, it.EntriesAt(1).front());
    it.Corrupt(1, damage);
    it.cluster.Scrub(1);
    it.Run(absl::Seconds(30));
  }
  SUBCASE("a row is lost, and its document changes") {
    WriteBatch damage;
    damage.Delete(
        Family::kRows,
        MakeObjectKey({"b", "3", crdt::Type::kJson}, {}, 1).HeaderKey());
    it.Corrupt(1, damage);
    it.Write(PutJson(InZip(7), "3"));
    it.cluster.network().clear();
    it.cluster.Scrub(1);
    it.Run(absl::Seconds(60));
  }
  CHECK(it.EntriesAt(1) == it.EntriesAt(0));
  CHECK(KeysOf(it.Find(ZipIs(0), 1)) == "0");
  CHECK(it.cluster.at(1).BucketsInUse(std::nullopt, 10).value() ==
        std::vector<std::string>{"b"});
}

TEST_CASE(
    "Indexes: an edge's follow its pending, downloaded and dropped keys") {
  Shop it;
  REQUIRE(it.till.mirror->indexes()
              .Change({IndexChange::kCreate, ZipIndex()})
              .ok());
  it.Put("theirs", InZip(1));
  it.Follow();
  it.till.Do(PutJson(InZip(1), "mine"));
  it.till.Restart();
  CHECK(KeysOf(it.Find(ZipIs(1), Shop::kEdge)) == "mine theirs");
  it.Put("theirs", InZip(2));
  it.Sync();
  CHECK(KeysOf(it.Find(ZipIs(2), Shop::kEdge)) == "theirs");
  CHECK(it.EntriesAt(Shop::kEdge).size() == 2);
  REQUIRE(it.till.mirror->Unsubscribe({"b", ""}).ok());
  it.till.WorkOff(it.cluster.now());
  CHECK(it.EntriesAt(Shop::kEdge).size() == 1);
}

TEST_CASE("Indexes: a creation outlasts a concurrent drop, and both converge") {
  IndexTable here;
  REQUIRE(here.Create(NodeId{0}, 1, ZipIndex()).ok());
  IndexTable there = here;
  REQUIRE(here.Drop(ZipIndex()).ok());
  CHECK(IsMissingIndex(here.Drop(ZipIndex())));
  IndexTable dropped = there;
  dropped.Merge(here);
  CHECK(dropped.All().empty());
  REQUIRE(there.Drop(ZipIndex()).ok());
  REQUIRE(there.Create(NodeId{1}, 2, ZipIndex()).ok());
  here.Merge(there);
  there.Merge(here);
  CHECK((here == there));
  CHECK(here.All().size() == 1);
  for (size_t i = 1; i < kIndexesMax; ++i)
    REQUIRE(here.Create(NodeId{0}, 3, {"b", absl::StrCat("/", i)}).ok());
  CHECK(absl::IsResourceExhausted(here.Create(NodeId{0}, 3, {"b", "/x"})));
}

}  // namespace
}  // namespace dovetail::replica

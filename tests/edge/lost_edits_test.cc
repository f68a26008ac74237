// An edge's edits of documents that are refused, or whose targets are gone.
#include <doctest/doctest.h>

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replica/edge/discard.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {
namespace {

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

// The TTL was meant for the old document, and would delete the new one.
TEST_CASE("Documents: an isolated node takes no offline edit with a TTL") {
  for (const bool is_replaced : {true, false}) {
    Orders it;
    it.Follow();
    crdt::Operation expire = Op(crdt::Type::kJson, crdt::Verb::kExpireIn, "d");
    expire.amount = 60'000;
    REQUIRE(it.till.Write({JsonStep("set", "/n", "1"), expire}, kNowMs).ok());
    if (is_replaced) it.WriteApart(PutJson("{}"), 1, 0);
    for (const uint32_t other : {1u, 2u}) it.cluster.Part(0, other);
    it.link.Run(absl::Seconds(10));
    for (const uint32_t other : {1u, 2u}) it.cluster.Meet(0, other);
    it.Run(absl::Seconds(3));
    it.Exchange();
    CHECK(it.till.counts().writes() == 0);
    CHECK(it.LostPointers() == (is_replaced ? "/n" : ""));
    it.Run(absl::Seconds(60));
    CHECK(it.TextAt(1) == (is_replaced ? "{}" : "absent"));
  }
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

// The user would otherwise repeat an edit that has taken effect.
TEST_CASE("Documents: an edit is no longer lost once its target is back") {
  for (const bool restarts : {false, true}) {
    Orders it;
    it.Write(DeleteJson());
    it.Deliver();
    const std::vector<sim::SimDisk> backup = {
        it.cluster.disk(0), it.cluster.disk(1), it.cluster.disk(2)};
    it.Follow();
    const Fleet::Prepared target = it.Once(PutJson(R"({"l":[],"n":0})"));
    it.Deliver();
    it.Exchange();
    it.till.Do(JsonStep("insert", "/l/-", "1"));
    it.till.Do(JsonStep("increment", "/n", "1"));
    it.till.Do(JsonStep("increment", "/n", "1"));
    it.Restore(backup);
    for (int i = 0; i < 3; ++i) it.Exchange();
    REQUIRE(it.till.mirror->lost_edits().size() >= 2);
    if (restarts) it.till.Restart();
    REQUIRE(it.cluster.WriteOnce(0, target).ok());
    it.Deliver();
    it.Exchange();
    CHECK(it.TextOnEdge() == R"({"l":[1],"n":2})");
    CHECK(it.LostPointers().empty());
    CHECK(it.till.mirror->lost_edits().TakeUnreported().value() == 0);
  }
}

}  // namespace
}  // namespace dovetail::replica

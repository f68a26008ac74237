// Under a schema, a coordinator needs the writes that a write builds on.
#include "replica/schema/schemas.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/json/edit.h"
#include "crdt/json/schema_violation.h"
#include "tests/edge/orders.h"
#include "tests/known_defect.h"

namespace dovetail::replica {
namespace {

struct CheckedOrders : Orders {
  CheckedOrders() { SetSchema(); }
  void SetSchema() {
    auto schemas = std::make_shared<BucketSchemas>();
    schemas->Add({"b", "",
                  R"({"required":["n"],"properties":{"address":)"
                  R"({"properties":{"zip":{"type":"integer"}}}}})"},
                 nullptr);
    auto buckets = std::make_shared<BucketDefaults>();
    (*buckets)["b"].schemas = std::move(schemas);
    for (uint32_t i = 0; i < cluster.size(); ++i)
      cluster.at(i).HandleBuckets(buckets);
  }

  // As an edge prepares it that has `seen`.
  Prepared Prepare(crdt::SessionWriter& writer, const crdt::Operation& change,
                   const crdt::Leaf& seen) {
    return writer.Prepare({change}, {kNowMs, 0}, {{change.object, seen}})
        .value();
  }
  absl::Status Upload(const Prepared& write, uint32_t node,
                      const Filter& passes = nullptr) {
    WriteRequest upload{write.operations, write.id};
    upload.offline.emplace();
    return Await(cluster.Submit(node, upload, Cluster::W(1)), passes)
        .body.status();
  }
};

std::string KeywordOf(const absl::Status& status) {
  return crdt::SchemaViolationOf(status).value().keyword;
}

TEST_CASE("Schemas: a coordinator fetches the parent of an edit, and checks") {
  for (const std::string zip : {"1010", "null"}) {
    CheckedOrders it;
    it.WriteApart(JsonStep("set", "/address", "{}"), 0, 1);
    crdt::SessionWriter writer = it.NewWriter();
    const Fleet::Prepared edit = it.Prepare(
        writer, JsonStep("set", "/address/zip", zip), it.EntriesAt(0));
    CHECK_FALSE(it.Upload(edit, 1, Fleet::Only<>(1)).ok());
    CHECK(it.TextAt(1) == kOrder);
    const absl::Status status = it.Upload(edit, 1);
    if (zip == "null") {
      CHECK(KeywordOf(status) == "type");
      it.ExpectEverywhere(R"({"address":{},"n":0})", 3);
    } else {
      CHECK(status == absl::OkStatus());
      it.ExpectEverywhere(R"({"address":{"zip":1010},"n":0})", 4);
    }
  }
}

TEST_CASE("Schemas: an edit cannot remove a member that is still on its way") {
  CheckedOrders it;
  crdt::SessionWriter writer = it.NewWriter();
  const Fleet::Prepared first =
      it.Prepare(writer, JsonStep("set", "/n", "1"), it.EntriesAt(0));
  crdt::JsonEdit removal;
  removal.superseded = {first.id.first};
  crdt::Operation edit = Op(crdt::Type::kJson, crdt::Verb::kEdit, "d");
  edit.value = removal.Encode();
  const Fleet::Prepared second = writer.Prepare({edit}, {kNowMs, 0}).value();

  CHECK(KeywordOf(it.Upload(second, 1)) == "");
  CHECK(it.Upload(first, 0) == absl::OkStatus());
  CHECK(KeywordOf(it.Upload(second, 1)) == "required");
  it.ExpectEverywhere(R"({"address":{"town":"Linz","zip":4020},"n":1})", 5);
}

// It stays refused, because no node can check it; see docs/decisions.md.
TEST_CASE(
    "Schemas: an edge's write returns although what it replaced is lost") {
  const std::pair<crdt::Operation, std::string> cases[] = {
      {PutJson(R"({"n":2})"), R"({"n":3})"},
      {JsonStep("set", "/n", "2"),
       R"({"address":{"town":"Linz","zip":4020},"n":3})"}};
  for (const auto& [change, result] : cases) {
    for (const bool was_safe : {false, true}) {
      CAPTURE(was_safe);
      CheckedOrders it;
      it.Follow();
      const std::vector<sim::SimDisk> backup = {
          it.cluster.disk(0), it.cluster.disk(1), it.cluster.disk(2)};
      it.Write(change.verb == crdt::Verb::kWrite ? PutJson(R"({"n":1})")
                                                 : JsonStep("set", "/n", "1"));
      it.Deliver();
      it.Exchange();
      it.link.HangUp();
      it.till.Do(change, kNowMs + 60'000);
      it.till.Do(JsonStep("set", "/n", "3"), kNowMs + 60'000);
      if (was_safe) it.Exchange();
      it.Restore(backup);
      it.SetSchema();
      for (int round = 0; round < 3; ++round) {
        it.Exchange();
        it.link.Run(absl::Seconds(60));
      }
      KNOWN_DEFECT(it.till.counts().writes() == 0 && it.TextAt(0) == result);
      CHECK(it.TextOnEdge() == result);
    }
  }
}

crdt::ObservedToken TokenOfMember(Orders& it, const std::string& name) {
  crdt::ObservedToken token{DeleteJson().object, {}, {}};
  const crdt::Leaf entries = it.EntriesAt(0);
  for (const crdt::Leaf::Entry& entry : entries.entries()) {
    if (crdt::JsonOf(entry).name() == name)
      token.leaves[crdt::Path()].dots = {entry.first};
  }
  return token;
}

TEST_CASE("Schemas: a token cannot name a required member instead of a root") {
  for (crdt::Operation forged : {DeleteJson(), PutJson(R"({"n":5})")}) {
    CheckedOrders it;
    forged.observed = TokenOfMember(it, "n");
    CHECK(KeywordOf(it.Try(forged)) == "required");
    it.ExpectEverywhere(kOrder, 5);
  }
}

TEST_CASE("Schemas: a resent TTL removes no required member") {
  for (const std::string name : {"address", "n"}) {
    CheckedOrders it;
    it.cluster.Complete();
    it.Run(absl::Seconds(5));   // until the nodes have compared their clocks
    it.Write(PutJson(kOrder));  // its write time cancels the TTL
    it.Deliver();
    constexpr uint64_t kPassedMs = kNowMs - 60'000;
    crdt::Operation expire = Op(crdt::Type::kJson, crdt::Verb::kExpireAt, "d");
    expire.amount = kPassedMs;
    const Fleet::Prepared once =
        it.NewWriter()
            .Prepare({PutJson(R"({"n":1})"), expire}, {kPassedMs - 1000, 0})
            .value();
    WriteRequest upload{once.operations, once.id};
    upload.offline = OfflineInfo{
        .lifetimes = {{.after_ms = kPassedMs, .final_ms = kPassedMs}},
        .resent = ExpiringValues{{{expire.object, TokenOfMember(it, name)}}}};
    CHECK(it.Await(it.cluster.Submit(0, upload, Cluster::W(3))).body.status() ==
          absl::OkStatus());
    CHECK(it.TextAt(0) == (name == "n" ? kOrder : R"({"n":0})"));
  }
}

}  // namespace
}  // namespace dovetail::replica

// Edits of documents (crdt/json/) that no library would make.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "crdt/json/edit.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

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
  // As an edge's, whose parents may be late. Nothing is delivered.
  absl::Status Upload(Orders& it) const {
    crdt::Operation operation = Op(Type::kJson, Verb::kEdit, "d");
    operation.value = edit_.Encode();
    DOVETAIL_ASSIGN_OR_RETURN(const Fleet::Prepared once,
                              it.NewWriter().Prepare({operation}, {kNowMs, 0}));
    WriteRequest upload{once.operations, once.id};
    upload.offline.emplace();
    return it
        .Await(it.cluster.Submit(0, upload, Cluster::W(1)), Fleet::Only<>(0))
        .body.status();
  }

 private:
  crdt::JsonArena arena_{0};
  crdt::JsonEdit edit_;
};

TEST_CASE("Documents: an entry goes when its forged parent writes elsewhere") {
  Orders it;
  crdt::SessionWriter victim = it.NewWriter();
  const Fleet::Prepared elsewhere =
      victim.Prepare({AddTo("s", {"x"})}, {kNowMs, 0}).value();
  Forgery forgery;
  forgery.Add(crdt::JsonKind::kScalar, {elsewhere.id.first}, "x");
  REQUIRE(forgery.Upload(it).ok());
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
  const absl::Status status = forgery.Upload(it);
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
  REQUIRE(forgery.Upload(it).ok());
  CHECK(it.TextAt(0).size() < 2000);
  it.Write(DeleteJson());
  it.ExpectEverywhere("absent", 0);
}

TEST_CASE("Documents: a forged member needs a name that JSON can hold") {
  using enum crdt::JsonKind;
  for (const crdt::JsonKind kind : {kObject, kArray, kScalar}) {
    for (const std::string name : {"ü", "\x80"}) {
      Orders it;
      Forgery forgery;
      forgery.Add(kind, {it.EntriesAt(0).Dots().front()}, name);
      CHECK(forgery.Upload(it).ok() == (name == "ü"));
    }
  }
}

}  // namespace
}  // namespace dovetail::replica

// Requests that cost much: other nodes are told whose they are, and none takes
// a turn that grows with its object.
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "doctest/doctest.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

constexpr ClientTag kAnn{7};
constexpr ClientTag kBob{8};
constexpr uint32_t kOwnsNothing = 3;

RequestOptions AskedBy(ClientTag client, uint32_t r = 1) {
  RequestOptions options = Cluster::R(r);
  options.client = client;
  return options;
}

crdt::ReadSpec WholeRwset() {
  crdt::ReadSpec spec;
  spec.object = {"b", "k", Type::kRemoveSet};
  return spec;
}

crdt::Operation OnRwset(Verb verb, std::vector<std::string> elements = {}) {
  crdt::Operation operation = Op(Type::kRemoveSet, verb, "k");
  operation.elements = std::move(elements);
  if (verb == Verb::kExpireIn) operation.amount = 60'000;
  return operation;
}

// Four pages of removed elements and a part of a fifth; then "z".
void FillWithRemoved(Cluster& cluster) {
  for (int i = 0; i < 900; ++i) {
    const std::string element = absl::StrCat(i, std::string(10'000, '.'));
    REQUIRE(cluster.Write(0, OnRwset(Verb::kRemove, {element})).ok());
  }
  REQUIRE(cluster.Write(0, OnRwset(Verb::kAdd, {"z"})).ok());
}

TEST_CASE("Dear requests: an owner is told whose they are") {
  Cluster cluster(OwnedByThree(), {});
  cluster.BeginRead(kOwnsNothing, WholeRwset(), AskedBy(kAnn));
  const Message& sent = cluster.network().back().message;
  REQUIRE(std::holds_alternative<Forward>(sent.body));
  CHECK(sent.client == kAnn);
}

TEST_CASE("Dear requests: questions name their client for large pages only") {
  Cluster cluster(2);
  const auto named = [&] {
    cluster.BeginRead(0, WholeRwset(), AskedBy(kAnn, 2));
    const Message& sent = cluster.network().back().message;
    REQUIRE(std::holds_alternative<ReadQuery>(sent.body));
    return sent.client;
  };
  CHECK(named() == ClientTag::kNone);
  FillWithRemoved(cluster);
  CHECK(named() == kAnn);
}

TEST_CASE("Dear requests: an owner begins none whose time ran out in line") {
  Cluster cluster(OwnedByThree(), {});
  const RequestId id = cluster.Begin(kOwnsNothing, {Count("c", 1)});
  // The network keeps a copy, which comes in time and must not count either.
  cluster.at(0).HandleMessage(NodeId{kOwnsNothing},
                              cluster.network().back().message, cluster.now(),
                              absl::Seconds(3));
  cluster.DeliverAll();
  const absl::Status status = cluster.Take(id).value().body.status();
  CHECK(absl::StrContains(status.message(), "nothing was done"));
  CHECK(cluster.Show(0, Type::kCounter, "c") == "0");
}

TEST_CASE("Dear requests: each client passes one page of removals in a turn") {
  Cluster cluster(1);
  FillWithRemoved(cluster);
  std::vector<RequestId> of_ann(5);
  for (RequestId& id : of_ann) {
    id = cluster.BeginRead(0, WholeRwset(), AskedBy(kAnn));
  }
  const RequestId of_bob = cluster.BeginRead(0, WholeRwset(), AskedBy(kBob));
  for (int turn = 0; turn < 4; ++turn) {
    REQUIRE_FALSE(cluster.Take(of_bob).has_value());
    cluster.Advance(absl::Nanoseconds(1));
  }
  const auto shown = [&](RequestId id) {
    return crdt::ToString(
        std::get<ReadReply>(cluster.Take(id).value().body.value()).result.view);
  };
  CHECK(shown(of_bob) == "{z}");
  for (const RequestId id : of_ann) REQUIRE_FALSE(cluster.Take(id).has_value());
  cluster.Advance(absl::Milliseconds(1));
  for (const RequestId id : of_ann) CHECK(shown(id) == "{z}");
}

TEST_CASE("Dear requests: a read between two pages can fail") {
  Cluster cluster(1);
  FillWithRemoved(cluster);
  RequestOptions options = AskedBy(kAnn);
  options.timeout = absl::Nanoseconds(2);
  const RequestId id = cluster.BeginRead(0, WholeRwset(), options);
  std::string why;
  SUBCASE("by its deadline") {
    cluster.Advance(absl::Milliseconds(1));
    why = "increase the timeout";
  }
  SUBCASE("with a turn") {
    why = "no room";
    cluster.disk(0).FailCommit(1, absl::ResourceExhaustedError(why));
    REQUIRE_FALSE(cluster.Write(0, Count("c", 1)).ok());
  }
  const absl::Status status = cluster.Take(id).value().body.status();
  CHECK_MESSAGE(absl::StrContains(status.message(), why), status);
}

// Each would count the removed elements against the limit of a batch.
TEST_CASE("Dear requests: a time to live passes over no removed elements") {
  Cluster cluster(1);
  for (int i = 0; i < 5'000; ++i) {
    REQUIRE(cluster.Write(0, OnRwset(Verb::kRemove, {absl::StrCat(i)})).ok());
  }
  const auto finds_any = [&](crdt::Operation first) {
    WriteRequest write{{1'000, OnRwset(Verb::kExpireIn)}, {}, {}, AuthorId{1}};
    write.operations.front() = std::move(first);
    const ClientReply reply =
        cluster.Take(cluster.Submit(0, write, Cluster::W(1))).value();
    REQUIRE_MESSAGE(reply.body.ok(), reply.body.status());
    return !std::get<WriteReply>(*reply.body).not_observed.back();
  };
  CHECK_FALSE(finds_any(OnRwset(Verb::kPersist)));
  CHECK(finds_any(OnRwset(Verb::kAdd, {"y", "z"})));
  CHECK(finds_any(OnRwset(Verb::kRemove, {"x", "y"})));
  CHECK_FALSE(finds_any(OnRwset(Verb::kRemove, {"z"})));
}

}  // namespace
}  // namespace dovetail::replica

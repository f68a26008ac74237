// Sessions in partitions that very many have written to
// (replica/causality/seal.h).
#include "replica/causality/seal.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/dot.h"
#include "crdt/session.h"
#include "replica/causality/session_token.h"
#include "replica/ownership/placement.h"
#include "replica/protocol/message.h"
#include "replica/request.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

struct Sealing {
  explicit Sealing(Placement placement = OwnedByThree())
      : cluster(std::move(placement), {}) {}

  // Each is somebody new, and adds 1 to "c" or writes a key of its own.
  void Write(uint32_t node, int writers, bool counts = false) {
    for (int i = 0; i < writers; ++i) {
      const crdt::ActorId actor = crdt::MakeActorId(
          crdt::ActorKind::kSession, ++written * 0x9E3779B97F4A7C15U);
      crdt::SessionWriter writer(actor);
      const crdt::Operation operation =
          counts ? Count("c", 1) : AddTo(absl::StrCat("k", written), {"x"});
      REQUIRE(cluster.WriteOnce(node, writer.Prepare({operation}, {}).value())
                  .ok());
      if (delivers) cluster.DeliverAll();
    }
  }
  // Runs it in the session, and keeps the token as a client does.
  template <class Reply, class Request>
  absl::StatusOr<Reply> Run(uint32_t node, Request request) {
    request.session = token;
    RequestOptions options = Cluster::R(1);
    options.write = Level::Count(1);
    const RequestId id = cluster.Submit(node, std::move(request), options);
    std::optional<ClientReply> reply;
    while (!(reply = cluster.Take(id))) {
      cluster.DeliverAll(lost);
      cluster.Advance(absl::Milliseconds(10));
    }
    if (!reply->body.ok()) return reply->body.status();
    const Reply& body = std::get<Reply>(*reply->body);
    const crdt::EventSet sent = token.events;
    AddToken(token.events, sent, body.session.value().events);
    token.MergeFrom(*body.session);
    return body;
  }
  // What "c" is, or the code of the error.
  std::string Read(uint32_t node) {
    ReadRequest read;
    read.spec.object = {"b", "c", crdt::Type::kCounter};
    const auto reply = Run<ReadReply>(node, read);
    return reply.ok() ? absl::StrCat(reply->result.view.number)
                      : absl::StatusCodeToString(reply.status().code());
  }
  absl::Status Change(uint32_t node, const crdt::Operation& operation) {
    return Run<WriteReply>(node, WriteRequest{{operation}}).status();
  }
  bool sealed() const { return !SealsIn(token.events).empty(); }
  size_t bytes() const { return token.Encode().size(); }

  Cluster cluster;
  SessionToken token;
  uint64_t written = 0;
  bool delivers = true;
  std::function<bool(const Cluster::InFlight&)> lost;
};

TEST_CASE("Seals: 25,000 writers leave a token small, at every owner") {
  Sealing it;
  it.Write(kA, 25'000);
  it.Write(kA, 3, /*counts=*/true);
  // Before any round, and after one.
  for (int round = 0; round < 2; ++round) {
    for (const uint32_t node : {kA, kB, kC}) {
      CHECK(it.Read(node) == "3");
      CHECK(it.bytes() < 64);
      // It tells that nothing is there, so its token says as much as a read's.
      CHECK(it.Change(node, RemoveFrom("none", {"x"})).ok());
      CHECK(it.bytes() < 64);
    }
    Live(it.cluster, 3);
  }
  ListRequest list;
  list.bucket = "b";
  list.session = {it.token};
  const RequestId id = it.cluster.BeginList(kA, list);
  Live(it.cluster, 1);
  CHECK(it.cluster.Take(id).value().body.ok());
}

TEST_CASE("Seals: a long session does not gather the writers that it saw") {
  Sealing it;
  for (int i = 1; i <= 40; ++i) {
    it.Write(kA, 49);
    it.Write(kA, 1, /*counts=*/true);
    Live(it.cluster, 1);
    CHECK(it.Read(static_cast<uint32_t>(i) % 3) == absl::StrCat(i));
    CHECK(it.token.events.interval_count() < 300);
  }
}

TEST_CASE("Seals: who lacks one of their events answers no such session") {
  Sealing it;
  it.Write(kA, 200);
  it.delivers = false;
  it.Write(kA, 1, /*counts=*/true);
  // C hears of everything but deltas, and nobody answers its reads.
  it.lost = [](const Cluster::InFlight& item) {
    return item.to == NodeId{kC} &&
           !std::holds_alternative<Summary>(item.message.body);
  };
  for (int i = 0; i < 40; ++i) {
    it.cluster.Advance(absl::Milliseconds(100));
    it.cluster.DeliverAll(it.lost);
  }
  REQUIRE(it.Read(kA) == "1");
  REQUIRE(it.token.events == SealsIn(it.token.events));
  CHECK(it.Read(kC) == "DEADLINE_EXCEEDED");
  CHECK(absl::IsUnavailable(it.Change(kC, Count("c", 1))));

  // The answer of another owner will do.
  it.lost = [](const Cluster::InFlight& item) {
    return item.to == NodeId{kC} &&
           !std::holds_alternative<ReadAnswer>(item.message.body);
  };
  CHECK(it.Read(kC) == "1");
  it.lost = nullptr;
  CHECK(it.Change(kC, Count("c", 1)).ok());
  CHECK(it.Read(kB) == "2");
}

TEST_CASE("Seals: what came after one is in the token by itself") {
  Sealing it;
  it.Write(kA, 200, /*counts=*/true);
  Live(it.cluster, 4);
  it.delivers = false;
  it.Write(kA, 1, /*counts=*/true);
  it.cluster.Advance(absl::Seconds(2));
  it.cluster.network().clear();
  REQUIRE(it.Read(kA) == "201");
  REQUIRE(it.sealed());
  CHECK(it.Read(kC) == "201");
}

TEST_CASE("Seals: a full disk costs one turn, and no more reads") {
  Sealing it;
  it.Write(kA, 3000);
  for (int i = 0; i < 10; ++i) {
    it.cluster.disk(kA).FailCommit(1, absl::ResourceExhaustedError("full"),
                                   sim::FailedBatch::kGone);
    it.cluster.Advance(absl::Milliseconds(90));
    CHECK(it.Read(kA) == (i == 0 ? "UNAVAILABLE" : "0"));
  }
}

TEST_CASE("Seals: a session outlives their maker, and a restart of all") {
  Sealing it;
  it.Write(kA, 200, /*counts=*/true);
  Live(it.cluster, 4);
  REQUIRE(it.Read(kA) == "200");
  REQUIRE(it.sealed());
  for (const uint32_t node : {kA, kB, kC}) it.cluster.Crash(node);
  REQUIRE(it.cluster.Start(kC).ok());
  CHECK(it.Read(kC) == "200");
}

TEST_CASE("Seals: one that only its maker has is not used") {
  Sealing it;
  it.Write(kA, 200, /*counts=*/true);
  it.cluster.Advance(absl::Seconds(3));
  it.cluster.network().clear();
  REQUIRE(it.Read(kA) == "200");
  CHECK_FALSE(it.sealed());
}

TEST_CASE("Seals: they move with a partition to an owner that is new") {
  const std::vector<Placement::Member> members = {{NodeId{kA}, "a", "", ""},
                                                  {NodeId{kB}, "b", "", ""}};
  Placement::Row row;
  row.owners = 1;
  row.nodes = {NodeId{kA}, NodeId{kB}};
  Sealing it(Placement(1, members, {row}));
  it.Write(kA, 200, /*counts=*/true);
  Live(it.cluster, 4);
  REQUIRE(it.Read(kA) == "200");
  REQUIRE(it.sealed());

  row.nodes = {NodeId{kB}, NodeId{kA}};
  Placement::Row moving = row;
  moving.before = {NodeId{kA}};
  moving.owners_before = 1;
  it.cluster.Place(Placement(2, members, {moving}, 1));
  Live(it.cluster, 10);
  it.cluster.Place(Placement(2, members, {row}));
  it.cluster.Crash(kA);
  CHECK(it.Read(kB) == "200");
}

TEST_CASE("Seals: a made-up one makes only its own session wait") {
  Sealing it;
  it.Write(kA, 200, /*counts=*/true);
  Live(it.cluster, 4);
  REQUIRE(it.Read(kA) == "200");
  const SessionToken honest = it.token;
  it.token.events.Insert(SealOf(it.cluster.actor(kB), 1000));
  CHECK(it.Read(kA) == "DEADLINE_EXCEEDED");
  it.token = honest;
  CHECK(it.Read(kB) == "200");
}

}  // namespace
}  // namespace dovetail::replica

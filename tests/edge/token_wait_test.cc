// Forged tokens have filled X, and a node lags: honest tokens still work there.
#include "replica/requests/token_wait.h"

#include <string>

#include "absl/strings/match.h"
#include "doctest/doctest.h"
#include "replica/retry_after.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

// Node 1 has no room left for an event that has not arrived.
struct FilledByForger : Orders {
  explicit FilledByForger(const ShardOptions& options) : Orders(options) {
    absl::Status status;
    while (status.ok()) status = Await(Forge()).body.status();
    REQUIRE(absl::StrContains(status.message(), "superseded_dots_max"));
    Run(absl::Seconds(5));
  }

  static ShardOptions FewDots() {
    ShardOptions options;
    options.superseded_dots_max = 3;
    return options;
  }
  RequestId Forge() {
    const crdt::ActorId nobody = crdt::MakeActorId(crdt::ActorKind::kNode, 47);
    crdt::Operation removal = Op(Type::kRegister, Verb::kDelete, "x");
    removal.observed.emplace().object = removal.object;
    removal.observed->leaves[crdt::Path()].dots = {{nobody, ++forged}};
    return cluster.Begin(1, {removal});
  }
  // Only node 0 has `first`. Returns `second` with the token of a read there.
  crdt::Operation After(const crdt::Operation& first, crdt::Operation second) {
    Write(first);
    cluster.network().clear();
    crdt::ReadSpec spec = Whole(second.object.type, second.object.key);
    spec.want_token = true;
    second.observed = cluster.Read(0, spec).value().token;
    return second;
  }

  uint64_t forged = 0;
};

TEST_CASE("Token wait: a node that lags accepts each kind of honest token") {
  ShardOptions options;
  SUBCASE("dots of a partition") { options = FilledByForger::FewDots(); }
  SUBCASE("bytes of a partition") { options.superseded_bytes_max = 100; }
  SUBCASE("bytes of a shard") { options.superseded_shard_bytes_max = 1000; }
  const struct {
    crdt::Operation first, second;
    std::string expected;
  } rows[] = {
      {WriteTo("r", "a"), Op(Type::kRegister, Verb::kDelete, "r"), "absent"},
      {WriteTo("r", "a"), WriteTo("r", "b"), "\"b\""},
      {AddTo("s", {"a", "b"}), RemoveFrom("s", {"a"}), "{b}"},
      {Count("c", 5), Op(Type::kCounter, Verb::kReset, "c"), "0"},
      {PutJson(R"({"n":1})"), DeleteJson(), "absent"},
      {PutJson(R"({"n":1})"), JsonStep("set", "/n", "2"), R"({"n":2})"},
  };
  enum class Way { kPlain, kOnce, kOffline };
  for (const auto& row : rows) {
    for (const Way way : {Way::kPlain, Way::kOnce, Way::kOffline}) {
      CAPTURE(&row - rows);
      CAPTURE(way);
      FilledByForger it(options);
      WriteRequest write{{it.After(row.first, row.second)}};
      if (way != Way::kPlain) {
        const Fleet::Prepared once =
            it.NewWriter().Prepare(write.operations, {kNowMs, 0}).value();
        write = {once.operations, once.id};
      }
      if (way == Way::kOffline) write.offline.emplace();
      const absl::Status status =
          it.Await(it.cluster.Submit(1, write, Cluster::W(1))).body.status();
      CHECK_MESSAGE(status.ok(), status.ToString());
      const crdt::ObjectId& object = row.second.object;
      CHECK((object.type == Type::kJson
                 ? it.TextAt(1)
                 : it.cluster.Show(1, object.type, object.key)) ==
            row.expected);
    }
  }
}

TEST_CASE("Token wait: a stalled owner does not delay the write") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  const absl::Duration began = it.cluster.now().steady;
  CHECK(it.Await(it.cluster.Begin(1, {write}), Fleet::Only<>(2)).body.ok());
  CHECK(it.cluster.now().steady - began < absl::Milliseconds(10));
}

TEST_CASE("Token wait: a lost pull is repeated") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  const RequestId id = it.cluster.Begin(1, {write});
  it.cluster.network().clear();
  CHECK(it.Await(id).body.ok());
}

TEST_CASE("Token wait: a forger who keeps going does not use up the pulls") {
  FilledByForger it(FilledByForger::FewDots());
  for (int round = 0; round < 20; ++round) {
    CAPTURE(round);
    it.Forge();
    it.Run(absl::Milliseconds(900 + 20 * round));
    it.Forge();
    it.Run(absl::Milliseconds(20));
    const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
    CHECK(it.Await(it.cluster.Begin(1, {write})).body.ok());
    for (int i = 0; i < 3; ++i) it.Await(it.Forge());
  }
}

TEST_CASE("Token wait: a forger does not delay the other kinds of wait") {
  FilledByForger it(FilledByForger::FewDots());
  bool in_session = false;
  SUBCASE("a removal without a token") {}
  SUBCASE("a write in a session") { in_session = true; }
  const crdt::ActorId nobody = crdt::MakeActorId(crdt::ActorKind::kNode, 47);
  SessionToken forged;
  forged.partitions = 1;
  forged.events.Insert(crdt::Dot{nobody, 1});
  for (int round = 0; round < 10; ++round) {
    CAPTURE(round);
    RequestOptions patient = Cluster::W(1);
    patient.timeout = absl::Seconds(5);
    it.cluster.Submit(1, WriteRequest{{WriteTo("x", "x")}, {}, forged},
                      patient);
    it.Run(absl::Milliseconds(3000 + 70 * round));
    const ClientReply seen = it.Await(it.cluster.Submit(
        0, WriteRequest{{AddTo("s", {"a"})}, {}, SessionToken{}},
        Cluster::W(1)));
    it.cluster.network().clear();
    WriteRequest removal{{RemoveFrom("s", {"a"})}};
    RequestOptions options = Cluster::W(1);
    if (in_session) {
      removal.session = std::get<WriteReply>(seen.body.value()).session;
    } else {
      options.read = Cluster::R(3).read;
    }
    const absl::Duration began = it.cluster.now().steady;
    CHECK(it.Await(it.cluster.Submit(1, removal, options)).body.ok());
    CHECK(it.cluster.now().steady - began < absl::Milliseconds(200));
    CHECK(it.cluster.Show(1, Type::kSet, "s") == "{}");
  }
}

TEST_CASE("Token wait: a pipelined write does not overtake it") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  const RequestId first = it.cluster.Begin(1, {write});
  const RequestId second = it.cluster.Begin(1, {WriteTo("r", "c")});
  CHECK(it.Await(first).body.ok());
  CHECK(it.Await(second).body.ok());
  CHECK(it.cluster.Show(1, Type::kRegister, "r") == "\"c\"");
}

TEST_CASE("Token wait: a write with a shorter timeout does not overtake it") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  RequestOptions hurried = Cluster::W(1);
  hurried.timeout = absl::Milliseconds(20);
  const RequestId first = it.cluster.Begin(1, {write});
  const RequestId second = it.cluster.Begin(1, {WriteTo("r", "c")}, hurried);
  it.Run(absl::Milliseconds(40), Fleet::Only<>(1));
  const absl::Status refused = it.Await(second).body.status();
  CHECK(absl::IsUnavailable(refused));
  CHECK(absl::StrContains(refused.message(), "behind an earlier request"));
  CHECK(it.Await(first).body.ok());
  CHECK(it.cluster.Show(1, Type::kRegister, "r") == "\"b\"");
}

TEST_CASE("Token wait: an edit that times out in the queue is told so") {
  FilledByForger it(FilledByForger::FewDots());
  const auto edit = it.After(PutJson(R"({"n":1})"), JsonStep("set", "/n", "2"));
  RequestOptions hurried = Cluster::R(2);
  hurried.timeout = absl::Milliseconds(20);
  it.cluster.Begin(1, {edit});
  const RequestId second =
      it.cluster.Begin(1, {JsonStep("set", "/n", "3")}, hurried);
  const ClientReply reply = it.Await(second, Fleet::Only<>(1));
  CHECK(absl::StrContains(reply.body.status().message(), "behind an earlier"));
}

TEST_CASE("Token wait: a read with a shorter timeout is answered in time") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  RequestOptions hurried = Cluster::R(1);
  hurried.timeout = absl::Milliseconds(20);
  const RequestId first = it.cluster.Begin(1, {write});
  const RequestId read =
      it.cluster.BeginRead(1, Fleet::Whole(Type::kRegister, "r"), hurried);
  it.Run(hurried.timeout, Fleet::Only<>(1));
  const auto reply = it.cluster.Take(read);
  REQUIRE(reply.has_value());
  CHECK(reply->body.ok());
  CHECK(it.Await(first).body.ok());
}

TEST_CASE("Token wait: a forged token is refused soon, and delays no other") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  const absl::Duration began = it.cluster.now().steady;
  const RequestId forged = it.Forge();
  CHECK(it.Await(it.cluster.Begin(1, {write})).body.ok());
  REQUIRE_FALSE(it.cluster.Take(forged).has_value());
  const absl::Status refused = it.Await(forged).body.status();
  CHECK(absl::IsUnavailable(refused));
  CHECK(RetryAfterOf(refused).has_value());
  CHECK(it.cluster.now().steady - began <=
        kTokenWaitMax + absl::Milliseconds(1));
}

TEST_CASE("Token wait: it ends in time for a request with a short timeout") {
  FilledByForger it(FilledByForger::FewDots());
  const auto write = it.After(WriteTo("r", "a"), WriteTo("r", "b"));
  RequestOptions options = Cluster::W(1);
  options.timeout = absl::Milliseconds(100);
  const absl::Duration began = it.cluster.now().steady;
  const ClientReply reply =
      it.Await(it.cluster.Begin(1, {write}, options), Fleet::Only<>(1));
  CHECK(absl::StrContains(reply.body.status().message(), "superseded_dots"));
  CHECK(it.cluster.now().steady - began < options.timeout);
}

TEST_CASE("Token wait: there is none while X has plenty of room") {
  Orders it;
  crdt::Operation removal = Op(Type::kRegister, Verb::kDelete, "x");
  removal.observed.emplace().object = removal.object;
  const crdt::ActorId edge = it.till.options.draw_writer().actor;
  for (uint64_t counter = 1; counter <= 10; ++counter) {
    removal.observed->leaves[crdt::Path()].dots = {{edge, counter}};
    const auto reply = it.cluster.Take(it.cluster.Begin(1, {removal}));
    REQUIRE(reply.has_value());
    CHECK(reply->body.ok());
  }
}

}  // namespace
}  // namespace dovetail::replica

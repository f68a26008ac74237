// What a token may do that its reader made up: no more than its author could by
// deleting. Most of it is told in tests/scenarios/token-lie-*.scn.
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/path.h"
#include "doctest/doctest.h"
#include "replica/partition/token_shares.h"
#include "replica/requests/token_wait.h"
#include "replica/retry_after.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Dot;
using crdt::Path;
using crdt::Type;
using crdt::Verb;

const crdt::ActorId kSession = crdt::MakeActorId(crdt::ActorKind::kSession, 77);
const crdt::ActorId kNobody = crdt::MakeActorId(crdt::ActorKind::kNode, 4711);

crdt::Operation WithDots(crdt::Operation operation, std::vector<Dot> dots,
                         uint64_t added = 0) {
  crdt::ObservedToken token{operation.object, Path(), {}};
  crdt::ObservedLeaf& leaf = token.leaves[Path()];
  if (added > 0) leaf.tallies.assign(dots.size(), crdt::Tally{added, 0, 0, 0});
  leaf.dots = std::move(dots);
  operation.observed = std::move(token);
  return operation;
}

crdt::Operation DeleteOf(std::string reg, std::vector<Dot> dots) {
  return WithDots(Op(Type::kRegister, Verb::kDelete, std::move(reg)),
                  std::move(dots));
}

Dot FirstEvent(const Shard& shard) {
  Dot first;
  shard.ContextOf(PartitionId{0})
      .applied.ForEachRun([&](const crdt::DotRun& run) {
        first = {run.actor, run.first};
        return false;
      });
  return first;
}

void DropAll(Cluster& cluster) { cluster.network().clear(); }

TEST_CASE("Forged token: a session that plants its own dot ends equal") {
  Cluster cluster(3);
  // (s,1) adds e; then the session says that it is a counter's entry, with 9.
  const crdt::Timestamp stamp{1'700'000'000'000, 0};
  const crdt::SessionWriter::Prepared add{
      {{kSession, 1}, stamp}, {AddTo("k", {"e"})}, {}};
  const crdt::SessionWriter::Prepared lie{
      {{kSession, 2}, stamp},
      {WithDots(Count("c", 1), {{kSession, 1}}, 9)},
      {}};
  REQUIRE(cluster.WriteOnce(0, add).ok());
  REQUIRE(cluster.WriteOnce(0, lie).ok());
  DropAll(cluster);
  REQUIRE(cluster.WriteOnce(1, lie).ok());
  CHECK(cluster.Show(1, Type::kCounter, "c") == "10");
  REQUIRE(cluster.WriteOnce(1, add).ok());
  DropAll(cluster);
  for (const uint32_t node : {0, 1}) {
    CHECK(cluster.Show(node, Type::kSet, "k") == "{e}");
    CHECK(cluster.Show(node, Type::kCounter, "c") == "0");
  }
  REQUIRE(cluster.Settle().has_value());
  CHECK(cluster.Differences() == "");
}

TEST_CASE(
    "Forged token: what is waited for has an end, and honest ones go on") {
  ShardOptions options;
  options.superseded_dots_max = 3;
  Cluster cluster(2, 1, options);
  REQUIRE(cluster.Write(0, WriteTo("v", "bob")).ok());
  DropAll(cluster);
  const Dot bob = FirstEvent(cluster.at(0));
  cluster.Part(0, 1);  // or node 1 would catch up
  REQUIRE(cluster.Write(1, DeleteOf("own", {{kNobody, 1}, {kNobody, 2}})).ok());
  const auto third = DeleteOf("own", {{kNobody, 3}});
  REQUIRE(cluster.Write(1, third).ok());
  // There is no room for what has not come, whoever asks; nothing is done.
  const uint64_t events =
      cluster.at(1).ContextOf(PartitionId{0}).applied.dot_count();
  const absl::Status refused = cluster.Write(1, DeleteOf("v", {bob})).status();
  CHECK_MESSAGE(absl::IsUnavailable(refused), refused.ToString());
  CHECK(refused.message().find("superseded_dots_max") !=
        absl::string_view::npos);
  CHECK(RetryAfterOf(refused).has_value());  // or no library would try again
  CHECK(cluster.at(1).ContextOf(PartitionId{0}).applied.dot_count() == events);
  // What is waited for already, and what is here, takes none.
  CHECK(cluster.Write(1, third).ok());
  DropAll(cluster);
  cluster.Meet(0, 1);
  REQUIRE(cluster.Settle().has_value());
  CHECK(cluster.Show(1, Type::kRegister, "v") == "\"bob\"");
  CHECK(cluster.Write(1, DeleteOf("v", {bob})).ok());
  CHECK(cluster.Show(1, Type::kRegister, "v") == "absent");
}

TEST_CASE("Forged token: it does not block an honest one at a node that lags") {
  ShardOptions options;
  options.superseded_dots_max = 1;
  Cluster cluster(2, 1, options);
  REQUIRE(cluster.Write(0, WriteTo("v", "bob")).ok());
  DropAll(cluster);
  const Dot bob = FirstEvent(cluster.at(0));
  REQUIRE(cluster.Write(1, DeleteOf("own", {{kNobody, 1}})).ok());
  const RequestId honest = cluster.Begin(1, {DeleteOf("v", {bob})});
  cluster.DeliverAll();
  cluster.Advance(absl::Milliseconds(10));
  CHECK(cluster.TakeWritten(honest).ok());
}

TEST_CASE("Forged token: a megabyte of dots is refused, and leaves nothing") {
  Cluster cluster(1);
  std::vector<Dot> dots;
  for (uint64_t n = 1; n <= 50'000; ++n) dots.push_back({kNobody, 2 * n});
  const absl::Status refused =
      cluster.Write(0, DeleteOf("own", std::move(dots))).status();
  CHECK_MESSAGE(absl::IsUnavailable(refused), refused.ToString());
  CHECK(cluster.at(0).ContextOf(PartitionId{0}) == crdt::Context());
}

TEST_CASE("Forged token: a retry of what is applied is never refused") {
  ShardOptions options;
  options.superseded_dots_max = 1;
  Cluster cluster(1, 1, options);
  const crdt::SessionWriter::Prepared once{
      {{kSession, 1}, {1'700'000'000'000, 0}},
      {DeleteOf("own", {{kNobody, 1}})},
      {}};
  REQUIRE(cluster.WriteOnce(0, once).ok());
  CHECK(absl::IsUnavailable(
      cluster.Write(0, DeleteOf("own", {{kNobody, 2}})).status()));
  CHECK(cluster.WriteOnce(0, once).ok());
}

TEST_CASE(
    "Read: a page that ends nowhere is a peer's fault, and ends nothing") {
  Cluster cluster(2);
  REQUIRE(cluster.Write(0, AddTo("k", {"a", "b"})).ok());
  DropAll(cluster);
  std::vector<Path> ends = {Path(), Path::OfExpiry(),
                            Path::OfFields({{"f", Type::kSet}})};
  ends.push_back(Path::FromTrustedBytes("no end"));
  ends.push_back(Path::FromTrustedBytes(Path().Element("x").bytes() + "y"));
  for (const Path& end : ends) {
    CAPTURE(end.bytes());
    crdt::ReadSpec spec;
    spec.object = {"", "k", Type::kSet};
    spec.object.bucket = AddTo("k", {"a"}).object.bucket;
    const RequestId read = cluster.BeginRead(0, spec, Cluster::R(2));
    REQUIRE(cluster.network().size() == 1);
    cluster.Deliver(0);
    REQUIRE(cluster.network().size() == 1);
    auto& answer = std::get<ReadAnswer>(cluster.network().front().message.body);
    REQUIRE_FALSE(answer.same);
    answer.page.leaves = {};
    answer.page.truncated = true;
    answer.page.end = end;
    cluster.Deliver(0);
    const auto reply = cluster.Take(read);
    REQUIRE(reply.has_value());
    CHECK_FALSE(reply->body.ok());
    DropAll(cluster);
  }
}

TEST_CASE("Forged token: one identity leaves room for the tokens of others") {
  ShardOptions options;
  uint32_t partitions = 1;
  SUBCASE("dots of a partition") { options.superseded_dots_max = 100; }
  SUBCASE("bytes of a partition") { options.superseded_bytes_max = 2'000; }
  SUBCASE("bytes of a shard") {
    options.superseded_shard_bytes_max = 20'000;
    partitions = 64;
  }
  Cluster cluster(3, partitions, options);
  uint64_t next = 0;
  const auto remove = [&](uint32_t node, AuthorId author) {
    ++next;
    WriteRequest write{{DeleteOf(absl::StrCat(next), {{kNobody, next}})}};
    write.author = author;
    const RequestId id = cluster.Submit(node, write, Cluster::W(3));
    cluster.DeliverAll();
    cluster.Advance(kTokenWaitMax);
    cluster.DeliverAll();
    return cluster.Take(id).value().body.status();
  };
  absl::Status last;
  for (uint32_t i = 0; i < 300; ++i) last = remove(i % 3, UserAuthor(0));
  CHECK(absl::IsUnavailable(last));
  CHECK(RetryAfterOf(last).has_value());
  CHECK(remove(0, UserAuthor(1)).ok());
  // Many accounts together leave room for certificate identities.
  for (uint32_t i = 0; i < 300; ++i) last = remove(i % 3, UserAuthor(i));
  CHECK(absl::IsUnavailable(last));
  for (uint32_t i = 0; i < 300; ++i) last = remove(i % 3, AuthorId{7});
  CHECK(absl::IsUnavailable(last));
  for (uint32_t node = 0; node < 3; ++node)
    CHECK(remove(node, AuthorId{9}).ok());
}

TEST_CASE("Forged token: a share is returned when its events arrive") {
  TokenShares shares;
  const auto charge = [&](uint64_t counter) {
    return shares.TryCharge(AuthorId{7}, {}, {{{kNobody, counter}, "k"}},
                            {{kTokenShare, 1000}, 10'000});
  };
  CHECK(charge(1));
  CHECK(charge(1));
  CHECK_FALSE(charge(2));
  shares.Release({}, {kNobody, 1, 1});
  CHECK(shares.empty());
  CHECK(charge(2));
}

}  // namespace
}  // namespace dovetail::replica

// One client cannot use up the room that a partition has for sessions,
// whichever nodes it talks to.
#include "replica/partition/session_shares.h"

#include <variant>

#include "absl/strings/match.h"
#include "doctest/doctest.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr AuthorId kGreedy{1};
constexpr size_t kRoom = 220;
constexpr uint32_t kStandIn = 3;

WriteRequest WriteOf(AuthorId author, crdt::Dot first) {
  return {{AddTo("k", {crdt::ToString(first)})},
          crdt::OperationId{first, {Cluster::kWallStartMs, 0}},
          std::nullopt,
          author};
}

crdt::ActorId Session(uint64_t number) {
  return crdt::MakeActorId(crdt::ActorKind::kSession, number);
}

struct Shop {
  static ShardOptions Options() {
    ShardOptions options;
    options.session_intervals_max = kRoom;
    return options;
  }
  absl::Status Write(uint32_t node, AuthorId author, crdt::Dot first) {
    const RequestId id = cluster.Submit(node, WriteOf(author, first), options);
    cluster.DeliverAll();
    return cluster.Take(id).value().body.status();
  }
  size_t intervals() {
    return cluster.at(0).ContextOf({}).applied.client_interval_count();
  }

  Cluster cluster{OwnedByThree(), Options()};
  RequestOptions options = Cluster::W(2);
};

TEST_CASE("Session shares: one author leaves room for the others") {
  Shop shop;
  bool by_gaps = false;
  SUBCASE("by new sessions") {}
  SUBCASE("by gaps") { by_gaps = true; }
  absl::Status last;
  for (uint32_t i = 0; i < kRoom; ++i) {
    last = shop.Write(i % 4, kGreedy,
                      by_gaps ? crdt::Dot{Session(1), 1 + 3 * uint64_t{i}}
                              : crdt::Dot{Session(1 + i), 1});
  }
  CHECK(absl::IsResourceExhausted(last));
  CHECK(absl::StrContains(last.message(), "kSessionShare"));
  CHECK(shop.intervals() > kRoom / 4);
  CHECK(shop.intervals() < kRoom / 3);
  // Its retries, and its sessions that go on, need no room.
  CHECK(shop.Write(0, kGreedy, {Session(1), 1}).ok());
  CHECK(shop.Write(0, kGreedy, {Session(1), 2}).ok());
  for (uint64_t other = 1000; shop.intervals() < kRoom; ++other) {
    REQUIRE(
        shop.Write(0, CertificateAuthor(2 * other), {Session(other), 1}).ok());
  }
}

TEST_CASE("Session shares: any number of end users leave half of the room") {
  Shop shop;
  for (uint64_t user = 1; user <= kRoom; ++user)
    shop.Write(0, UserAuthor(user), {Session(user), 1}).IgnoreError();
  CHECK(shop.intervals() == kRoom / 2);
  CHECK(shop.Write(0, CertificateAuthor(1), {Session(1000), 1}).ok());
}

TEST_CASE("Session shares: a node that holds nothing is no way round limits") {
  Shop shop;
  for (uint64_t i = 1; i <= kRoom; ++i) {
    REQUIRE(shop.Write(0, AuthorId::kTrusted, {Session(i), 1}).ok());
  }
  shop.options.here = true;
  CHECK(absl::IsResourceExhausted(
      shop.Write(kStandIn, kGreedy, {Session(1000), 1})));
  CHECK(shop.intervals() == kRoom);
}

TEST_CASE("Session shares: retries on a full disk take nothing") {
  Shop shop;
  for (size_t i = 0; i < kRoom; ++i) {
    shop.cluster.disk(0).FailCommit(1, absl::ResourceExhaustedError("full"));
    const absl::Status status = shop.Write(0, kGreedy, {Session(1), 1});
    REQUIRE(absl::StrContains(status.message(), "full"));
    shop.cluster.Advance(absl::Seconds(5));  // until it tries the disk again
    shop.cluster.DeliverAll();
  }
  CHECK(shop.Write(0, kGreedy, {Session(1), 1}) == absl::OkStatus());
}

TEST_CASE("Session shares: a forwarded write keeps its author") {
  for (const AuthorId author : {kGreedy, UserAuthor(1)}) {
    Cluster cluster(OwnedByThree(), {});
    cluster.Submit(kStandIn, WriteOf(author, {Session(1), 1}), {});
    const auto& sent = std::get<Forward>(cluster.network().back().message.body);
    CHECK(std::get<WriteRequest>(sent.body).author == author);
  }
}

TEST_CASE("Session shares: a crowd hides nobody, and is not charged") {
  constexpr uint64_t kCrowd = 100'000;
  SessionShares shares;
  for (uint64_t i = 2; i < 2 + kCrowd; ++i) {
    shares.Count(kGreedy);
    shares.Count(AuthorId{i});
  }
  CHECK(shares.TakenBy(kGreedy) <= kCrowd);
  CHECK(shares.TakenBy(kGreedy) >=
        kCrowd - kCrowd / SessionShares::kAuthorsMax);
  size_t charged = 0;
  for (uint64_t i = 2; i < 2 + kCrowd; ++i)
    charged += shares.TakenBy(AuthorId{i});
  CHECK(charged < SessionShares::kAuthorsMax);
}

}  // namespace
}  // namespace dovetail::replica

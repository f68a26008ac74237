// Objects that expire: hidden by time at every replica, removed by one of them.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/measure/peer_clocks.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"
#include "tests/replica/expiring.h"

namespace dovetail::replica {
namespace {

using crdt::Operation;
using crdt::Type;
using crdt::Verb;
using expiring::ExpireIn;
using expiring::ExpiryEntries;
using expiring::Pass;
using expiring::Persist;
using expiring::ReadSet;
using expiring::Removed;
using expiring::RowsAt;
using expiring::WriteEverywhere;
using expiring::WriteExpiring;
using InFlight = Cluster::InFlight;

TEST_CASE(
    "Expiry: it is hidden at its time by every replica, and nothing else "
    "happens then") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  CHECK(cluster.Show(0, Type::kSet, "k") == "{x, y}");
  CHECK(ReadSet(cluster, 1, "k").expires_ms > 0);
  const std::vector<PartitionDigest> before = cluster.at(1).Digests();
  Pass(cluster, 6);
  for (uint32_t node = 0; node < 3; ++node) {
    CHECK(cluster.Show(node, Type::kSet, "k") == "{}");
    CHECK(ReadSet(cluster, node, "k").expired);
  }
  CHECK(cluster.at(1).Digests().front().rows == before.front().rows);
  CHECK(Removed(cluster) == 0);
}

TEST_CASE("Expiry: one owner removes it, and nothing of it is left") {
  Cluster cluster(3, 4);
  for (int i = 0; i < 8; ++i) {
    WriteExpiring(cluster, absl::StrCat("k", i), absl::Seconds(5));
  }
  CHECK(ExpiryEntries(cluster, 1) == 8);
  Pass(cluster, 25);
  CHECK(Removed(cluster) == 8);
  for (uint32_t node = 0; node < 3; ++node) {
    CHECK(RowsAt(cluster, node) == 0);
    CHECK(ExpiryEntries(cluster, node) == 0);
    CHECK(cluster.disk(node).keys(Family::kIndex).empty());
    CHECK(cluster.disk(node).keys(Family::kRows).empty());
  }
  CHECK(cluster.Settle().has_value());
}

TEST_CASE("Expiry: without it nothing is hidden and nothing removed") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  WriteEverywhere(cluster, 1, Persist(Type::kSet, "k"));
  CHECK(ExpiryEntries(cluster, 0) == 0);
  Pass(cluster, 30);
  CHECK(cluster.Show(2, Type::kSet, "k") == "{x, y}");
  CHECK(Removed(cluster) == 0);
}

TEST_CASE("Expiry: what is set anew before its time lives on") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  WriteEverywhere(cluster, 1, ExpireIn(Type::kSet, "k", absl::Seconds(60)));
  Pass(cluster, 30);
  CHECK(cluster.Show(2, Type::kSet, "k") == "{x, y}");
  Pass(cluster, 60);
  CHECK(Removed(cluster) == 1);
  CHECK(RowsAt(cluster, 2) == 0);
}

TEST_CASE("Expiry: of settings made apart the longest holds") {
  Cluster cluster(2);
  WriteEverywhere(cluster, 0, AddTo("k", {"x"}));
  REQUIRE(cluster.Write(0, ExpireIn(Type::kSet, "k", absl::Seconds(5))).ok());
  REQUIRE(cluster.Write(1, ExpireIn(Type::kSet, "k", absl::Seconds(50))).ok());
  Pass(cluster, 30);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{x}");
  CHECK(cluster.Show(1, Type::kSet, "k") == "{x}");
  CHECK(Removed(cluster) == 0);
}

TEST_CASE("Expiry: an extension that the first owner has missed holds") {
  // Node 0 is the first owner; it hears of nobody while the time is extended,
  // but has heard that its clock is right.
  Cluster cluster(3);
  Pass(cluster, 2);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  cluster.Part(0, 1);
  cluster.Part(0, 2);
  REQUIRE(cluster.Write(1, ExpireIn(Type::kSet, "k", absl::Seconds(600))).ok());
  const auto cut = [](const InFlight& item) {
    return item.from == NodeId{0} || item.to == NodeId{0};
  };
  for (int i = 0; i < 30; ++i) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll(cut);
    cluster.network().clear();
  }
  // It shows what it knows, but a quorum it cannot ask.
  CHECK(cluster.at(0).stats().expiry_held_back == 0);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{}");
  CHECK(Removed(cluster) == 0);
  cluster.Meet(0, 1);
  cluster.Meet(0, 2);
  Pass(cluster, 5);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{x, y}");
  CHECK(Removed(cluster) == 0);
}

TEST_CASE("Expiry: what cannot be removed holds up nothing behind it") {
  Cluster cluster(3, 2);
  for (int i = 0; i < 500; ++i) {
    WriteExpiring(cluster, absl::StrCat("stuck", i), absl::Seconds(4));
  }
  for (int i = 0; i < 10; ++i) {
    WriteExpiring(cluster, absl::StrCat("k", i), absl::Seconds(5));
  }
  for (int i = 0; i < 30; ++i) {
    cluster.Advance(absl::Seconds(1));
    std::erase_if(cluster.network(), [](const InFlight& item) {
      const auto* query = std::get_if<ReadQuery>(&item.message.body);
      return query != nullptr && query->spec.object.key.starts_with("stuck");
    });
    cluster.DeliverAll();
  }
  CHECK(Removed(cluster) == 10);
}

TEST_CASE("Expiry: a write brings nothing back that has expired") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  Pass(cluster, 6);
  WriteEverywhere(cluster, 1, AddTo("k", {"z"}));
  for (uint32_t node = 0; node < 3; ++node) {
    CHECK(cluster.Show(node, Type::kSet, "k") == "{z}");
    CHECK(ReadSet(cluster, node, "k").expires_ms == 0);
  }
  Pass(cluster, 30);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{z}");
}

TEST_CASE("Expiry: a write to a large object removes it in parts first") {
  ShardOptions options;
  Cluster cluster(1, 1, options);
  for (int i = 0; i < 3; ++i) {
    std::vector<std::string> elements;
    for (int j = 0; j < 900; ++j) elements.push_back(absl::StrCat(i, "-", j));
    REQUIRE(cluster.Write(0, AddTo("k", std::move(elements))).ok());
  }
  REQUIRE(cluster.Write(0, ExpireIn(Type::kSet, "k", absl::Seconds(5))).ok());
  cluster.Advance(absl::Seconds(6));
  const RequestId id = cluster.Begin(0, {AddTo("k", {"z"})});
  for (int i = 0; i < 5; ++i) cluster.Advance(absl::Milliseconds(1));
  const auto reply = cluster.Take(id);
  REQUIRE(reply.has_value());
  REQUIRE_MESSAGE(reply->body.ok(), reply->body.status().ToString());
  CHECK(std::get<WriteReply>(*reply->body).deltas == 4);
  CHECK_FALSE(std::get<WriteReply>(*reply->body).not_observed.front());
  CHECK(cluster.Show(0, Type::kSet, "k") == "{z}");
}

TEST_CASE("Expiry: an operation with an id finds an object that is gone") {
  Cluster cluster(1);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  cluster.Advance(absl::Seconds(6));
  crdt::SessionWriter writer(crdt::MakeActorId(crdt::ActorKind::kSession, 7));
  const auto prepared = writer.Prepare({AddTo("k", {"z"})}, {1, 0});
  REQUIRE(prepared.ok());
  for (int attempt = 0; attempt < 2; ++attempt) {
    const RequestId id = cluster.BeginOnce(0, *prepared);
    for (int i = 0; i < 3; ++i) cluster.Advance(absl::Milliseconds(1));
    const auto reply = cluster.Take(id);
    REQUIRE(reply.has_value());
    REQUIRE(reply->body.ok());
    CHECK(cluster.Show(0, Type::kSet, "k") == "{z}");
  }
}

TEST_CASE("Expiry: a concurrent write survives the removal") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  cluster.Part(2, 0);
  cluster.Part(2, 1);
  REQUIRE(cluster.Write(2, AddTo("k", {"z"})).ok());
  const auto cut = [](const InFlight& item) {
    return item.from == NodeId{2} || item.to == NodeId{2};
  };
  for (int i = 0; i < 25; ++i) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll(cut);
    cluster.network().clear();
  }
  CHECK(Removed(cluster) == 1);
  cluster.Meet(2, 0);
  cluster.Meet(2, 1);
  Pass(cluster, 5);
  for (uint32_t node = 0; node < 3; ++node) {
    CHECK(cluster.Show(node, Type::kSet, "k") == "{z}");
    CHECK(ReadSet(cluster, node, "k").expires_ms == 0);
  }
}

TEST_CASE("Expiry: one wrong clock expires nothing") {
  for (const absl::Duration off : {absl::Hours(10), -absl::Hours(10)}) {
    CAPTURE(absl::FormatDuration(off));
    Cluster cluster(3);
    cluster.SetClock(0, off);
    Pass(cluster, 3);
    // Its clock is not the one by which the time is set, either.
    WriteExpiring(cluster, "k", absl::Seconds(60));
    Pass(cluster, 30);
    for (uint32_t node = 0; node < 3; ++node) {
      CHECK(cluster.Show(node, Type::kSet, "k") == "{x, y}");
    }
    CHECK(Removed(cluster) == 0);
    // Nor does it hold up what has expired by the others' clocks; but as the
    // first owner it removes nothing, and says so.
    Pass(cluster, 60);
    for (uint32_t node = 0; node < 3; ++node) {
      CHECK(cluster.Show(node, Type::kSet, "k") == "{}");
    }
    CHECK(Removed(cluster) == 0);
    CHECK(cluster.at(0).stats().expiry_held_back == 1);
    cluster.SetClock(0, absl::ZeroDuration());
    Pass(cluster, 5);
    CHECK(Removed(cluster) == 1);
    CHECK(cluster.at(0).stats().expiry_held_back == 0);
  }
}

TEST_CASE("Expiry: two clocks that differ remove nothing between them") {
  Cluster cluster(2);
  WriteExpiring(cluster, "k", absl::Seconds(60));
  cluster.SetClock(0, absl::Hours(10));
  Pass(cluster, 30);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{x, y}");
  CHECK(cluster.Show(1, Type::kSet, "k") == "{x, y}");
  Pass(cluster, 60);
  CHECK(Removed(cluster) == 0);
}

TEST_CASE("Expiry: a node that nobody confirms deletes nothing") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  cluster.Crash(1);
  REQUIRE(cluster.Start(1).ok());
  cluster.network().clear();
  cluster.Part(1, 0);
  cluster.Part(1, 2);
  cluster.Advance(absl::Seconds(6));
  cluster.network().clear();
  CHECK(absl::IsUnavailable(cluster.Write(1, RemoveFrom("k", {"x"})).status()));
  REQUIRE(cluster.Write(1, AddTo("k", {"z"})).ok());
  CHECK(cluster.Show(1, Type::kSet, "k") == "{x, y, z}");
}

// A keep-alive that comes after the logout: had its time stayed, the next login
// would be gone with it.
TEST_CASE("Expiry: what is written later does not go by a time of before") {
  Cluster cluster(3);
  const Operation expire = ExpireIn(Type::kRegister, "k", absl::Seconds(5));
  WriteEverywhere(cluster, 0, WriteTo("k", "alice"));
  WriteEverywhere(cluster, 0, Op(Type::kRegister, Verb::kDelete, "k"));
  const auto late = cluster.Write(1, expire);
  REQUIRE(late.ok());
  CHECK(late->not_observed.front());
  CHECK(late->deltas == 0);
  crdt::SessionWriter writer(crdt::MakeActorId(crdt::ActorKind::kSession, 7));
  const auto once = writer.Prepare({expire}, {cluster.now().wall_ms, 0});
  REQUIRE(once.ok());
  const auto again = cluster.WriteOnce(2, *once);
  REQUIRE(again.ok());
  CHECK(again->not_observed.front());
  WriteEverywhere(cluster, 2, WriteTo("k", "bob"));
  Pass(cluster, 30);
  for (uint32_t node = 0; node < 3; ++node) {
    CHECK(cluster.Show(node, Type::kRegister, "k") == "\"bob\"");
  }
}

TEST_CASE("Expiry: a keep-alive of what has expired does not bring it back") {
  Cluster cluster(3);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  Pass(cluster, 6);
  const auto late =
      cluster.Write(1, ExpireIn(Type::kSet, "k", absl::Seconds(600)));
  REQUIRE(late.ok());
  CHECK(late->not_observed.front());
  cluster.DeliverAll();
  WriteEverywhere(cluster, 0, AddTo("k", {"z"}));
  for (uint32_t node = 0; node < 3; ++node) {
    CHECK(cluster.Show(node, Type::kSet, "k") == "{z}");
    CHECK(ReadSet(cluster, node, "k").expires_ms == 0);
  }
}

// A time that was set for nothing says nothing: the bucket's holds.
TEST_CASE("Expiry: what was not observed does not keep the bucket from it") {
  Cluster cluster(1);
  BucketProperties minute;
  minute.ttl_ms = 60'000;
  cluster.at(0).HandleBuckets(
      std::make_shared<const BucketDefaults>(BucketDefaults{{"b", minute}}));
  const RequestId id = cluster.Begin(
      0, {ExpireIn(Type::kSet, "k", absl::Seconds(5)), AddTo("k", {"x"})});
  const auto reply = cluster.Take(id);
  REQUIRE(reply.has_value());
  REQUIRE(reply->body.ok());
  CHECK(std::get<WriteReply>(*reply->body).not_observed ==
        std::vector<bool>{true, false});
  CHECK(ReadSet(cluster, 0, "k").expires_ms == cluster.now().wall_ms + 60'000);
}

TEST_CASE("Expiry: listings show nothing that has expired") {
  Cluster cluster(3);
  WriteExpiring(cluster, "a", absl::Seconds(5));
  WriteEverywhere(cluster, 0, AddTo("b", {"x"}));
  const auto list = [&](uint32_t node, uint32_t r) {
    ListRequest request;
    request.bucket = "b";
    const RequestId id = cluster.BeginList(node, request, Cluster::R(r));
    cluster.DeliverAll();
    const auto reply = cluster.Take(id);
    REQUIRE(reply.has_value());
    REQUIRE(reply->body.ok());
    std::string names;
    for (const auto& object : std::get<ListReply>(*reply->body).objects) {
      names += object.key;
    }
    return names;
  };
  CHECK(list(1, 1) == "ab");
  Pass(cluster, 6);
  CHECK(list(1, 1) == "b");
  CHECK(list(2, 3) == "b");
  WriteEverywhere(cluster, 0, AddTo("a", {"z"}));
  CHECK(list(1, 2) == "ab");
}

TEST_CASE("Expiry: it outlives restarts") {
  Cluster cluster(1);
  WriteExpiring(cluster, "k", absl::Seconds(5));
  cluster.Crash(0);
  REQUIRE(cluster.Start(0).ok());
  CHECK(cluster.Show(0, Type::kSet, "k") == "{x, y}");
  Pass(cluster, 25);
  CHECK(Removed(cluster) == 1);
  CHECK(RowsAt(cluster, 0) == 0);
}

TEST_CASE("Expiry: a large object is removed in parts, last its time") {
  ShardOptions options;
  options.expiry_grace = absl::Seconds(10);
  Cluster cluster(3, 1, options);
  for (int i = 0; i < 3; ++i) {
    std::vector<std::string> elements;
    for (int j = 0; j < 900; ++j) elements.push_back(absl::StrCat(i, "-", j));
    WriteEverywhere(cluster, 0, AddTo("k", std::move(elements)));
  }
  WriteEverywhere(cluster, 0, ExpireIn(Type::kSet, "k", absl::Seconds(5)));
  for (int i = 0; i < 40; ++i) {
    cluster.Advance(absl::Milliseconds(500));
    if (i > 12) CHECK(cluster.Show(1, Type::kSet, "k") == "{}");
    cluster.DeliverAll();
  }
  CHECK(RowsAt(cluster, 1) == 0);
  CHECK(RowsAt(cluster, 0) == 0);
}

TEST_CASE("Expiry: the rate starts low and rises with a backlog") {
  ShardOptions options;
  options.expiry_objects_per_round = 3;
  Cluster cluster(1, 2, options);
  for (int i = 0; i < 10; ++i) {
    WriteExpiring(cluster, absl::StrCat("k", i), absl::Seconds(1));
  }
  Pass(cluster, 11);
  uint64_t before = Removed(cluster);
  for (int i = 0; i < 6; ++i) {
    Pass(cluster, 1);
    CHECK(Removed(cluster) - before <= before + 3);
    before = Removed(cluster);
  }
  CHECK(before == 10);
}

TEST_CASE("Expiry: a stand-in that hands over forgets the times too") {
  Cluster cluster(OwnedByThree(), {});
  cluster.Part(0, 1);
  cluster.Part(0, 2);
  const auto cut = [](const InFlight& item) {
    return item.to == NodeId{1} || item.to == NodeId{2};
  };
  cluster.Begin(
      0, {AddTo("k", {"x"}), ExpireIn(Type::kSet, "k", absl::Seconds(600))},
      Cluster::W(2));
  cluster.DeliverAll(cut);
  CHECK(ExpiryEntries(cluster, 3) == 1);
  cluster.Meet(0, 1);
  cluster.Meet(0, 2);
  Pass(cluster, 10);
  CHECK(ExpiryEntries(cluster, 3) == 0);
  CHECK(RowsAt(cluster, 3) == 0);
  CHECK(ExpiryEntries(cluster, 1) == 1);
}

TEST_CASE("Expiry: an entry by time that outlived its object goes") {
  Cluster cluster(1);
  WriteExpiring(cluster, "k", absl::Seconds(600));
  cluster.Crash(0);
  {
    WriteBatch batch;
    batch.Put(Family::kMeta,
              ExpiryKey(PartitionId{0}, 1, {"b", "gone", Type::kSet}), "");
    batch.Put(Family::kMeta,
              ExpiryKey(PartitionId{0}, 2, {"b", "k", Type::kSet}), "");
    batch.Put(Family::kMeta, ExpiryPrefix(PartitionId{0}) + '\0', "");
    sim::SimStorage storage(cluster.disk(0));
    REQUIRE(storage.Commit(batch, CommitMode::kSynced).ok());
  }
  REQUIRE(cluster.Start(0).ok());
  CHECK(ExpiryEntries(cluster, 0) == 4);
  Pass(cluster, 3);
  CHECK(ExpiryEntries(cluster, 0) == 1);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{x, y}");
  CHECK(Removed(cluster) == 0);
}

TEST_CASE("PeerClocks: the middle clock holds, the earlier one of two") {
  const Now now{absl::Seconds(100), 1'000'000};
  PeerClocks clocks;
  CHECK(clocks.Time(now) == 1'000'000);
  clocks.Heard(NodeId{1}, 1'500'000, now);
  CHECK(clocks.Time(now) == 1'000'000);
  clocks.Heard(NodeId{2}, 1'400'000, now);
  CHECK(clocks.Time(now) == 1'400'000);
  clocks.Heard(NodeId{3}, 900'000, now);
  CHECK(clocks.Time(now) == 1'000'000);
  // What does not say, says nothing.
  clocks.Heard(NodeId{4}, 0, now);
  CHECK_FALSE(clocks.OffsetMs(NodeId{4}, now));
}

TEST_CASE("PeerClocks: a jump of the own clock shows at once") {
  PeerClocks clocks;
  clocks.Heard(NodeId{1}, 1'000'000, {absl::Seconds(100), 1'000'000});
  const Now later{absl::Seconds(160), 1'060'000 + 3'600'000};
  CHECK(clocks.OffsetMs(NodeId{1}, later) == -3'600'000);
  CHECK_FALSE(
      clocks.OffsetMs(NodeId{1}, {absl::Hours(2), 1'000'000}).has_value());
}

TEST_CASE("PeerClocks: a message that was long on its way does not count") {
  PeerClocks clocks;
  clocks.Heard(NodeId{1}, 1'000'000, {absl::Seconds(100), 1'000'000});
  clocks.Heard(NodeId{1}, 1'000'000, {absl::Seconds(110), 1'010'000});
  CHECK(clocks.OffsetMs(NodeId{1}, {absl::Seconds(110), 1'010'000}) == 0);
  // But a clock that stays behind is believed.
  clocks.Heard(NodeId{1}, 1'000'000, {absl::Seconds(170), 1'070'000});
  CHECK(clocks.OffsetMs(NodeId{1}, {absl::Seconds(170), 1'070'000}) == 0);
  CHECK(clocks.OffsetMs(NodeId{1}, {absl::Seconds(171), 1'071'000}) == -70'000);
}

TEST_CASE("PeerClocks: messages that waited for a pause set no clock back") {
  const std::vector<NodeId> three{NodeId{0}, NodeId{1}, NodeId{2}};
  const Now resumed{absl::Seconds(200), 1'100'000};
  PeerClocks clocks;
  bool knew_them = false;
  SUBCASE("at a node that had heard nothing") {}
  SUBCASE("at a node that had heard nothing for a minute") {
    for (const NodeId peer : {NodeId{1}, NodeId{2}})
      clocks.Heard(peer, 1'000'000, {absl::Seconds(100), 1'000'000});
    knew_them = true;
  }
  for (const uint64_t sent_ms : {1'001'000, 1'098'000}) {
    for (const NodeId peer : {NodeId{1}, NodeId{2}})
      clocks.Heard(peer, sent_ms, resumed);
    CHECK(clocks.Time(resumed) == 1'100'000);
    CHECK(clocks.KnowsMost(NodeId{0}, three, resumed) == knew_them);
  }
  clocks.Heard(NodeId{1}, 1'099'999, resumed);
  CHECK(clocks.KnowsMost(NodeId{0}, three, resumed));
  CHECK(clocks.Time({absl::Seconds(201), 1'101'000}) == 1'100'999);
}

TEST_CASE("PeerClocks: a doubted reading outvotes a clock that jumps back") {
  PeerClocks clocks;
  clocks.Heard(NodeId{1}, 1'000'000, {absl::Seconds(100), 1'000'200});
  const Now jumped{absl::Seconds(100), 990'000};
  clocks.Heard(NodeId{2}, 1'000'000, jumped);
  CHECK(clocks.Time(jumped) == 1'000'000);
}

TEST_CASE("PeerClocks: a node that starts with a fast clock is outvoted") {
  const Now now{absl::Seconds(100), 1'000'000 + 3'600'000};
  PeerClocks clocks;
  clocks.Heard(NodeId{1}, 1'000'000, now, /*uptime=*/absl::Milliseconds(50));
  CHECK(clocks.Time(now) == 1'000'000);
}

TEST_CASE("PeerClocks: a majority agrees, differs, or is not known") {
  using Agreement = PeerClocks::Agreement;
  const Now now{absl::Seconds(100), 1'000'000};
  const std::vector<NodeId> three{NodeId{0}, NodeId{1}, NodeId{2}};
  const auto ask = [&](const PeerClocks& clocks, size_t owners) {
    return clocks.Ask(NodeId{0}, absl::MakeConstSpan(three).first(owners),
                      absl::Seconds(2), now);
  };
  PeerClocks clocks;
  CHECK(ask(clocks, 1) == Agreement::kAgrees);
  CHECK(ask(clocks, 2) == Agreement::kUnknown);
  CHECK(ask(clocks, 3) == Agreement::kUnknown);
  CHECK_FALSE(clocks.KnowsMost(NodeId{0}, three, now));
  clocks.Heard(NodeId{1}, 1'002'000, now);
  CHECK(ask(clocks, 2) == Agreement::kAgrees);
  CHECK(ask(clocks, 3) == Agreement::kAgrees);
  CHECK(clocks.KnowsMost(NodeId{0}, three, now));
  clocks.Heard(NodeId{1}, 1'002'001, now);
  CHECK(ask(clocks, 2) == Agreement::kDiffers);
  CHECK(ask(clocks, 3) == Agreement::kUnknown);
  clocks.Heard(NodeId{2}, 899'000, {absl::Seconds(99), 999'000});
  CHECK(ask(clocks, 3) == Agreement::kDiffers);
}

}  // namespace
}  // namespace dovetail::replica

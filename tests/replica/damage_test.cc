// Damage that no read tells of: what finds it, and that mending ends. Random
// schedules with damage are in range_test.cc.
#include <doctest/doctest.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"
#include "tests/replica/moving.h"

namespace dovetail::replica {
namespace {

constexpr PartitionId kZero{0};
constexpr crdt::Type kSet = crdt::Type::kSet;

ShardOptions LargeAtOnce() {
  ShardOptions options;
  options.inline_leaves_max = 1;     // two elements have rows of their own
  options.scrub_rows_per_round = 0;  // it is looked at when a test says so
  return options;
}

std::string HeaderOf(const std::string& key) {
  return MakeObjectKey({"b", key, kSet}).HeaderKey();
}

// All hold {a, b} in k and {c} in l, and have no logs.
struct Pair {
  Cluster cluster;

  explicit Pair(uint32_t nodes = 2) : cluster(nodes, 1, LargeAtOnce()) {
    REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
    REQUIRE(cluster.Write(0, AddTo("k", {"b"})).ok());
    REQUIRE(cluster.Write(0, AddTo("l", {"c"})).ok());
    REQUIRE(cluster.Settle(50).has_value());
    REQUIRE(cluster.disk(1).keys(Family::kRows).contains(HeaderOf("k")));
  }
  void LoseHeader() {
    cluster.Crash(1);
    cluster.disk(1).Damage(HeaderOf("k"), std::nullopt);
    REQUIRE(cluster.Start(1).ok());
    cluster.DeliverAll();
  }
  bool Mending() {
    return cluster.disk(1).keys(Family::kMeta).contains(RangesKey(kZero));
  }
};

// Its leaves still added up to the digest, and readers began at the header.
TEST_CASE("Damage: the lost header of a large object is found") {
  Pair pair;
  pair.LoseHeader();
  CHECK_FALSE(pair.cluster.at(1).VerifyDigests().ok());
  pair.cluster.Scrub(1);
  REQUIRE(pair.cluster.Settle(50).has_value());
  CHECK(pair.cluster.Show(1, kSet, "k") == "{a, b}");
}

// What is written next begins a small object, beside rows that nobody sees.
TEST_CASE("Damage: a header that was lost is found after a write, too") {
  Pair pair;
  pair.LoseHeader();
  REQUIRE(pair.cluster.Write(1, AddTo("k", {"d"})).ok());
  CHECK(pair.cluster.Show(1, kSet, "k") == "{d}");
  CHECK_FALSE(pair.cluster.at(1).VerifyDigests().ok());
  pair.cluster.Scrub(1);
  REQUIRE(pair.cluster.Settle(50).has_value());
  CHECK(pair.cluster.Show(0, kSet, "k") == "{a, b, d}");
  CHECK(pair.cluster.Show(1, kSet, "k") == "{a, b, d}");
  CHECK(pair.cluster.Differences() == "");
}

// The leaf was cleared and nothing of it was lost: the turn that ended the
// mending changed no row, and so its end was not recorded until the next write.
TEST_CASE("Damage: mending ends though it changes no row") {
  Pair pair;
  pair.LoseHeader();
  pair.cluster.Scrub(1);
  REQUIRE(pair.Mending());
  REQUIRE(pair.cluster.Settle(50).has_value());
  CHECK_FALSE(pair.Mending());
  CHECK(pair.cluster.Show(1, kSet, "k") == "{a, b}");
  CHECK(pair.cluster.Write(1, AddTo("k", {"d"})).ok());
}

// The digest on disk was still that of what the damage had left.
TEST_CASE("Damage: what was mended adds up after a restart") {
  Pair pair;
  pair.cluster.Crash(1);
  pair.cluster.disk(1).Damage(HeaderOf("l"), std::nullopt);
  REQUIRE(pair.cluster.Start(1).ok());
  pair.cluster.Scrub(1);
  REQUIRE(pair.Mending());
  // Not longer: an idle partition writes its digest by itself.
  while (pair.Mending()) {
    pair.cluster.Advance(absl::Milliseconds(100));
    pair.cluster.DeliverAll();
  }
  REQUIRE(pair.cluster.Show(1, kSet, "l") == "{c}");
  pair.cluster.Crash(1);
  REQUIRE(pair.cluster.Start(1).ok());
  CHECK(pair.cluster.at(1).VerifyDigests().ok());
}

// Its rows show an event that only the peer had in a log which is gone: it
// waited for that for ever, and was no source for anybody meanwhile.
TEST_CASE("Damage: what mended it and then lost its disk is not waited for") {
  Pair pair(3);
  Cluster& cluster = pair.cluster;
  REQUIRE(cluster.Write(0, AddTo("l", {"d"})).ok());
  cluster.network().clear();
  cluster.Crash(1);
  cluster.disk(1).Damage(HeaderOf("l"), std::nullopt);
  REQUIRE(cluster.Start(1).ok());
  cluster.Part(1, 2);  // so that it is mended by the one that has this
  cluster.Scrub(1);
  // The mending comes through, and no log does.
  const auto logs = [](const Cluster::InFlight& item) {
    return std::holds_alternative<SyncDeltas>(item.message.body) ||
           std::holds_alternative<Replicate>(item.message.body);
  };
  for (int i = 0; i < 100 && cluster.at(1).stats().mended == 0; ++i) {
    cluster.Advance(absl::Milliseconds(100));
    cluster.DeliverAll(logs);
  }
  REQUIRE(cluster.at(1).stats().mended == 1);
  REQUIRE(cluster.at(1).ContextOf(kZero).applied.dot_count() == 3);
  cluster.network().clear();
  cluster.Meet(1, 2);
  cluster.Crash(0);
  cluster.disk(0).Wipe();
  REQUIRE(cluster.Start(0).ok());
  for (int i = 0; i < 120; ++i) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll();
  }
  REQUIRE(cluster.Settle(50).has_value());
  for (const uint32_t node : {0, 1, 2}) {
    CHECK(cluster.Show(node, kSet, "k") == "{a, b}");
    CHECK(cluster.Show(node, kSet, "l") == "{c, d}");
  }
}

ShardOptions Accepting(bool accepts) {
  ShardOptions options = LargeAtOnce();
  options.accept_loss = accepts;
  return options;
}

bool HasLogged(const Cluster& cluster, uint32_t node, absl::string_view text) {
  return std::ranges::any_of(cluster.said(node), [&](const std::string& line) {
    return absl::StrContains(line, text);
  });
}

void MinutesPass(Cluster& cluster) {
  for (int i = 0; i < 120; ++i) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll();
  }
}

TEST_CASE("Damage: the only copy is given up if an operator says so") {
  for (const bool accepts : {false, true}) {
    CAPTURE(accepts);
    Cluster cluster(1, 1, Accepting(accepts));
    REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
    REQUIRE(cluster.Write(0, AddTo("l", {"c"})).ok());
    REQUIRE(cluster.Settle().has_value());
    cluster.Crash(0);
    cluster.disk(0).Damage(HeaderOf("l"), std::nullopt);
    REQUIRE(cluster.Start(0).ok());
    cluster.Scrub(0);
    MinutesPass(cluster);
    crdt::ReadSpec k;
    k.object = {"b", "k", kSet};
    CHECK(cluster.Read(0, k).ok() == accepts);
    CHECK(cluster.at(0).stats().losses_accepted == (accepts ? 1 : 0));
    CHECK(HasLogged(cluster, 0, "gave up the rows") == accepts);
    CHECK(!HasLogged(cluster, 0, "repaired"));
    if (!accepts) continue;
    CHECK(cluster.Show(0, kSet, "k") == "{a}");
    CHECK(cluster.Show(0, kSet, "l") == "{}");
    CHECK(cluster.at(0).VerifyDigests().ok());
    REQUIRE(cluster.Write(0, AddTo("l", {"d"})).ok());
    CHECK(cluster.Show(0, kSet, "l") == "{d}");
  }
}

// {d} in l was written at one of two, forgotten by its log before the other had
// it, and damaged.
TEST_CASE("Damage: what no owner has is given up, and nothing else is") {
  for (const bool accepts : {false, true}) {
    CAPTURE(accepts);
    Cluster cluster(2, 1, Accepting(accepts));
    REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
    REQUIRE(cluster.Write(0, AddTo("l", {"c"})).ok());
    REQUIRE(cluster.Settle().has_value());
    REQUIRE(cluster.Write(1, AddTo("l", {"d"})).ok());
    REQUIRE(cluster.Write(1, AddTo("k", {"e"})).ok());
    cluster.network().clear();
    cluster.ForgetLog(1);
    cluster.Crash(1);
    for (const char* element : {"c", "d"}) {
      const std::string row = MakeObjectKey({"b", "l", kSet})
                                  .LeafKey(crdt::Path().Element(element));
      REQUIRE(cluster.disk(1).keys(Family::kRows).contains(row));
      cluster.disk(1).Damage(row, std::nullopt);
    }
    REQUIRE(cluster.Start(1).ok());
    cluster.Scrub(1);
    MinutesPass(cluster);
    crdt::ReadSpec k;
    k.object = {"b", "k", kSet};
    RequestOptions here = Cluster::R(1);
    here.here = true;
    CHECK(cluster.Read(1, k, here).ok() == accepts);
    CHECK(HasLogged(cluster, 1, "gave up the rows") == accepts);
    if (!accepts) continue;
    REQUIRE(cluster.Settle(50).has_value());
    for (const uint32_t node : {0, 1}) {
      CHECK(cluster.Show(node, kSet, "k") == "{a, e}");
      CHECK(cluster.Show(node, kSet, "l") == "{c}");
    }
  }
}

// Each of the two refuses to be the other's source for as long as it waits.
TEST_CASE("Damage: what two owners had and both lost is given up") {
  Cluster cluster(3, 1, Accepting(true));
  REQUIRE(cluster.Write(0, AddTo("l", {"c"})).ok());
  REQUIRE(cluster.Settle().has_value());
  REQUIRE(cluster.Write(1, AddTo("l", {"d"})).ok());
  cluster.DeliverAll([](const auto& item) { return item.to == NodeId{0}; });
  for (const uint32_t node : {1, 2}) {
    cluster.ForgetLog(node);
    cluster.Crash(node);
    cluster.disk(node).Damage(
        MakeObjectKey({"b", "l", kSet}).LeafKey(crdt::Path().Element("d")),
        std::nullopt);
  }
  cluster.network().clear();
  for (const uint32_t node : {1, 2}) {
    REQUIRE(cluster.Start(node).ok());
    cluster.Scrub(node);
  }
  MinutesPass(cluster);
  REQUIRE(cluster.Settle(50).has_value());
  for (const uint32_t node : {0, 1, 2}) {
    CHECK(cluster.Show(node, kSet, "l") == "{c}");
  }
}

// The one was no source while it was being mended, nor the other for it while
// it was being filled: they waited for one another.
TEST_CASE("Damage: it is mended though the other owner has lost its disk") {
  for (const bool logged : {true, false}) {
    CAPTURE(logged);
    Cluster cluster(2, 1, Accepting(!logged));
    REQUIRE(cluster.Write(0, AddTo("k", {"a", "b"})).ok());
    REQUIRE(cluster.Write(0, AddTo("l", {"c", "d"})).ok());
    cluster.DeliverAll();
    if (!logged) cluster.ForgetLog(0);
    cluster.Crash(0);
    cluster.Crash(1);
    cluster.disk(0).Damage(HeaderOf("l"), std::nullopt);
    const std::string row =
        MakeObjectKey({"b", "l", kSet}).LeafKey(crdt::Path().Element("c"));
    REQUIRE(cluster.disk(0).keys(Family::kRows).contains(row));
    cluster.disk(0).Damage(row, std::nullopt);
    cluster.disk(1).Wipe();
    REQUIRE(cluster.Start(0).ok());
    cluster.Scrub(0);
    REQUIRE(cluster.disk(0).keys(Family::kMeta).contains(RangesKey(kZero)));
    REQUIRE(cluster.Start(1).ok());
    MinutesPass(cluster);
    REQUIRE(cluster.Settle(50).has_value());
    for (const uint32_t node : {0, 1}) {
      CHECK(cluster.Show(node, kSet, "k") == "{a, b}");
      // Where no log has what was lost, an operator has given it up.
      CHECK(cluster.Show(node, kSet, "l") == (logged ? "{c, d}" : "{d}"));
    }
  }
}

TEST_CASE("Damage: two owners mend one another where each has what is lost") {
  Pair pair;
  Cluster& cluster = pair.cluster;
  cluster.Crash(0);
  cluster.Crash(1);
  cluster.disk(0).Damage(HeaderOf("k"), std::nullopt);
  cluster.disk(1).Damage(HeaderOf("l"), std::nullopt);
  REQUIRE(cluster.Start(0).ok());
  REQUIRE(cluster.Start(1).ok());
  cluster.Scrub(0);
  cluster.Scrub(1);
  REQUIRE(pair.Mending());
  MinutesPass(cluster);
  REQUIRE(cluster.Settle(50).has_value());
  for (const uint32_t node : {0, 1}) {
    CHECK(cluster.Show(node, kSet, "k") == "{a, b}");
    CHECK(cluster.Show(node, kSet, "l") == "{c}");
  }
}

// Of the page that was taken back, the dots of its first rows stayed known:
// once the disk could be read again, what the source had there was held to have
// been removed here, until the two were found to differ.
TEST_CASE("Damage: a page of rows that one row stops leaves no dots behind") {
  ShardOptions options = LargeAtOnce();
  options.row_cache_bytes = 0;  // so that each read meets the disk
  Cluster cluster(2, 1, options);
  REQUIRE(cluster.Write(0, AddTo("k", {"b", "c"})).ok());
  REQUIRE(cluster.Settle().has_value());
  REQUIRE(cluster.disk(1).keys(Family::kRows).size() == 3);
  const std::string row_of_b =
      std::next(cluster.disk(1).keys(Family::kRows).begin())->first;
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  REQUIRE(cluster.Write(0, AddTo("k", {"b"})).ok());
  cluster.network().clear();
  cluster.ForgetLog(0);
  cluster.StartRanges(1, 0);
  cluster.DeliverAll([&](const Cluster::InFlight& item) {
    const auto* answer = std::get_if<RangeAnswer>(&item.message.body);
    if (answer == nullptr || answer->parts.empty()) return false;
    if (answer->parts[0].rows.empty()) return false;
    REQUIRE(answer->parts[0].rows.size() == 2);
    cluster.disk(1).FailRead(Family::kRows, row_of_b);
    return false;
  });
  REQUIRE(cluster.at(1).stats().quarantined == 1);
  CHECK(cluster.at(1).ContextOf(kZero).superseded.empty());
  cluster.disk(1).ClearFaults();
  cluster.Scrub(1);
  REQUIRE(cluster.at(1).stats().quarantined == 0);
  REQUIRE(cluster.Settle(50).has_value());
  CHECK(cluster.Show(0, kSet, "k") == "{a, b, c}");
  CHECK(cluster.Show(1, kSet, "k") == "{a, b, c}");
}

// Loses the headers of `keys` at `node`, whose process ends and begins again.
void LoseHeaders(Cluster& cluster, uint32_t node,
                 const std::vector<std::string>& keys) {
  cluster.Crash(node);
  for (const std::string& key : keys) {
    REQUIRE(cluster.disk(node).keys(Family::kRows).contains(HeaderOf(key)));
    cluster.disk(node).Damage(HeaderOf(key), std::nullopt);
  }
  REQUIRE(cluster.Start(node).ok());
  cluster.DeliverAll();
}

// One row was found and put back, and the partition counted as whole while
// another one was still missing.
TEST_CASE("Damage: where one row was lost all are looked at") {
  ShardOptions options = LargeAtOnce();
  options.scrub_rows_per_round = 300;  // a pass takes 14 rounds
  Cluster cluster(2, 1, options);
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  REQUIRE(cluster.Write(0, AddTo("l", {"b"})).ok());
  REQUIRE(cluster.Settle(50).has_value());
  LoseHeaders(cluster, 1, {"k", "l"});
  const auto round = [&] {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll();
  };
  const auto mending = [&] {
    return cluster.disk(1).keys(Family::kMeta).contains(RangesKey(kZero));
  };
  for (int i = 0; i < 20 && !mending(); ++i) round();
  REQUIRE(mending());
  REQUIRE(cluster.at(1).stats().damaged_leaves == 1);
  for (int i = 0; i < 20 && mending(); ++i) round();
  CHECK_FALSE(mending());
  CHECK(cluster.at(1).stats().damaged_leaves == 2);
  CHECK(cluster.at(1).VerifyDigests() == absl::OkStatus());
  CHECK(cluster.Show(1, kSet, "k") == "{a}");
  CHECK(cluster.Show(1, kSet, "l") == "{b}");
}

// The same over a restart.
TEST_CASE("Damage: who ends while it is being mended begins to look again") {
  Pair pair;
  LoseHeaders(pair.cluster, 1, {"l"});
  pair.cluster.Part(0, 1);
  pair.cluster.Scrub(1);
  REQUIRE(pair.Mending());
  pair.cluster.Meet(0, 1);
  LoseHeaders(pair.cluster, 1, {"k"});
  for (int i = 0; i < 20 && pair.Mending(); ++i) {
    pair.cluster.Advance(absl::Seconds(1));
    pair.cluster.DeliverAll();
  }
  CHECK_FALSE(pair.Mending());
  CHECK(pair.cluster.at(1).VerifyDigests() == absl::OkStatus());
  CHECK(pair.cluster.Show(1, kSet, "k") == "{a, b}");
  CHECK(pair.cluster.Show(1, kSet, "l") == "{c}");
}

// Of two owners the one with the good rows leaves: it dropped them on the word
// of the other, which had lost some and did not know.
TEST_CASE("Damage: nobody drops the last good copy of what it does not know") {
  ShardOptions options = LargeAtOnce();
  Moving world({1, {0, 1}}, 3, options);
  Cluster& cluster = world.cluster;
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  REQUIRE(cluster.Write(0, AddTo("l", {"b"})).ok());
  world.Rounds(5);
  LoseHeaders(cluster, 1, {"k", "l"});
  SUBCASE("nobody has found any of it") {}
  SUBCASE("nor has who comes, and it is filled") {
    world.Place({2, {1, 2}, {0, 1}});
    world.Rounds(20);
    CHECK_FALSE(world.Holds(0));
    world.Place({3, {1, 2}});
    world.Place({4, {1}, {1, 2}});
    world.Rounds(20);
    CHECK_FALSE(world.Holds(2));
    CHECK(cluster.Show(1, kSet, "k") == "{a}");
    CHECK(cluster.Show(1, kSet, "l") == "{b}");
    return;
  }
  world.Place({2, {1}, {0, 1}});
  world.Rounds(20);
  CHECK_FALSE(world.Holds(0));
  CHECK(cluster.Show(1, kSet, "k") == "{a}");
  CHECK(cluster.Show(1, kSet, "l") == "{b}");
  world.CheckMoved({1});
}

// Both have applied the same events, so neither can have removed what the other
// still has.
TEST_CASE("Damage: a read of both shows what one has lost") {
  Pair pair;
  LoseHeaders(pair.cluster, 1, {"l"});
  REQUIRE(pair.cluster.Show(1, kSet, "l") == "{}");
  crdt::ReadSpec spec;
  spec.object = {"b", "l", kSet};
  const RequestId id = pair.cluster.BeginRead(1, spec, Cluster::R(2));
  pair.cluster.DeliverAll();
  const auto reply = pair.cluster.Take(id);
  REQUIRE(reply.has_value());
  REQUIRE(reply->body.ok());
  CHECK(crdt::ToString(std::get<ReadReply>(*reply->body).result.view) == "{c}");
}

}  // namespace
}  // namespace dovetail::replica

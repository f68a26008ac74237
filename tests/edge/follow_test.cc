// One device and the owners that it follows: what travels, and when.
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "crdt/limits.h"
#include "replica/requests/follows.h"
#include "replica/store/storage.h"
#include "tests/edge/link.h"

namespace dovetail::replica {
namespace {

using crdt::Type;

struct Shop {
  explicit Shop(uint32_t nodes = 1, uint32_t partitions = 1,
                ShardOptions options = {})
      : cluster(nodes, partitions, options) {
    link.Connect(0);
  }
  void Write(crdt::Operation operation, uint32_t node = 0) {
    REQUIRE(cluster.Write(node, std::move(operation)).ok());
  }
  void Follow(const char* prefix) {
    REQUIRE(till.mirror->Subscribe({"b", prefix}).ok());
    REQUIRE(link.Fetch());
  }
  // Until the next call no journal reaches back.
  void RestartNode() {
    cluster.Crash(0);
    REQUIRE(cluster.Start(0).ok());
    link.Connect(0);
  }
  void AddMany(const char* set, int from, int until) {
    for (int first = from; first < until; first += 1000) {
      std::vector<std::string> elements;
      for (int i = first; i < std::min(until, first + 1000); ++i) {
        elements.push_back(absl::StrFormat("e%06d", i));
      }
      Write(AddTo(set, std::move(elements)));
    }
  }
  uint64_t LeavesOf(const char* set) {
    return till.mirror->rows()
        .objects()
        .ExpiryOf({"b", set, Type::kSet})
        ->leaves;
  }

  Cluster cluster;
  uint64_t actors = 0;
  Till till{actors};
  TillLink link{cluster, till};
};

TEST_CASE("Follow: a write that overtakes a comparison goes with its removal") {
  for (const bool is_new_object : {true, false}) {
    for (const bool is_safe : {true, false}) {
      Shop shop(3, 1);
      if (!is_new_object) shop.Write(AddTo("k", {"old"}));
      shop.Follow("k");
      REQUIRE(shop.till.mirror->Subscribe({"b", ""}).ok());
      shop.link.Connect(0);
      const auto delayed =
          shop.till.downloader->Next(shop.cluster.now()).value();
      REQUIRE((delayed.size() == 1 && delayed[0].ask.compare));
      shop.till.Do(AddTo("k", {"own"}));
      shop.link.Upload();
      shop.cluster.DeliverAll();
      if (is_safe) shop.link.Upload();
      crdt::Operation remove = AddTo("k", {"own"});
      remove.verb = crdt::Verb::kRemove;
      shop.Write(remove);
      const RequestId call =
          shop.cluster.Follow(0, shop.cluster.NewFollower(), delayed[0].ask);
      auto reply = shop.cluster.TakeFollow(call);
      for (int step = 0; step < 600 && !reply; ++step) {
        shop.cluster.DeliverAll();
        shop.cluster.Advance(absl::Milliseconds(100));
        reply = shop.cluster.TakeFollow(call);
      }
      shop.till.downloader->OnAnswer(delayed[0].id, reply.value().answer,
                                     shop.cluster.now().steady);
      REQUIRE(shop.link.Fetch());
      CHECK(shop.till.Read(Type::kSet, "k").view.values.size() ==
            (is_new_object ? 0 : 1));
    }
  }
}

TEST_CASE("Follow: it waits for a node that is out and has what it has shown") {
  for (const uint32_t partitions : {1u, 4u}) {
    Shop shop(3, partitions);
    Cluster& cluster = shop.cluster;
    shop.Write(AddTo("k", {"old"}));
    cluster.DeliverAll();
    for (const uint32_t peer : {0u, 1u}) cluster.Part(2, peer);
    shop.Write(AddTo("k", {"new"}), 2);
    cluster.network().clear();
    shop.link.Connect(2);
    shop.Follow("");
    cluster.Crash(2);

    Placement without(2, partitions);
    without.SetAbsent({"third"}, {});
    cluster.Place(without);
    shop.link.Connect(0);
    CHECK_FALSE(shop.link.Fetch(absl::Seconds(200)));
    CHECK(shop.LeavesOf("k") == 2);
    const std::string trouble = shop.till.downloader->trouble().ToString();
    CHECK_MESSAGE(trouble.ends_with("be removed: third"), trouble);

    cluster.Place(Placement(2, partitions));  // it is removed
    CHECK(shop.link.Fetch(absl::Seconds(200)));
    CHECK(shop.LeavesOf("k") == 1);
  }
}

TEST_CASE("Follow: it leaves a full owner, unless the others are full too") {
  constexpr SpaceUse kFull = SpaceUse::kRemoval;
  Shop shop(3);
  shop.link.Run(absl::Seconds(3));
  shop.Follow("");
  shop.cluster.disk(0).SetAdmitted(kFull);
  shop.link.Run(absl::Seconds(2));
  shop.Write(AddTo("k", {"x"}), 1);
  shop.link.Run(absl::Seconds(3));
  CHECK(shop.LeavesOf("k") == 1);

  for (uint32_t node = 0; node < 3; ++node) {
    shop.cluster.disk(node).SetAdmitted(kFull);
    shop.cluster.at(node).HandleFullPeers(
        {{NodeId{(node + 1) % 3}, kFull}, {NodeId{(node + 2) % 3}, kFull}});
  }
  shop.link.Run(absl::Seconds(2));
  CHECK(shop.link.Fetch());
}

TEST_CASE("Follow: a read tells absent from not held and from not read yet") {
  Shop shop(1, 4);
  const Subscriptions& book = shop.till.mirror->subscriptions();
  REQUIRE(shop.till.mirror->Subscribe({"b", "cart/"}).ok());
  CHECK(book.HeldOf("b", "cart/1") == Held::kNotReadYet);
  CHECK(book.HeldOf("b", "cart") == Held::kNotHeld);
  CHECK(book.HeldOf("c", "cart/1") == Held::kNotHeld);
  REQUIRE(shop.link.Fetch());
  CHECK(book.HeldOf("b", "cart/1") == Held::kWhole);
  REQUIRE(shop.till.mirror->Subscribe({"b", ""}).ok());
  CHECK(book.HeldOf("b", "cart/1") == Held::kWhole);
  CHECK(book.HeldOf("b", "other") == Held::kNotReadYet);
  REQUIRE(shop.till.mirror->Unsubscribe({"b", "cart/"}).ok());
  CHECK(absl::IsInvalidArgument(shop.till.mirror->Unsubscribe({"b", "cart/"})));
  CHECK(absl::IsInvalidArgument(shop.till.mirror->Subscribe({"", ""})));
  for (size_t i = 1; i < kSubscriptionsMax; ++i) {
    REQUIRE(shop.till.mirror->Subscribe({"c", absl::StrCat(i)}).ok());
  }
  CHECK(absl::IsResourceExhausted(shop.till.mirror->Subscribe({"d", ""})));
}

TEST_CASE("Follow: an edge is sent nothing that a power failure can undo") {
  Shop shop;
  shop.Follow("cart/");
  shop.Write(Count("cart/1", 1));
  REQUIRE(shop.link.Fetch());
  REQUIRE(shop.till.Show(Type::kCounter, "cart/1") == "1");
  const Shard& node = shop.cluster.at(0);
  CHECK(node.ContextOf({}).applied.Minus(node.DurableOf({})).empty());
}

TEST_CASE("Follow: a held call is answered by a change of its keys alone") {
  Shop shop(1, 16);
  shop.Follow("cart/");
  shop.link.Run(absl::Seconds(1));
  const size_t answered = shop.link.answered;
  for (const char* key : {"cars", "cart", "cart0", "a", "z"}) {
    shop.Write(Count(key, 1));
  }
  shop.link.Run(absl::Seconds(20));
  CHECK(shop.link.answered == answered);
  shop.Write(Count("cart/1", 1));
  shop.link.Run(absl::Milliseconds(60));
  CHECK(shop.till.Show(Type::kCounter, "cart/1") == "1");
  shop.link.Run(absl::Seconds(60));
  CHECK(shop.link.answered == answered + 3);  // the change, and two time-outs
}

// RocksDB keeps a mark for each row that was removed, and a scan passes over
// all of them up to its end or its next row. This counts them.
class Graveyard : public replica::ForwardingStorage {
 public:
  using ForwardingStorage::ForwardingStorage;
  absl::Status Scan(
      Family family, absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit)
      override {
    std::string until(end);
    const absl::Status scanned = ForwardingStorage::Scan(
        family, begin, end,
        [&](absl::string_view key, absl::string_view value) {
          if (visit(key, value)) return true;
          until = std::string(key);
          return false;
        });
    for (auto it = removed.lower_bound(std::string(begin));
         family == Family::kRows && it != removed.end() && *it < until; ++it) {
      ++passed;
    }
    return scanned;
  }

  std::set<std::string> removed;
  size_t passed = 0;
};

TEST_CASE("Follow: a comparison passes over each removed row once") {
  Shop shop;
  shop.AddMany("big", 0, 3000);
  shop.Follow("");
  sim::SimDisk& disk = shop.cluster.disk(0);
  const auto before = disk.keys(Family::kRows);
  for (int i = 0; i < 2900; ++i) {
    shop.Write(RemoveFrom("big", {absl::StrFormat("e%06d", i)}));
  }
  shop.cluster.Crash(0);
  sim::SimStorage storage(disk);
  Graveyard graves(storage);
  for (const auto& [key, value] : before) {
    if (!disk.keys(Family::kRows).contains(key)) graves.removed.insert(key);
  }
  const ShardOptions options;
  Shard shard(options, shop.cluster.placement(), {{}, crdt::ActorId{99}},
              graves);
  REQUIRE(shard.Open(shop.cluster.now()).ok());
  FollowAsk ask;
  ask.subscriptions = {{"b", ""}};
  ask.parts = {{}};
  ask.compare =
      shop.till.mirror->rows()
          .PageOf(
              SubscribedKeys(ask.subscriptions), std::nullopt,
              [](const auto&) { return true; }, 1 << 20, WideLeaves::kTotals)
          .value();
  shard.HandleFollow({{}, 1, ask}, shop.cluster.now());
  shard.EndTurn(shop.cluster.now());
  CHECK(graves.passed >= 1000);
  CHECK(graves.passed <= graves.removed.size());
}

TEST_CASE("Follow: a sum goes on from what was added, not from what is shown") {
  Shop shop;
  const crdt::ObjectId counter{"b", "c", Type::kCounter};
  MirrorRows& rows = shop.till.mirror->rows();
  shop.till.Do(Count("c", 1));
  const crdt::Leaf older = rows.objects().Get(counter, {}).value();
  shop.till.Do(Count("c", 20));
  // As after a subscription has ended while only the first one was pending.
  const auto set_back = [&](crdt::Leaf& leaf) {
    leaf = older;
    return absl::OkStatus();
  };
  REQUIRE(rows.Update(counter, {}, crdt::Scope::All(), set_back).ok());
  shop.till.Do(Count("c", 300));
  shop.link.Run(absl::Seconds(1));
  CHECK(shop.cluster.Show(0, Type::kCounter, "c") == "321");
}

TEST_CASE(
    "Follow: an own write stays although it is not kept, and an owner lags") {
  Shop shop(3, 4);
  Till& till = shop.till;
  bool full = false;
  SUBCASE("there was no subscription") {}
  SUBCASE("it followed another partition") {
    REQUIRE(PartitionOf("b", "{x}", 4) != PartitionOf("b", "s", 4));
    shop.Follow("{x}");
  }
  SUBCASE("too many writes were saved") {
    till.download.saved_bytes_max = 1;
    till.Restart();
    shop.link.Connect(0);
    shop.Follow("s");
  }
  SUBCASE("the disk was full") {
    full = true;
    shop.Follow("s");
  }
  shop.cluster.Part(2, 0);
  shop.cluster.Part(2, 1);
  till.Do(AddTo("s", {"tea"}));
  if (full) till.medium().FailCommit(1, absl::ResourceExhaustedError("full"));
  shop.link.Upload();
  shop.cluster.DeliverAll([](const auto& it) { return it.to == NodeId{2}; });
  shop.cluster.network().clear();
  shop.link.Upload();
  REQUIRE(till.counts().writes() == 0);
  if (till.mirror->subscriptions().keys().Has("b", "{x}")) {
    REQUIRE(shop.link.Fetch());
  }
  till.WorkOff(shop.cluster.now());

  till.Restart();
  shop.link.Connect(2);
  REQUIRE(till.mirror->Subscribe({"b", ""}).ok());
  CHECK_FALSE(shop.link.Fetch(absl::Seconds(1)));
  CHECK(till.Show(Type::kSet, "s") == "{tea}");
  shop.link.Connect(0);
  CHECK(shop.link.Fetch());
  CHECK(till.Show(Type::kSet, "s") == "{tea}");
}

TEST_CASE("Follow: each of several nested prefixes wakes its follower") {
  const std::vector<std::string> prefixes = {"",    "a",  "aa", "ab", "aba",
                                             "abc", "ac", "b",  "ba"};
  for (const char* key : {"a", "abb", "abcd", "ad", "b", "c", "0"}) {
    std::deque<FollowCall> line;
    HeldFollows held(line);
    std::set<uint64_t> expected;
    for (uint64_t i = 0; i < prefixes.size(); ++i) {
      FollowCall call;
      call.follower.second = i;
      call.ask.subscriptions = {{"b", prefixes[i]}};
      call.ask.parts = {{PartitionId{3}}};
      held.Hold(std::move(call), absl::ZeroDuration());
      if (absl::StartsWith(key, prefixes[i])) expected.insert(i);
    }
    held.WakeFor(PartitionId{2}, "b", key);
    held.WakeFor(PartitionId{3}, "c", key);
    CHECK(line.empty());
    held.WakeFor(PartitionId{3}, "b", key);
    std::set<uint64_t> woken;
    for (const FollowCall& call : line) woken.insert(call.follower.second);
    CHECK(woken == expected);
  }
}

TEST_CASE("Follow: what was missed costs the bytes of what matters") {
  Shop shop(1, 16);
  shop.Follow("mine/");
  const std::string value(100, 'v');
  for (int i = 0; i < 20'000; ++i) {
    shop.Write(
        WriteTo(absl::StrCat(i % 100 == 0 ? "mine/" : "else/", i), value));
  }
  shop.link.bytes = shop.link.comparisons = 0;
  REQUIRE(shop.link.Fetch());
  CHECK(shop.link.comparisons == 0);
  CHECK(shop.till.Show(Type::kRegister, "mine/19900").size() > value.size());
  CHECK(shop.link.bytes < 2 * value.size() * 200);
}

TEST_CASE("Follow: a large set comes in pages, and one change as one cut") {
  Shop shop;
  shop.AddMany("large", 0, 20'000);
  shop.Follow("");
  CHECK(shop.LeavesOf("large") == 20'000);
  CHECK(shop.link.comparisons >= 20'000 / 1024);
  shop.Write(RemoveFrom("large", {"e012345"}));
  shop.RestartNode();
  shop.link.bytes = 0;
  REQUIRE(shop.link.Fetch());
  CHECK(shop.LeavesOf("large") == 19'999);
  CHECK(shop.link.bytes < 20'000);

  SUBCASE("it goes by the journal") {}
  SUBCASE("it goes by comparing") {
    shop.Write(Count("other", 1));
    shop.RestartNode();
  }
  shop.cluster.Begin(0, {Op(Type::kSet, crdt::Verb::kDelete, "large")});
  shop.cluster.Advance(absl::Seconds(1));
  REQUIRE(shop.link.Fetch());
  CHECK(shop.LeavesOf("large") == 0);
}

TEST_CASE("Follow: a comparison goes on after a restart, and misses nothing") {
  Shop shop;
  shop.AddMany("large", 0, 5000);
  REQUIRE(shop.till.mirror->Subscribe({"b", ""}).ok());
  while (shop.LeavesOf("large") < 2000) shop.link.Run(absl::Milliseconds(1));
  const uint64_t before = shop.LeavesOf("large");
  REQUIRE(before < 5000);
  shop.till.Restart();
  shop.link.Connect(0);
  shop.Write(RemoveFrom("large", {"e000001"}));
  shop.link.bytes = 0;
  REQUIRE(shop.link.Fetch());
  REQUIRE(shop.link.Fetch());
  CHECK(shop.LeavesOf("large") == 4999);
  CHECK(shop.link.bytes < 25 * (5000 - before));
}

TEST_CASE("Follow: rows that repair brings reach the edge") {
  Shop shop(2, 1);
  shop.Write(Count("before", 1));
  shop.cluster.DeliverAll();
  shop.Follow("");
  shop.Write(Count("repaired", 1), 1);
  shop.cluster.network().clear();
  shop.cluster.ForgetLog(1);
  shop.cluster.StartRanges(0, 1);
  shop.cluster.DeliverAll();
  shop.Write(Count("after", 1));
  REQUIRE(shop.link.Fetch());
  CHECK(shop.till.Show(Type::kCounter, "repaired") == "1");
}

TEST_CASE("Follow: a journal position is void after the node restarts") {
  Shop shop;
  shop.Follow("");
  for (int i = 0; i < 5; ++i) shop.Write(Count("old", 1));
  REQUIRE(shop.link.Fetch());
  shop.RestartNode();
  Till other(shop.actors);  // from its call on, the new journal is in use
  TillLink other_link(shop.cluster, other);
  other_link.Connect(0);
  REQUIRE(other.mirror->Subscribe({"b", ""}).ok());
  REQUIRE(other_link.Fetch());
  shop.Write(Count("first", 1));
  for (int i = 0; i < 20; ++i) shop.Write(Count("later", 1));
  REQUIRE(shop.link.Fetch());
  CHECK(shop.till.Show(Type::kCounter, "first") == "1");
}

TEST_CASE("Follow: a batch arrives whole, however small the pages are") {
  Shop shop;
  shop.till.download.page_bytes_min = shop.till.download.page_bytes_max = 1;
  shop.till.Restart();
  shop.Follow("");
  for (int i = 0; i < 5; ++i) {
    shop.cluster.Begin(0, {Count(absl::StrCat("{s}from", i), -1),
                           Count(absl::StrCat("{s}to", i), 1)});
  }
  size_t pages = 0;
  for (int step = 0; step < 50; ++step) {
    shop.link.Download();
    const size_t changed = shop.till.WorkOff(shop.cluster.now()).size();
    CHECK(changed % 2 == 0);
    pages += changed / 2;
    shop.cluster.Advance(absl::Milliseconds(10));
  }
  CHECK(pages == 5);
}

TEST_CASE("Follow: of values that no answer holds, the winner arrives") {
  Shop shop(4);
  shop.Follow("");
  for (uint32_t node = 0; node < 4; ++node) {
    shop.cluster.SetClock(node, absl::Milliseconds(node == 2 ? 100 : 0));
    const char letter = static_cast<char>('a' + node);
    shop.Write(WriteTo("r", std::string(crdt::kValueBytesMax, letter)), node);
  }
  shop.cluster.DeliverAll();
  shop.Write(Count("z", 1));
  REQUIRE(shop.link.Fetch());
  CHECK(shop.till.Read(Type::kRegister, "r").view.values.at(0)[0] == 'c');
  CHECK(shop.till.Show(Type::kCounter, "z") == "1");
}

TEST_CASE("Follow: a device with a full disk takes the answer in later") {
  Shop shop;
  shop.Follow("");
  shop.Write(Count("c", 1));
  shop.till.medium().FailCommit(1, absl::ResourceExhaustedError("it is full"));
  CHECK_FALSE(shop.link.Fetch(absl::Milliseconds(500)));
  CHECK(shop.till.downloader->trouble().message() == "it is full");
  CHECK(shop.till.Show(Type::kCounter, "c") == "0");
  shop.link.Run(absl::Seconds(3));
  CHECK(shop.till.Show(Type::kCounter, "c") == "1");
  CHECK(shop.till.downloader->trouble().ok());
}

TEST_CASE("Follow: what shows nothing on the device is compared too") {
  Shop shop;
  crdt::Operation removal = Op(Type::kRemoveSet, crdt::Verb::kRemove, "s");
  removal.elements = {"x"};
  shop.Follow("");
  shop.Write(removal);
  REQUIRE(shop.link.Fetch());
  ObjectRows& rows = shop.till.mirror->rows().objects();
  REQUIRE(rows.Exists(removal.object).value());
  REQUIRE(shop.till.mirror->Unsubscribe({"b", ""}).ok());
  shop.till.WorkOff(shop.cluster.now());
  CHECK_FALSE(rows.Exists(removal.object).value());
}

TEST_CASE("Follow: rows that no event explains are mended within a day") {
  Shop shop;
  shop.Write(Count("c", 1));
  shop.Follow("");
  MirrorRows& rows = shop.till.mirror->rows();
  const auto nothing = [](FollowedLeaf&) { return absl::OkStatus(); };
  REQUIRE(rows.Replace({{"b", "c", Type::kCounter}, true}, nothing).ok());
  REQUIRE(rows.turn().Commit(CommitMode::kWritten).ok());
  REQUIRE(shop.link.Fetch());
  CHECK(shop.till.Show(Type::kCounter, "c") == "0");
  shop.cluster.Advance(absl::Hours(24));
  REQUIRE(shop.link.Fetch());
  CHECK(shop.till.Show(Type::kCounter, "c") == "1");
}

TEST_CASE("Follow: saved writes are bounded, and go with the subscriptions") {
  Shop shop;
  shop.till.download.saved_bytes_max = 200'000;
  shop.till.Restart();
  shop.link.Connect(0);
  shop.Follow("");
  for (int i = 0; i < 600; ++i) {
    shop.till.Do(WriteTo("r", std::string(1000, 'v')));
  }
  shop.link.Run(absl::Seconds(2));
  const SavedCounts& saved = shop.till.mirror->pending().saved();
  CHECK(shop.till.counts().writes() == 0);
  CHECK(saved.bytes > 0);
  CHECK(saved.bytes <= 200'000);
  REQUIRE(shop.till.mirror->Unsubscribe({"b", ""}).ok());
  shop.till.WorkOff(shop.cluster.now());
  CHECK(shop.till.medium().keys(Family::kLog).empty());
  CHECK(shop.till.medium().keys(Family::kRows).empty());
}

TEST_CASE("Follow: version 1 is refused, unless something else is wrong") {
  Cluster cluster(OwnedByThree(), {});
  cluster.SetFlags({.complete = true, .redis = true});
  FollowAsk ask;
  ask.parts = {{PartitionId{0}}};
  ask.is_version_1 = true;
  for (const uint32_t node : {0U, 3U}) {
    const auto error_for = [&](const char* bucket) {
      ask.subscriptions = {{bucket, ""}};
      const FollowAsk sent = FollowAsk::Decode(ask.Encode()).value();
      return cluster.TakeFollow(cluster.Follow(node, 1, sent))->answer.status();
    };
    CHECK(absl::IsUnavailable(error_for("b")));
    CHECK(absl::StrContains(error_for("b").message(), "upgrade it"));
    CHECK(absl::StrContains(error_for("redis:0").message(), "Redis database"));
  }
}

TEST_CASE("Follow: calls beyond a shard's room are refused, and it returns") {
  Cluster cluster(1);
  FollowAsk ask;
  ask.subscriptions.assign(kSubscriptionsMax, {"b", std::string(4000, 'k')});
  ask.parts = {{PartitionId{0}}};
  ask.wait = absl::Seconds(10);
  for (int round = 0; round < 2; ++round) {
    size_t held = 0;
    std::optional<FollowReply> reply;
    while (!(reply = cluster.TakeFollow(cluster.Follow(0, ++held, ask)))) {
      REQUIRE(held < 100);
    }
    CHECK(held == kFollowsBytesMax / MemoryOf(ask) + 1);
    CHECK(absl::IsResourceExhausted(reply->answer.status()));
    cluster.Advance(absl::Seconds(11));
  }
}

TEST_CASE(
    "Follow: a question about keys outside of its subscriptions is none") {
  FollowAsk ask;
  ask.subscriptions = {{"b", "mine/"}};
  ask.parts = {{PartitionId{0}}};
  ask.compare.emplace().cuts = {{{"b", "mine/1", Type::kSet}, {}, 7}};
  CHECK(FollowAsk::Decode(ask.Encode()).value() == ask);
  ask.compare->cuts.push_back({{"b", "yours/1", Type::kSet}, {}, 7});
  CHECK(absl::StrContains(FollowAsk::Decode(ask.Encode()).status().message(),
                          "outside the subscriptions"));
}

}  // namespace
}  // namespace dovetail::replica

// A watch of names: each change at least once, whatever becomes of the node
// that serves it, of the journals and of the watching process.
#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "replica/follow/name_watch.h"
#include "replica/hash.h"
#include "tests/replica/cluster.h"
#include "tests/replica/random_operation.h"

namespace dovetail::replica {
namespace {

using Keys = std::set<std::string>;

class Watching {
 public:
  explicit Watching(Cluster& cluster) : cluster_(cluster) { Restart(); }

  // Another process goes on from the last cursor that was handed out.
  void Restart() {
    watch_ = std::make_unique<NameWatch>(Subscription{"b", "cart/"},
                                         cluster_.placement().partitions(),
                                         FollowerOptions());
    if (!cursor.empty()) REQUIRE(watch_->Resume(cursor).ok());
    Connect(gateway_);
  }
  void Connect(uint32_t node) {
    gateway_ = node;
    follower_ = cluster_.NewFollower();
    calls_.clear();
    watch_->follower().OnLinkChanged();
  }
  void Run(absl::Duration time) {
    for (const auto end = now() + time; now() < end;) {
      std::erase_if(calls_, [this](const auto& it) { return Hear(it); });
      for (const NumberedAsk& call : watch_->Next(now())) {
        calls_[call.id] = cluster_.Follow(gateway_, follower_, call.ask);
      }
      cluster_.DeliverAll();
      cluster_.Advance(absl::Milliseconds(20));
    }
  }
  Keys TakeNamed(absl::Duration within = absl::Seconds(1)) {
    Run(within);
    return std::exchange(named, {});
  }

  Keys named;           // since changes were last missed
  Keys named_at_level;  // the same, when it last caught up
  std::map<std::string, crdt::EventSet> seen;  // when a key was named
  std::string cursor;
  bool missed = false;
  bool level = false;

 private:
  absl::Duration now() const { return cluster_.now().steady; }
  bool Hear(const std::pair<const uint64_t, RequestId>& call) {
    const auto reply = cluster_.TakeFollow(call.second);
    if (!reply) return false;
    const auto news = watch_->OnAnswer(call.first, reply->answer, now());
    if (!news) return true;
    if (news->missed) named.clear();
    for (const crdt::ObjectId& object : news->objects) {
      named.insert(object.key);
      for (const SessionToken& token : news->seen) {
        if (token.partition == PartitionOf("b", object.key, token.partitions)) {
          seen[object.key].UnionWith(token.events);
        }
      }
    }
    cursor = watch_->Cursor();
    missed = missed || news->missed;
    if (news->level && (!level || news->missed)) named_at_level = named;
    level = news->level;
    return true;
  }

  Cluster& cluster_;
  std::unique_ptr<NameWatch> watch_;
  uint32_t gateway_ = 0;
  uint64_t follower_ = 0;
  std::map<uint64_t, RequestId> calls_;
};

TEST_CASE("Watch: what is there, then what changes, and nothing else") {
  Cluster cluster(1, 4);
  REQUIRE(cluster.Write(0, Count("cart/1", 1)).ok());
  REQUIRE(cluster.Write(0, AddTo("cart/2", {"x"})).ok());
  Watching watching(cluster);
  CHECK(watching.TakeNamed() == Keys{"cart/1", "cart/2"});
  CHECK(watching.level);
  REQUIRE(cluster.Write(0, Count("other", 1)).ok());
  REQUIRE(cluster.Write(0, RemoveFrom("cart/2", {"x"})).ok());
  CHECK(watching.TakeNamed(absl::Milliseconds(60)) == Keys{"cart/2"});
  REQUIRE(cluster.Write(0, Count("cart/3", 1)).ok());
  watching.Restart();
  CHECK(watching.TakeNamed() == Keys{"cart/3"});
  CHECK(watching.TakeNamed(absl::Minutes(1)).empty());
  CHECK_FALSE(watching.missed);
}

TEST_CASE("Watch: another owner tells what the lost one had not told") {
  Cluster cluster(3);
  Watching watching(cluster);
  REQUIRE(cluster.Write(0, AddTo("cart/1", {"x"})).ok());
  REQUIRE(cluster.Write(0, AddTo("cart/2", {"x"})).ok());
  CHECK(watching.TakeNamed() == Keys{"cart/1", "cart/2"});
  REQUIRE(cluster.Write(0, RemoveFrom("cart/1", {"x"})).ok());
  cluster.DeliverAll();
  cluster.Crash(0);
  watching.Connect(1);
  CHECK(watching.TakeNamed() == Keys{"cart/1"});
  CHECK_FALSE(watching.missed);
}

TEST_CASE("Watch: where no journal reaches it says so, and names all") {
  Cluster cluster(1);
  Watching watching(cluster);
  REQUIRE(cluster.Write(0, Count("cart/1", 1)).ok());
  CHECK(watching.TakeNamed() == Keys{"cart/1"});
  REQUIRE(cluster.Write(0, Count("cart/2", 1)).ok());
  cluster.Crash(0);
  REQUIRE(cluster.Start(0).ok());
  watching.Connect(0);
  CHECK(watching.TakeNamed() == Keys{"cart/1", "cart/2"});
  CHECK(watching.missed);
}

TEST_CASE("Watch: a gap in one partition is followed by the names of all") {
  for (const bool resumes : {false, true}) {
    CAPTURE(resumes);
    Cluster cluster(1, 16);
    Keys all;
    for (int i = 0; i < 100; ++i) all.insert(absl::StrCat("cart/", i));
    for (const std::string& key : all)
      REQUIRE(cluster.Write(0, AddTo(key, {"x"})).ok());
    Watching watching(cluster);
    CHECK(watching.TakeNamed() == all);
    REQUIRE(cluster.Write(0, RemoveFrom("cart/7", {"x"})).ok());
    all.erase("cart/7");
    cluster.Crash(0);
    REQUIRE(cluster.Start(0).ok());
    resumes ? watching.Restart() : watching.Connect(0);
    watching.Run(absl::Seconds(2));
    CHECK(watching.missed);
    CHECK(watching.level);
    CHECK(watching.named_at_level == all);
  }
}

TEST_CASE("Watch: a cursor of other keys, or a part of one, is refused") {
  Cluster cluster(1, 4);
  Watching watching(cluster);
  watching.Run(absl::Seconds(1));
  const std::string& cursor = watching.cursor;
  const auto refuses = [](const char* prefix, uint32_t partitions,
                          absl::string_view bytes) {
    return absl::IsInvalidArgument(
        NameWatch({"b", prefix}, partitions, {}).Resume(bytes));
  };
  CHECK_FALSE(refuses("cart/", 4, cursor));
  CHECK(refuses("cart", 4, cursor));
  CHECK(refuses("cart/", 8, cursor));
  for (size_t size = 0; size < cursor.size(); ++size) {
    CHECK(refuses("cart/", 4, cursor.substr(0, size)));
  }
}

TEST_CASE("Watch: each write is named with a session that shows it") {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    ShardOptions options;
    if (seed % 2 == 0) options.journal_bytes_max = 512;
    Cluster cluster(3, 4, options);
    Watching watching(cluster);
    std::map<std::string, crdt::EventSet> written;
    for (int step = 0; step < 150; ++step) {
      const auto node = static_cast<uint32_t>(rng.Below(3));
      const uint64_t kind = rng.Below(20);
      if (kind < 10) {
        const std::string key = absl::StrCat("cart/", rng.Below(40));
        REQUIRE(cluster.Write(node, Count(key, 1)).ok());
        written[key].UnionWith(
            cluster.at(node).ContextOf(PartitionOf("b", key, 4)).applied);
      } else if (kind == 10) {
        cluster.Part(node, (node + 1) % 3);
      } else if (kind < 13) {
        cluster.Meet(node, (node + 1) % 3);
      } else if (kind == 13) {
        watching.Restart();
      } else if (kind == 14) {
        cluster.Crash(node);
        REQUIRE(cluster.Start(node).ok());
        watching.Connect(static_cast<uint32_t>(rng.Below(3)));
      } else {
        watching.Run(absl::Milliseconds(20 * (1 + rng.Below(5))));
      }
    }
    for (uint32_t node = 0; node < 3; ++node)
      cluster.Meet(node, (node + 1) % 3);
    watching.Run(absl::Seconds(60));
    for (const auto& [key, events] : written) {
      const std::string name = key;
      CHECK_MESSAGE(events.IsSubsetOf(watching.seen[key]), name);
    }
  }
}

}  // namespace
}  // namespace dovetail::replica

// Partitions that thousands have written to: what their contexts cost on the
// wire and on the disk, and what becomes of messages whose base is lost.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/dot.h"
#include "crdt/query.h"
#include "crdt/type.h"
#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/request.h"
#include "replica/shard/abridger.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using Block = std::function<bool(const Cluster::InFlight&)>;

template <class Body>
bool Is(const Cluster::InFlight& item) {
  return std::holds_alternative<Body>(item.message.body);
}

struct Crowd {
  explicit Crowd(uint32_t partitions = 1, int writers = 2000)
      : cluster(2, partitions) {
    for (int i = 0; i < writers; ++i) {
      Write();
      cluster.DeliverAll();
    }
    Live(4);
    intervals = 0;
  }
  // As somebody new.
  void Write() {
    const crdt::ActorId actor = crdt::MakeActorId(
        crdt::ActorKind::kSession, ++written * 0x9E3779B97F4A7C15u);
    const crdt::SessionWriter::Prepared prepared{
        {{actor, 1}, {}}, {AddTo(absl::StrCat("k", written), {"x"})}, {}};
    REQUIRE(cluster.WriteOnce(0, prepared).ok());
  }
  // Counts what travels; what `lose` says does not.
  void Carry(const Block& lose = nullptr) {
    while (!cluster.network().empty()) {
      Cluster::InFlight& item = cluster.network().front();
      if (lose && lose(item)) {
        cluster.network().pop_front();
        continue;
      }
      const crdt::EventSet* const applied = EventsIn(item.message).applied;
      if (applied != nullptr) intervals += applied->interval_count();
      cluster.Deliver(0);
    }
  }
  void Live(int seconds, const Block& lose = nullptr) {
    for (int i = 0; i < 10 * seconds; ++i) {
      cluster.Advance(absl::Milliseconds(100));
      Carry(lose);
    }
  }
  int64_t LogsInUse() {
    return std::ranges::count_if(cluster.at(0).Digests(), [](const auto& it) {
      return it.log_entries > 0;
    });
  }
  // At the node that may lack the last write, from both.
  RequestId ReadLast() {
    crdt::ReadSpec spec;
    spec.object = {"b", absl::StrCat("k", written), crdt::Type::kSet};
    return cluster.BeginRead(1, spec, Cluster::R(2));
  }
  std::string Shown(RequestId read) {
    return crdt::ToString(
        std::get<ReadReply>(cluster.Take(read).value().body.value())
            .result.view);
  }
  uint64_t Whole(uint32_t node) {
    return cluster.at(node).stats().whole_summaries;
  }

  Cluster cluster;
  uint64_t written = 0;
  size_t intervals = 0;
};

TEST_CASE("Many writers: summaries and answers have only what has changed") {
  Crowd crowd;
  for (int second = 0; second < 20; ++second) {
    crowd.Write();
    const RequestId read = crowd.ReadLast();
    crowd.Carry(Is<Replicate>);
    CHECK(crowd.Shown(read) == "{x}");
    crowd.Live(1);
  }
  CHECK(crowd.intervals < 500);
  CHECK(crowd.cluster.Differences() == "");
}

TEST_CASE("Many writers: an answer may overtake the summary before it") {
  Crowd crowd;
  crowd.Write();
  crowd.cluster.network().clear();
  crowd.cluster.Advance(absl::Seconds(1));
  const RequestId read = crowd.ReadLast();
  crowd.cluster.DeliverAll(Is<Summary>);
  CHECK(crowd.Shown(read) == "{x}");
  CHECK(crowd.cluster.at(1).stats().bases_unknown == 0);
}

TEST_CASE("Many writers: a lost base costs one whole summary, and no write") {
  Crowd crowd;
  const uint64_t whole = crowd.Whole(0);
  crowd.Write();
  crowd.Live(1, [](const Cluster::InFlight&) { return true; });
  crowd.Write();
  crowd.Live(3, Is<Replicate>);
  CHECK(crowd.Whole(0) == whole + 1);
  CHECK(crowd.cluster.Differences() == "");
}

TEST_CASE("Many writers: after a start whole summaries come one by one") {
  Crowd crowd(64, 40'000);
  crowd.cluster.Crash(1);
  REQUIRE(crowd.cluster.Start(1).ok());
  std::set<PartitionId> told;
  const Block note = [&](const Cluster::InFlight& item) {
    if (item.to == NodeId{1} &&
        std::holds_alternative<Summary>(item.message.body))
      told.insert(item.message.partition);
    return false;
  };
  crowd.Carry(note);
  CHECK(told.size() < 50);
  crowd.cluster.Advance(absl::Milliseconds(100));
  crowd.Carry(note);
  CHECK(told.size() == 64);
}

TEST_CASE("Many writers: the logs of many idle partitions go within seconds") {
  Crowd crowd(16, 30'000);
  for (const PartitionDigest& digest : crowd.cluster.at(0).Digests()) {
    CHECK(digest.log_entries == 0);
  }
}

TEST_CASE("Many writers: a write now and then is no checkpoint each time") {
  Crowd crowd;
  std::set<std::string> checkpoints;
  for (int i = 0; i < 20; ++i) {
    crowd.Write();
    crowd.Live(3);
    checkpoints.insert(
        crowd.cluster.disk(0).keys(Family::kMeta).at(CheckpointKey({})));
  }
  CHECK(checkpoints.size() <= 4);
  CHECK(
      crowd.cluster.Settle().has_value());  // the logs are emptied all the same
}

TEST_CASE("Many writers: a round of summaries is spread over its second" *
          doctest::test_suite("full")) {
  int writers = 2000;
  size_t at_once = 16;
  SUBCASE("some") {}
  SUBCASE("very many") {
    writers = 100'000;
    at_once = 4;
  }
  Crowd crowd(256, writers);
  for (int i = 0; i < 3000; ++i) crowd.Write();
  crowd.Carry();
  std::set<PartitionId> told;
  for (int ms = 0; ms < 1000; ms += 10) {
    crowd.cluster.Advance(absl::Milliseconds(10));
    size_t summaries = 0;
    for (const Cluster::InFlight& item : crowd.cluster.network()) {
      if (!Is<Summary>(item) || item.from != NodeId{0}) continue;
      ++summaries;
      told.insert(item.message.partition);
    }
    CHECK(summaries <= at_once);
    crowd.Carry();
  }
  CHECK(told.size() == 256);
}

TEST_CASE("Many writers: idle logs are emptied a few at a time") {
  Crowd crowd(256, 0);
  for (int i = 0; i < 400; ++i) crowd.Write();
  REQUIRE(crowd.LogsInUse() > 150);
  for (int ms = 0; ms < 6000; ms += 50) {
    const auto before = crowd.LogsInUse();
    crowd.cluster.Advance(absl::Milliseconds(50));
    crowd.Carry();
    CHECK(before - crowd.LogsInUse() <= 16);
  }
  CHECK(crowd.LogsInUse() == 0);
}

TEST_CASE("Many writers: after a start the checkpoints do not come at once") {
  Crowd crowd(4, 8000);
  crowd.cluster.Crash(0);
  REQUIRE(crowd.cluster.Start(0).ok());
  for (int i = 0; i < 40; ++i) crowd.Write();
  std::set<int64_t> counts;
  for (int second = 0; second < 25; ++second) {
    crowd.Live(1);
    counts.insert(crowd.LogsInUse());
  }
  CHECK(counts == std::set<int64_t>{0, 1, 2, 3, 4});
}

}  // namespace
}  // namespace dovetail::replica

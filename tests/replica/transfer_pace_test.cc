// How fast data may move, by what requests take.
#include "replica/measure/transfer_pace.h"

#include <algorithm>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "doctest/doctest.h"
#include "replica/measure/request_window.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr uint64_t kMost = 32 << 20;
constexpr uint64_t kLeast = 256 << 10;
constexpr RequestTimes kQuick{100, absl::Milliseconds(2)};
constexpr RequestTimes kSlow{100, absl::Milliseconds(60)};
constexpr RequestTimes kNone{};

// What moves all the time, and the look that follows.
class Moving {
 public:
  explicit Moving(const ShardOptions& options = {}, uint32_t shards = 1)
      : options_(options), pace_(options_, shards) {}

  uint64_t After(const RequestTimes& times, int looks = 1) {
    for (int i = 0; i < looks; ++i) {
      pace_.Moved(1, 1, absl::ZeroDuration());
      pace_.OnRequestTimes(times);
    }
    return pace_.bytes_per_second();
  }
  TransferPace& pace() { return pace_; }

 private:
  const ShardOptions options_;
  TransferPace pace_;
};

TEST_CASE("Pace: who never measures has the limit alone") {
  const ShardOptions options;
  TransferPace pace(options, 2);
  CHECK(pace.bytes_per_second() == kMost / 2);
  pace.Moved(1, kMost / 2, absl::Seconds(7));
  CHECK(pace.free_at() == absl::Seconds(8));
  // What was free meanwhile is not saved up.
  pace.Moved(1, kMost / 4, absl::Seconds(20));
  CHECK(pace.free_at() == absl::Seconds(20) + absl::Milliseconds(500));
  // Many small rows take longer than their bytes.
  pace.Moved(kMost / 256, 1000, absl::Seconds(30));
  CHECK(pace.free_at() == absl::Seconds(32));
}

TEST_CASE("Pace: what begins to move begins slowly, and gets to the limit") {
  Moving moving;
  moving.pace().OnRequestTimes(kQuick);  // nothing has moved
  CHECK(moving.After(kQuick) == kLeast * 3 / 2);
  CHECK(moving.After(kQuick, 20) == kMost);
  CHECK(moving.pace().yields() == 0);
  // A partition is done, and the next one begins a round later.
  moving.pace().Moved(1, 1, absl::Seconds(2));
  CHECK(moving.pace().bytes_per_second() == kMost);
  moving.pace().Moved(1, 1, absl::Seconds(10));
  CHECK(moving.pace().bytes_per_second() == kLeast);
}

TEST_CASE("Pace: it exceeds the limit only while requests do not notice") {
  constexpr RequestTimes kNoticed{100, absl::Milliseconds(4)};
  ShardOptions options;
  options.transfer_uses_spare_capacity = true;
  Moving moving(options);
  moving.pace().OnRequestTimes(kQuick);  // the usual
  for (const RequestTimes& unnoticed : {kNone, kQuick}) {
    CHECK(moving.After(unnoticed, 30) > 16 * kMost);
    CHECK(moving.After(kNoticed) == kMost);
    CHECK(moving.After(kNoticed, 30) == kMost);
  }
  CHECK(moving.After(kNone, 30) > 16 * kMost);
  CHECK(moving.After(kSlow) == kMost / 2);
  CHECK(moving.After(kSlow, 7) == kLeast);
}

TEST_CASE("Pace: only a shard without requests skips the slow start") {
  ShardOptions options;
  options.transfer_uses_spare_capacity = true;
  for (const RequestTimes& times : {kNone, kQuick}) {
    Moving moving(options);
    moving.pace().OnRequestTimes(times);
    CHECK((moving.After(times) > kMost) == (times.requests == 0));
  }
}

constexpr size_t kChunkBytes = 4096;

// In bytes, of a bootstrap in which each answer takes `delay`.
size_t LargestAnswer(const RequestTimes& source, const RequestTimes& receiver,
                     absl::Duration delay) {
  ShardOptions options;
  options.transfer_uses_spare_capacity = true;
  options.range_chunk_bytes = kChunkBytes;
  Cluster cluster(2, 1, options);
  cluster.Part(0, 1);
  for (int i = 0; i < 400; ++i) {
    REQUIRE(
        cluster.Write(0, WriteTo(absl::StrCat(i), std::string(500, 'v'))).ok());
  }
  cluster.network().clear();
  cluster.ForgetLog(0);
  cluster.Meet(0, 1);
  size_t largest = 0;
  for (int i = 0; i < 10'000 && cluster.at(1).stats().range_syncs_done == 0;
       ++i) {
    cluster.at(0).HandleRequestTimes(source);
    cluster.at(1).HandleRequestTimes(receiver);
    cluster.Advance(delay);
    for (size_t left = cluster.network().size(); left > 0; --left) {
      const auto& body = cluster.network().front().message.body;
      if (const auto* answer = std::get_if<RangeAnswer>(&body))
        largest = std::max(largest, BytesOf(answer->parts));
      cluster.Deliver(0);
    }
  }
  REQUIRE(cluster.at(1).stats().range_syncs_done == 1);
  return largest;
}

TEST_CASE("Pace: answers grow only between idle nodes on a fast link") {
  constexpr absl::Duration kFast = absl::Milliseconds(2);
  CHECK(LargestAnswer(kNone, kNone, kFast) > 4 * kChunkBytes);
  CHECK(LargestAnswer(kQuick, kNone, kFast) < 2 * kChunkBytes);
  CHECK(LargestAnswer(kNone, kQuick, kFast) < 2 * kChunkBytes);
  CHECK(LargestAnswer(kNone, kNone, absl::Milliseconds(100)) < 2 * kChunkBytes);
}

// How many rows move in that time, a thousand at once, with looks between.
uint64_t RowsMovedIn(absl::Duration time, uint32_t shards,
                     const RequestTimes& after_rows,
                     const RequestTimes& between) {
  const ShardOptions options;
  TransferPace pace(options, shards);
  pace.OnRequestTimes(kQuick);
  uint64_t rows = 0;
  bool moved = false;
  for (absl::Duration now; now < time; now += absl::Milliseconds(1)) {
    if (pace.free_at() <= now) {
      pace.Moved(1'000, 1'000, now);
      rows += 1'000;
      moved = true;
    }
    if (now % absl::Milliseconds(250) != absl::ZeroDuration()) continue;
    pace.OnRequestTimes(moved ? after_rows : between);
    moved = false;
  }
  return rows;
}

// Each look at which nothing had moved set it back to the minimum, at which a
// thousand rows wait for four looks, or more where there are more shards.
TEST_CASE("Pace: who moves alone has what the other shards leave") {
  const ShardOptions options;
  const auto moving = std::make_shared<MovingShards>(4);
  TransferPace one(options, 4, 0, moving);
  TransferPace other(options, 4, 3, moving);
  CHECK(one.bytes_per_second() == kMost / 4);
  one.Moved(1, 1, absl::Seconds(10));
  CHECK(one.bytes_per_second() == kMost);
  other.Moved(1, 1, absl::Seconds(10.5));
  CHECK(other.bytes_per_second() == kMost / 2);
  one.Moved(1, 1, absl::Seconds(10.6));
  CHECK(one.bytes_per_second() == kMost / 2);
  one.Moved(1, 1, absl::Seconds(12));
  CHECK(one.bytes_per_second() == kMost);
  // Requests come first, whoever moves.
  one.OnRequestTimes(kQuick);
  for (int i = 0; i < 3; ++i) {
    one.Moved(1, 1, absl::Seconds(12));
    one.OnRequestTimes(kSlow);
  }
  CHECK(one.bytes_per_second() == kMost / 8);
  one.Moved(1, 1, absl::Seconds(12.1));
  CHECK(one.bytes_per_second() == kMost / 8);
}

TEST_CASE("Pace: to wait because of the pace is no rest") {
  for (const uint32_t shards : {1u, 2u, 16u}) {
    CAPTURE(shards);
    const uint64_t rows =
        RowsMovedIn(absl::Seconds(10), shards, kQuick, kQuick);
    // All but the first three seconds at 32 MiB a second of 256 bytes a row.
    CHECK(rows * shards > 6 * 131'000);
    CHECK(rows * shards < 9 * 131'000);
  }
}

TEST_CASE("Pace: while requests feel each step, steps stay at the minimum") {
  // Nobody is slow between the steps.
  const uint64_t rows = RowsMovedIn(absl::Seconds(20), 2, kSlow, kQuick);
  CHECK(rows <= 12'000);
  CHECK(rows >= 8'000);
}

TEST_CASE("Pace: what waits does so by the rate of now") {
  Moving moving;
  moving.pace().OnRequestTimes(kQuick);
  moving.pace().Moved(1, 2 * kLeast, absl::Seconds(1));
  CHECK(moving.pace().free_at() == absl::Seconds(3));
  CHECK(moving.pace().AskAgainAt(absl::Seconds(1)) ==
        absl::Milliseconds(1'250));
  for (int i = 0; i < 3; ++i) moving.pace().OnRequestTimes(kQuick);
  CHECK(moving.pace().free_at() < absl::Milliseconds(1'600));
  // What is not paid for yet is paid for with what comes.
  moving.pace().Moved(1, kLeast, absl::Seconds(1));
  CHECK(moving.pace().free_at() > absl::Milliseconds(1'850));
}

TEST_CASE(
    "Pace: it halves while requests take longer than usual, and no more "
    "than to the minimum") {
  Moving moving;
  moving.pace().OnRequestTimes(kQuick);
  moving.After(kQuick, 20);
  CHECK(moving.After(kSlow) == kMost / 2);
  CHECK(moving.After(kSlow) == kMost / 4);
  CHECK(moving.After(kQuick) == kMost * 3 / 8);
  CHECK(moving.After(kSlow, 10) == kLeast);
  CHECK(moving.pace().yields() == 12);
}

TEST_CASE("Pace: below the floor, or with nothing asked, nothing is slow") {
  Moving moving;
  moving.pace().OnRequestTimes({100, absl::Microseconds(100)});
  // A hundred times what is usual, and yet hardly anything.
  CHECK(moving.After({100, absl::Milliseconds(10)}, 20) == kMost);
  CHECK(moving.After(kNone, 3) == kMost);
}

TEST_CASE("Pace: a node whose requests are slow anyway does not crawl") {
  SUBCASE("seen while nothing moved") {
    Moving moving;
    for (int i = 0; i < 20; ++i) moving.pace().OnRequestTimes(kSlow);
    CHECK(moving.After(kSlow, 20) == kMost);
    // It yields to what is slow for it.
    CHECK(moving.After({100, absl::Milliseconds(130)}) == kMost / 2);
  }
  SUBCASE("never seen but while something moved") {
    Moving moving;
    CHECK(moving.After(kSlow, 8) == kLeast);
    CHECK(moving.After(kSlow, 40) == kMost);
  }
}

TEST_CASE("Pace: without a limit it begins slowly and yields as well") {
  ShardOptions options;
  options.transfer_bytes_per_second = 0;
  Moving moving(options);
  CHECK(moving.pace().bytes_per_second() == 0);
  moving.pace().Moved(1, 1 << 30, absl::ZeroDuration());
  CHECK(moving.pace().free_at() == absl::ZeroDuration());
  moving.pace().OnRequestTimes(kNone);
  moving.pace().OnRequestTimes(kQuick);
  moving.pace().Moved(1, 1, absl::Seconds(10));
  CHECK(moving.pace().bytes_per_second() == kLeast);
  const uint64_t fast = moving.After(kQuick, 60);
  CHECK(fast > 10 * kMost);
  CHECK(moving.After(kSlow) == fast / 2);
}

TEST_CASE("Pace: an infinite floor means that nothing ever yields") {
  ShardOptions options;
  options.transfer_yield_floor = absl::InfiniteDuration();
  Moving moving(options);
  moving.pace().OnRequestTimes(kQuick);
  CHECK(moving.After(kSlow, 5) == kMost);
}

TEST_CASE("Pace: a log that is streamed waits for its time") {
  ShardOptions options;
  options.sync_chunk_bytes = 20'000;
  Cluster cluster(2, 1, options);
  cluster.Part(0, 1);
  const std::string large(1000, 'v');
  for (int i = 0; i < 400; ++i) {
    REQUIRE(cluster.Write(0, AddTo("k", {absl::StrCat(i, large)})).ok());
  }
  cluster.network().clear();
  cluster.at(0).HandleRequestTimes(kQuick);
  cluster.Meet(0, 1);
  cluster.DeliverAll();
  // No time has passed: all but the first of it waits.
  CHECK(cluster.at(1).Digests()[0].events < 400);
  // Once it goes on, a tenth of a second: 4 MiB a second, for what a peer
  // missed. At the minimum of transfers to new owners it were 1.6 s.
  const uint64_t first = cluster.at(1).Digests()[0].events;
  int steps = 0;
  for (int i = 0; i < 1000 && cluster.at(1).Digests()[0].events < 400; ++i) {
    cluster.Advance(absl::Milliseconds(5));
    cluster.DeliverAll();
    steps += cluster.at(1).Digests()[0].events > first ? 1 : 0;
  }
  CHECK(steps <= 40);
  CHECK(cluster.at(1).Digests()[0].events == 400);
}

// Three deltas of a thousand elements came as one message, which took a turn of
// tens of milliseconds.
TEST_CASE("Pace: of a log a thousand elements are a thousand rows") {
  Cluster cluster(2);
  cluster.Part(0, 1);
  for (int i = 0; i < 6; ++i) {
    std::vector<std::string> elements;
    for (int j = 0; j < 1'000; ++j) elements.push_back(absl::StrCat(i, "-", j));
    REQUIRE(cluster.Write(0, AddTo("k", std::move(elements))).ok());
  }
  cluster.network().clear();
  cluster.at(0).HandleRequestTimes(kQuick);
  cluster.Meet(0, 1);
  size_t most = 0;
  cluster.DeliverAll([&](const Cluster::InFlight& item) {
    const auto* sync = std::get_if<SyncDeltas>(&item.message.body);
    if (sync != nullptr) most = std::max(most, sync->deltas.size());
    return false;
  });
  CHECK(most == 1);
  // A quarter of a megabyte each, as the pace counts.
  CHECK(cluster.at(1).Digests()[0].events < 6'000);
}

TEST_CASE("Request window: the 99th percentile of a quarter of a second") {
  RequestWindow window;
  absl::Duration now = absl::Seconds(100);
  auto times = window.Look(now);  // the first one begins
  REQUIRE(times.has_value());
  CHECK(times->requests == 0);
  for (int i = 1; i <= 200; ++i) window.Add(absl::Milliseconds(i));
  CHECK_FALSE(window.Look(now + absl::Milliseconds(249)).has_value());
  times = window.Look(now + absl::Milliseconds(250));
  REQUIRE(times.has_value());
  CHECK(times->requests == 200);
  CHECK(times->p99 == absl::Milliseconds(199));
  // Nothing of it is left.
  window.Add(absl::Milliseconds(3));
  times = window.Look(now + absl::Milliseconds(500));
  REQUIRE(times.has_value());
  CHECK(times->requests == 1);
  CHECK(times->p99 == absl::Milliseconds(3));
}

TEST_CASE("Request window: more than it keeps are counted all the same") {
  RequestWindow window;
  window.Look(absl::ZeroDuration());
  for (int i = 0; i < 10'000; ++i) window.Add(absl::Milliseconds(5));
  const auto times = window.Look(absl::Seconds(1));
  REQUIRE(times.has_value());
  CHECK(times->requests == 10'000);
  CHECK(times->p99 == absl::Milliseconds(5));
}

}  // namespace
}  // namespace dovetail::replica

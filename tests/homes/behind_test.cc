// An owner that is far behind holds up no command while it catches up.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/homes/story.h"
#include "tests/replica/random_operation.h"
#include "tests/sim/workloads/devices.h"

namespace dovetail::homes {
namespace {

enum class Absence : uint8_t { kDead, kCutOff };

// Node 0, the first owner and the last home that it knows of, is back without
// the write that made `n` 1. Node 3 owns nothing.
struct Behind : Story {
  Behind(uint64_t seed, Absence absence)
      : Story({.seed = seed,
               .nodes = 4,
               .owners = {{0, 1, 2}},
               .strict = seed % 2 == 0}) {
    REQUIRE(Do(3, "set n 0") == "+OK");
    absence == Absence::kDead ? Kill(0, /*power=*/false) : SetCut(true);
    Starve(0, true);
    RunFor(absl::Seconds(1));
    REQUIRE(Do(1, "incr n") == ":1");
    absence == Absence::kDead ? Start(0) : SetCut(false);
    RunFor(absl::Seconds(1));
  }
};

TEST_CASE("Behind: an owner that returns leaves the home to the others") {
  replica::RunSeeds("Behind: an owner that returns*", 4, [](uint64_t seed) {
    for (const Absence absence : {Absence::kDead, Absence::kCutOff}) {
      for (size_t first = 0; first < 4; ++first) {
        CAPTURE(absence);
        CAPTURE(first);
        Behind story(seed, absence);
        for (size_t i = 0; i < 12; ++i) {
          const absl::Duration sent = story.now();
          REQUIRE(story.Do((first + i) % 4, "incr n") ==
                  absl::StrCat(":", i + 2));
          CHECK(story.now() - sent < absl::Milliseconds(100));
          story.RunFor(story.Between(0, 1500));
        }
        CHECK(story.shard(0).stats().deltas_applied <= 3);  // with two intents
      }
    }
  });
}

TEST_CASE("Behind: when the home dies, the third owner answers reads") {
  replica::RunSeeds("Behind: when the home dies*", 4, [](uint64_t seed) {
    for (const size_t first : {0u, 2u, 3u}) {
      CAPTURE(first);
      Behind story(seed, Absence::kCutOff);
      story.Kill(1, /*power=*/false);
      CHECK(story.Do(first, "get n") == "$1 1");
      for (const size_t node : {0u, 2u, 3u}) {
        CHECK(story.Do(node, "get n") == "$1 1");
      }
      story.Starve(0, false);
      story.RunFor(absl::Seconds(10));
      CHECK(story.Do(first, "incr n") == ":2");
    }
  });
}

TEST_CASE("Behind: a claim that does not catch up is given up in time") {
  replica::RunSeeds("Behind: a claim*", 10, [](uint64_t seed) {
    Story story({.seed = seed, .owners = {{0, 1, 2}}, .strict = seed % 2 == 0});
    REQUIRE(story.Do(0, "set n 0") == "+OK");
    story.SetCut(true);
    REQUIRE(story.Do(1, "incr n") == ":1");
    story.SetCut(false);
    story.Starve(0, true);
    REQUIRE(story.Do(1, "incr n") == ":2");
    story.Kill(1, /*power=*/false);
    CHECK(story.Do(seed % 4 < 2 ? 0 : 2, "get n") == "$1 2");
  });
}

TEST_CASE("Behind: a new owner confirms reads before it can adopt a fold") {
  Story story({.nodes = 4, .owners = {{0, 1, 2}}, .folds = true});
  const auto keep_reading = [&story] {
    for (int i = 0; i < 100; ++i) {
      story.RunFor(absl::Milliseconds(100));
      REQUIRE(story.Do(0, "get n") == "$1 1");
    }
  };
  story.shard(0).HandleFlags({.redis = true});
  for (int i = 0; i < 10; ++i)
    REQUIRE(story.Ask(0, IncrementByNewWriter(story, "c")).body.ok());
  REQUIRE(story.Do(0, "incr n") == ":1");
  keep_reading();
  story.Starve(3, true);
  story.ChangeRing({{0, 1, 3}});
  keep_reading();
  story.shard(0).HandleFlags({true, true, replica::FeatureSet::All()});
  keep_reading();
  REQUIRE(story.shard(1).stats().folded_intervals == 11);  // with INCR's writer
  story.Kill(1, /*power=*/false);
  keep_reading();
}

TEST_CASE("Behind: two that lack each other's writes find a home") {
  replica::RunSeeds("Behind: two*", 10, [](uint64_t seed) {
    Story story({.seed = seed, .owners = {{0, 1, 2}}, .strict = false, .w = 1});
    story.Kill(2, /*power=*/false);
    story.SetCut(true);
    for (const size_t node : {0u, 1u}) {
      REQUIRE(story.Do(node, absl::StrCat("sadd s ", node)) == ":1");
      story.Starve(node, true);
    }
    story.SetCut(false);
    const auto said = story.Begin(seed % 2, Story::Batch("scard s"));
    story.RunFor(absl::Milliseconds(100));
    for (const size_t node : {0u, 1u}) story.Starve(node, false);
    CHECK(story.Wait(said) == ":2");
  });
}

}  // namespace
}  // namespace dovetail::homes

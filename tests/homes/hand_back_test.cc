// Homes go back to the first owner, and no client sees more than a delay.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/homes/story.h"
#include "tests/replica/random_operation.h"

namespace dovetail::homes {
namespace {

// The first owner, node 0, is back from a failure. Node 3 owns nothing.
struct AfterFailure : Story {
  explicit AfterFailure(uint64_t seed, absl::Duration timeout = Setup().timeout)
      : Story({.seed = seed,
               .nodes = 4,
               .owners = {{0, 1, 2}},
               .strict = seed % 2 == 0,
               .home_back_after = absl::Seconds(5),
               .timeout = timeout}) {
    REQUIRE(Do(0, "set n 0") == "+OK");
    Kill(0, /*power=*/false);
    RunFor(absl::Seconds(1));
    REQUIRE(Do(1, "get n") == "$1 0");
    Start(0);
    for (int i = 0; i < 10; ++i, RunFor(absl::Milliseconds(100))) {
      REQUIRE(Do(1, "get n") == "$1 0");
    }
  }

  // At all nodes; returns when each is answered.
  void Load(const std::string& command, absl::Duration time) {
    int open = 0;
    for (const auto end = now() + time; now() < end; RunFor(Between(0, 20))) {
      const size_t node = random().Below(size());
      if (!runs(node)) continue;
      ++open;
      Send(node, Batch(command),
           [this, &open, sent = now()](const auto& answers) {
             --open;
             ++(answers->at(0).ok() ? done : failed);
             longest = std::max(longest, now() - sent);
           });
    }
    while (open > 0) RunFor(absl::Milliseconds(1));
  }
  // Until the home passes its first command on.
  void BeginHandBack() {
    Load("incr n", absl::Seconds(3));
    const absl::Duration end = now() + absl::Seconds(5);
    const uint64_t passed = shard(1).stats().commands_passed;
    while (shard(1).stats().commands_passed == passed) {
      REQUIRE(now() < end);
      Begin(1, Batch("incr n"));
      RunFor(absl::Milliseconds(10));
    }
  }
  bool IsBack() {
    const uint64_t before = shard(0).stats().commands_run;
    REQUIRE(Do(2, "exists n") == ":1");
    return shard(0).stats().commands_run > before;
  }

  int done = 0;
  int failed = 0;
  absl::Duration longest;
};

TEST_CASE("Hand back: a busy partition returns, and no command fails") {
  replica::RunSeeds("Hand back: a busy*", 10, [](uint64_t seed) {
    AfterFailure story(seed);
    story.Load("incr n", absl::Seconds(3));
    CHECK_FALSE(story.IsBack());
    story.Load("incr n", absl::Seconds(4));
    CHECK(story.IsBack());
    CHECK(story.failed == 0);
    CHECK(story.longest < absl::Seconds(1));
    CHECK(story.Do(2, "incr n") == absl::StrCat(":", story.done + 1));
  });
}

TEST_CASE("Hand back: a client of many partitions does not wait for each") {
  Story story({.owners = Owners(16, {0, 1, 2})});
  // Returns how many commands have waited.
  const auto count = [&](absl::Duration time) {
    int slow = 0;
    for (const auto end = story.now() + time; story.now() < end;) {
      const absl::Duration sent = story.now();
      const size_t key = story.random().Below(1000);
      REQUIRE(story.Do(2, absl::StrCat("incr ", key)).starts_with(":"));
      if (story.now() - sent > absl::Milliseconds(150)) ++slow;
    }
    return slow;
  };
  for (int failure = 0; failure < 2; ++failure) {
    story.Kill(0, /*power=*/false);
    story.RunFor(absl::Seconds(1));
    count(absl::Seconds(5));
    story.Start(0);
    CHECK(count(absl::Seconds(35)) <= 2);
    CHECK(story.shard(0).stats().homes_taken == 16);
  }
}

TEST_CASE("Hand back: a death or a new ring may come in the middle") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    AfterFailure story(seed);
    story.BeginHandBack();
    if (seed % 3 != 0) story.Kill(0, /*power=*/false);
    if (seed % 3 != 1) story.ChangeRing({{0, 1, 3}});
    story.Load("incr n", absl::Seconds(5));
    if (seed % 6 == 2) {  // strict: the new owner must hear from all
      story.Start(0);
      story.RunFor(absl::Seconds(3));
    }
    CHECK(story.Do(1, "set n 0") == "+OK");
  }
}

TEST_CASE("Hand back: not while an owner has no room") {
  for (const std::string command : {"get n", "incr n"}) {
    for (const size_t full : {0u, 2u}) {
      CAPTURE(command);
      CAPTURE(full);
      AfterFailure story(1);
      story.Load(command, absl::Seconds(2));
      story.disk(full).SetFull(true);
      story.Load(command, absl::Seconds(10));
      CHECK_FALSE(story.IsBack());
      CHECK(story.failed == 0);
    }
  }
}

TEST_CASE("Hand back: room that was seen long ago does not count") {
  AfterFailure story(1);
  story.Load("incr n", absl::Seconds(3));
  story.RunFor(absl::Seconds(10));
  story.disk(0).SetFull(true);
  story.Load("get n", absl::Seconds(3));
  CHECK(story.failed == 0);
  CHECK(story.longest < absl::Milliseconds(100));
  story.disk(0).SetFull(false);
  story.Load("incr n", absl::Seconds(7));
  CHECK(story.IsBack());
}

TEST_CASE("Hand back: not if commands have no time to wait for it") {
  AfterFailure story(1, /*timeout=*/absl::Milliseconds(400));
  story.Load("incr n", absl::Seconds(12));
  CHECK_FALSE(story.IsBack());
  CHECK(story.failed == 0);
}

TEST_CASE("Hand back: an owner may be stopped in order in the middle") {
  replica::RunSeeds("Hand back: an owner may be*", 12, [](uint64_t seed) {
    AfterFailure story(seed);
    story.BeginHandBack();
    story.RunFor(story.Between(0, 400));
    const size_t leaves = seed % 3;
    story.shard(leaves).LeaveHomes();
    story.Load("incr n", absl::Seconds(3));
    CHECK(story.failed == 0);
    story.shard(leaves).LeaveHomes();
    CHECK(story.shard(leaves).LeaveHomes());
  });
}

TEST_CASE("Hand back: not in the middle of a long write") {
  AfterFailure story(1);
  story.Kill(3, /*power=*/false);  // sets the timer within 5 ms
  const absl::Duration due = story.now() + absl::Seconds(5);
  story.Fill("s", 100'000);
  story.Load("incr n", due - absl::Milliseconds(100) - story.now());
  story.RunFor(due - absl::Milliseconds(5) - story.now());
  const uint64_t passed = story.shard(1).stats().commands_passed;
  const auto said = story.Begin(1, Story::Batch("del s"));
  while (story.now() < due + absl::Milliseconds(25)) story.Do(1, "incr n");
  REQUIRE(said->empty());
  CHECK(story.shard(1).stats().commands_passed == passed);
  CHECK(story.Wait(said) == ":1");
  story.Load("incr n", absl::Seconds(6));
  CHECK(story.IsBack());
}

TEST_CASE("Redis: the homes of a new cluster are at the first owners") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    World world({.seed = seed, .owners = {{0, 1, 2}}});
    world.RunFor(absl::Milliseconds(500));
    world.Send(1 + seed % 2, Story::Batch("incr n"), [](const auto&) {});
    world.RunFor(absl::Seconds(2));
    CHECK(world.shard(0).stats().commands_run == 1);
  }
}

}  // namespace
}  // namespace dovetail::homes

// The rules of leases that random faults seldom put to the test.
#include <cstddef>
#include <cstdint>
#include <variant>

#include "absl/time/time.h"
#include "doctest/doctest.h"
#include "tests/homes/story.h"

namespace dovetail::homes {
namespace {

TEST_CASE("Leases: a successor waits until the last lease has ended") {
  Story story({.owners = {{0, 1, 2}}});
  REQUIRE(story.Do(0, "set n old") == "+OK");
  story.World::SetCut(0, 1, true);
  story.RunFor(absl::Seconds(5));
  REQUIRE(story.Do(0, "get n") == "$3 old");  // only node 2 promises
  REQUIRE(story.Do(1, "set n new") == "+OK");
  CHECK(story.Do(0, "get n") == "$3 new");
}

TEST_CASE("Leases: new owners need a majority of the previous owners") {
  Story story({.nodes = 5, .owners = {{0, 1, 2, 3, 4}}});
  REQUIRE(story.Do(0, "set n old") == "+OK");
  story.RunFor(absl::Seconds(3));
  for (const size_t previous : {0u, 1u, 2u}) {
    for (const size_t next : {3u, 4u})
      story.World::SetCut(previous, next, true);
  }
  REQUIRE(story.Do(0, "set n new") == "+OK");
  story.ChangeRing({{3, 4, 2}});
  story.RunFor(absl::Seconds(3));
  CHECK(story.Do(3, "get n") != "$3 old");
}

// Or two nodes could keep renewing their promises to each other.
TEST_CASE("Leases: a node does not claim while it has promised another") {
  Story story({.owners = {{0, 1, 2}}});
  REQUIRE(story.Do(0, "incr n") == ":1");
  story.RunFor(absl::Milliseconds(10));
  story.Kill(0);
  story.sim().Blink(1, 0);
  int claims = 0;
  story.sim().drops = [&claims](size_t from, size_t,
                                const replica::Message& sent) {
    if (from == 1 && std::holds_alternative<replica::CommandMessage>(sent.body))
      ++claims;
    return false;
  };
  const auto said = story.Begin(1, Story::Batch("incr n"));
  story.RunFor(story.options().home_lease / 2);
  CHECK(claims == 0);
  CHECK(story.Wait(said) == ":2");
  CHECK(claims > 0);
}

TEST_CASE("Leases: after a power failure a node waits for its links") {
  Story story({.owners = {{0, 1, 2}}, .strict = false});
  REQUIRE(story.Do(0, "set n old") == "+OK");
  story.RunFor(absl::Seconds(3));
  story.Starve(1, true);
  REQUIRE(story.Do(0, "set n new") == "+OK");
  story.Kill(0, /*power=*/true);
  story.World::SetCut(0, 2, true);
  story.Start(0);
  const auto read = story.Begin(0, Story::Batch("get n"));
  story.RunFor(absl::Milliseconds(800));
  story.World::SetCut(0, 2, false);
  CHECK(story.Wait(read) == "$3 new");
}

}  // namespace
}  // namespace dovetail::homes

// Whether a restarted or new owner counts towards a lease while another owner
// is down. Where it must not, only the owner that is down has the last write.
#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "doctest/doctest.h"
#include "tests/homes/story.h"

namespace dovetail::homes {
namespace {

class Restarts : public Story {
 public:
  explicit Restarts(size_t nodes = 3)
      : Story({.nodes = nodes, .owners = {{0, 1, 2}}}) {
    REQUIRE(Do(0, "set n old") == "+OK");
    Settle();
  }

  void Settle() { RunFor(absl::Seconds(3)); }
  void Resume(size_t node) {
    Start(node);
    Settle();
  }
  void Restart(size_t node) {
    Stop(node);
    Resume(node);
  }
  // Node 0 acknowledges it with `loser`, whose disk then goes back in time.
  void WriteAndLose(size_t loser, sim::SimDisk older) {
    REQUIRE(Do(0, "set n new") == "+OK");
    Kill(0);
    Kill(loser);
    disk(loser) = std::move(older);
  }
  void CheckWaitsForNodeZero(size_t in_doubt, size_t asked) {
    CHECK(absl::StartsWith(Do(asked, "get n"), "-"));
    CHECK(shard(in_doubt).PartitionsInDoubt().size() == 1);
    Resume(0);
    CHECK(Do(asked, "get n") == "$3 new");
  }
};

TEST_CASE("Doubts: owners count after clean restarts while another is down") {
  Restarts story;
  story.Kill(0);
  for (const size_t restarted : {1u, 1u, 2u, 1u}) {
    story.Restart(restarted);
    CHECK(story.shard(restarted).PartitionsInDoubt().empty());
    CHECK(story.Do(1, "get n") == "$3 old");
    CHECK(story.Do(2, "get n") == "$3 old");
  }
  story.Stop(1);
  story.Stop(2);
  story.Resume(2);
  story.Resume(1);
  CHECK(story.Do(2, "get n") == "$3 old");
}

TEST_CASE("Doubts: a lost attestation is sent again") {
  for (const size_t asked : {1u, 2u}) {
    Restarts story;
    story.Kill(0);
    story.sim().drops = [](size_t, size_t, const replica::Message& sent) {
      return std::holds_alternative<replica::CommandMessage>(sent.body);
    };
    story.Restart(asked);
    story.sim().drops = nullptr;
    REQUIRE(story.shard(asked).PartitionsInDoubt().size() == 1);
    CHECK(story.Do(asked, "get n") == "$3 old");
  }
}

TEST_CASE("Doubts: a copy of a cleanly stopped disk does not count") {
  Restarts story;
  story.Stop(1);
  sim::SimDisk copy(story.disk(1));
  story.Resume(1);
  story.Starve(2, true);
  story.WriteAndLose(1, std::move(copy));
  story.Resume(1);
  story.Starve(2, false);
  story.CheckWaitsForNodeZero(1, 2);
}

TEST_CASE("Doubts: a clean stop counts only for the next start") {
  Restarts story;
  story.Stop(1);
  for (const size_t peer : {0u, 1u}) story.World::SetCut(peer, 2, true);
  story.Resume(1);
  story.WriteAndLose(1, sim::SimDisk(story.disk(1)));
  story.World::SetCut(1, 2, false);
  story.Resume(1);
  story.World::SetCut(0, 2, false);
  story.CheckWaitsForNodeZero(1, 2);
}

TEST_CASE("Doubts: a clean stop does not end a doubt") {
  Restarts story;
  story.Starve(2, true);
  story.WriteAndLose(1, sim::SimDisk(story.disk(1)));
  story.Resume(1);
  story.Starve(2, false);
  story.Restart(1);
  story.CheckWaitsForNodeZero(1, 2);
}

// Node 3 replaces node 2, and stays incomplete.
void BeginJoin(Restarts& story) {
  for (size_t node = 0; node < story.size(); ++node) {
    story.sim().Control(static_cast<uint32_t>(node), [](replica::Shard& shard) {
      REQUIRE(shard.ForgetLog({}, {}).ok());
      shard.PauseTransfers(true);
    });
  }
  story.ChangeRing({{0, 1, 3}});
  story.Settle();
  REQUIRE(story.shard(3).stats().incomplete == 1);
}

TEST_CASE("Doubts: a new owner counts after any one crash during its join") {
  for (const size_t crashed : {0u, 1u, 2u, 3u}) {
    Restarts story(4);
    BeginJoin(story);
    REQUIRE(story.Do(0, "set n new") == "+OK");
    story.Kill(crashed, /*power=*/true);
    story.Settle();
    const size_t asked = crashed == 0 ? 1 : 0;
    CHECK(story.Do(asked, "get n") == "$3 new");
    CHECK(story.Do(asked, "incr c") == ":1");
  }
}

TEST_CASE("Doubts: a new owner that has lost power does not count") {
  Restarts story(4);
  BeginJoin(story);
  for (const size_t node : {1u, 2u}) story.Starve(node, true);
  story.WriteAndLose(3, sim::SimDisk(story.disk(3)));
  story.Resume(3);
  for (const size_t node : {1u, 2u}) story.Starve(node, false);
  story.CheckWaitsForNodeZero(3, 1);
}

}  // namespace
}  // namespace dovetail::homes

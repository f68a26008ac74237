// A region loses most of its replicas, while a majority of all copies survives.
#include <doctest/doctest.h>

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/autopilot/story.h"

namespace dovetail::autopilot {
namespace {

// One replica in each of three regions. The owner in region a has the only copy
// of a local_quorum write.
struct OnlyCopy : Story {
  OnlyCopy() : Story({.founders = InRegions("aabbc"), .replicas = 1}) {
    REQUIRE(Set({true, absl::Seconds(5), absl::Seconds(10)}).ok());
    RunFor(absl::Seconds(10));
    REQUIRE(clients.Write({heir}).ok());
    SplitData({owner});
    for (const Clients::Kind kind : kKinds)
      REQUIRE(clients.Write({owner, kind, replica::Level::LocalQuorum()}).ok());
  }
  void KillOwner() {
    Kill(owner);
    sim().drops = nullptr;
  }
  void ExpectGap(bool is_open) {
    RunFor(3 * options().sync_period_max);
    REQUIRE_MESSAGE(IsSettled(), status().waiting);
    CHECK(ring().voted()->gaps.empty() == !is_open);
    for (const Clients::Kind kind : kKinds) {
      CHECK(clients.Read({heir, kind}) == absl::OkStatus());
      CHECK(clients.Read({4, kind, replica::Level::LocalQuorum()}) ==
            absl::OkStatus());
      CHECK(clients.Read({heir, kind, replica::Level::LocalQuorum(), "k",
                          replica::Quorums::kSloppy}) == absl::OkStatus());
      for (const auto level :
           {replica::Level::LocalQuorum(), replica::Level::EachQuorum()}) {
        if (kind == Clients::Kind::kListedKey &&
            level == replica::Level::EachQuorum())
          continue;  // listings lack it
        const absl::Status read = clients.Read({heir, kind, level});
        CHECK_MESSAGE(
            (is_open ? Mentions(read, NameOf(owner).c_str()) : read.ok()),
            read.ToString());
      }
    }
  }
  size_t OwnerOf(size_t one, size_t other) {
    return sim().placement().Owns(IdOf(one), {}) ? one : other;
  }

  static constexpr Clients::Kind kKinds[] = {Clients::Kind::kSetElement,
                                             Clients::Kind::kListedKey};
  const size_t owner = OwnerOf(0, 1);
  const size_t heir = 1 - owner;
};

TEST_CASE("Gaps: a region is rebuilt and its strict reads wait for the owner") {
  OnlyCopy story;
  SUBCASE("it dies in a settled ring") {}
  SUBCASE("it dies while its data moves") {
    story.MoveTo(story.heir, {story.heir, 2, 3, 4});
    story.RunFor(absl::Seconds(3));
  }
  story.KillOwner();
  story.ExpectGap(true);
  story.SplitData({story.owner});
  story.Start(story.owner);
  story.ExpectGap(true);
  story.sim().drops = nullptr;
  story.ExpectGap(false);
  CHECK(story.Members().contains(story.owner));
}

TEST_CASE("Gaps: one does not hold up the next rebuild") {
  OnlyCopy story;
  story.KillOwner();
  story.ExpectGap(true);
  story.Kill(story.OwnerOf(2, 3));
  story.ExpectGap(true);
  CHECK(story.Members().size() == 3);
  CHECK(story.ring().voted()->gaps.size() == 2);
}

TEST_CASE("Gaps: removing the owner gives up its writes") {
  OnlyCopy story;
  SUBCASE("it is out") {
    story.KillOwner();
    story.ExpectGap(true);
  }
  SUBCASE("it has died while leaving") {
    REQUIRE(story.Set({false}).ok());
    REQUIRE(story
                .Stage(story.heir, {replica::ChangeKind::kLeave,
                                    NameOf(story.owner), "", 0})
                .ok());
    REQUIRE(story.Commit(story.heir) == absl::OkStatus());
    story.KillOwner();
    story.RunFor(absl::Seconds(20));
  }
  REQUIRE(story
              .Stage(story.heir,
                     {replica::ChangeKind::kRemove, NameOf(story.owner), "", 0})
              .ok());
  REQUIRE(story.Commit(story.heir) == absl::OkStatus());
  story.clients.ForgetWrites();
  story.ExpectGap(false);
}

TEST_CASE("Gaps: replacing the owner does not give up its writes") {
  OnlyCopy story;
  story.KillOwner();
  story.ExpectGap(true);
  REQUIRE(story.Set({false}).ok());
  const size_t added = story.Add({.region = "a"});
  story.RunFor(absl::Seconds(5));
  REQUIRE(story.Stage(story.heir, {replica::ChangeKind::kReplace,
                                   NameOf(story.owner), NameOf(added), 0}) ==
          absl::OkStatus());
  REQUIRE(story.Commit(story.heir) == absl::OkStatus());
  story.ExpectGap(true);
}

TEST_CASE(
    "Gaps: a lost disk is refilled and only an operator accepts the loss") {
  OnlyCopy story;
  story.KillOwner();
  SUBCASE("it returns at once") {}
  SUBCASE("it returns when it is out") { story.ExpectGap(true); }
  story.Wipe(story.owner);
  story.Start(story.owner);
  story.ExpectGap(true);
  CHECK(story.Members().contains(story.owner));
  REQUIRE(story.Commit(story.heir, replica::CommitRule::kForce) ==
          absl::OkStatus());
  story.clients.ForgetWrites();
  story.ExpectGap(false);
}

// One replica in each of three regions. The previous owner in region a runs,
// but cannot hand off the only copy of a local_quorum write, and the new owner
// has died. The region is large enough for two nodes to be out.
struct InterruptedMove : Story {
  enum class Previous : bool { kStays, kLeaves };

  explicit InterruptedMove(Previous fate)
      : Story({.founders = InRegions("aaaaaaaabc"), .replicas = 1}) {
    REQUIRE(Set({true, absl::Seconds(5), absl::Seconds(10)}).ok());
    RunFor(absl::Seconds(10));
    previous = Owner();
    REQUIRE(clients.Write({previous}).ok());
    SplitData({previous});
    REQUIRE(clients.Write(LocalAt(previous)).ok());
    if (fate == Previous::kLeaves) {
      REQUIRE(
          Stage(kRemote, {replica::ChangeKind::kLeave, NameOf(previous), "", 0})
              .ok());
      REQUIRE(Commit(kRemote) == absl::OkStatus());
    } else {
      Nodes others = Members();
      others.erase(previous);
      MoveTo(kRemote, others);
    }
    RunFor(absl::Seconds(3));
    heir = Owner();
    REQUIRE(heir != previous);
    REQUIRE_FALSE(IsComplete(heir));
    Kill(heir);
  }
  static Clients::Request LocalAt(size_t node) {
    return {node, Clients::Kind::kSetElement, replica::Level::LocalQuorum()};
  }
  // In region a.
  size_t Owner() {
    size_t node = 0;
    while (!sim().placement().Owns(IdOf(node), {})) ++node;
    return node;
  }
  void AwaitOut(size_t node) {
    const bool is_out =
        RunUntil([&] { return !Members().contains(node); }, absl::Minutes(3));
    REQUIRE_MESSAGE(is_out, status().waiting);
    RunFor(absl::Seconds(5));
  }
  // A read that succeeded would miss the write.
  void ExpectRefusedRead() {
    RunFor(3 * options().sync_period_max);
    CHECK_FALSE(clients.Read(LocalAt(Owner())).ok());
  }
  void ExpectRecovery() {
    sim().drops = nullptr;
    RunFor(3 * options().sync_period_max);
    const bool is_closed =
        RunUntil([&] { return IsSettled() && ring().voted()->gaps.empty(); },
                 absl::Minutes(3));
    REQUIRE_MESSAGE(is_closed, status().waiting);
    CHECK(clients.Read(LocalAt(Owner())) == absl::OkStatus());
  }

  static constexpr size_t kRemote = 8;
  size_t previous = 0;
  size_t heir = 0;
};

TEST_CASE("Gaps: a dead new owner does not hide a previous one that stays") {
  InterruptedMove story(InterruptedMove::Previous::kStays);
  story.AwaitOut(story.heir);
  SUBCASE("it keeps running") {}
  SUBCASE("it is taken out too") {
    story.Kill(story.previous);
    story.AwaitOut(story.previous);
  }
  story.Start(story.heir);
  story.ExpectRefusedRead();
  story.Start(story.previous);
  story.ExpectRecovery();
}

TEST_CASE("Gaps: a dead new owner does not hide a previous one that has left") {
  InterruptedMove story(InterruptedMove::Previous::kLeaves);
  story.AwaitOut(story.heir);
  story.Start(story.heir);
  story.ExpectRefusedRead();
  story.ExpectRecovery();
}

TEST_CASE("Gaps: removing a new owner keeps the writes of the previous one") {
  InterruptedMove story(InterruptedMove::Previous::kStays);
  REQUIRE(story.Set({false}).ok());
  story.RunFor(absl::Seconds(20));
  const auto commit = [&](replica::ChangeKind kind) {
    const size_t at = InterruptedMove::kRemote;
    REQUIRE(story.Stage(at, {kind, NameOf(story.heir), "", 0}) ==
            absl::OkStatus());
    return story.Commit(at);
  };
  const absl::Status removed = commit(replica::ChangeKind::kRemove);
  REQUIRE_MESSAGE(Mentions(removed, "cluster leave"), removed.ToString());
  REQUIRE(story
              .Do(InterruptedMove::kRemote,
                  [](replica::Cluster& its, absl::Duration now) {
                    its.Abort(now);
                    return absl::OkStatus();
                  })
              .ok());
  REQUIRE(commit(replica::ChangeKind::kLeave) == absl::OkStatus());
  story.AwaitOut(story.heir);
  story.ExpectRefusedRead();
  story.sim().drops = nullptr;
  story.Settle(story.ring().epoch());
  REQUIRE(story.Commit(InterruptedMove::kRemote, replica::CommitRule::kForce) ==
          absl::OkStatus());
  story.ExpectRecovery();
}

TEST_CASE("Gaps: a region that keeps a majority has none") {
  Story story({.founders = InRegions("aaaabbb"), .partitions = 4});
  REQUIRE(story.Set({true, absl::Seconds(5), absl::Seconds(10)}).ok());
  story.Kill(3);
  story.Settle(3);
  CHECK(story.ring().voted()->gaps.empty());
  CHECK(story.sim().placement().awaited() == std::set<std::string>{"n3"});
}

}  // namespace
}  // namespace dovetail::autopilot

// Disks that stay full. A term needs room, and so does catching up.
#include <doctest/doctest.h>

#include <map>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "tests/homes/story.h"

namespace dovetail::homes {
namespace {

// Node 0 is the first owner of {b}.
constexpr char kRead[] = "get {b}";

// So often that the home's lease never ends. Returns how many have failed.
int KeepReading(Story& story, size_t node, const std::string& value) {
  int failed = 0;
  for (int i = 0; i < 200; ++i) {
    const std::string said = story.Do(node, kRead);
    if (absl::StartsWith(said, "-")) {
      ++failed;
    } else {
      REQUIRE(said == absl::StrCat("$", value.size(), " ", value));
    }
    story.RunFor(absl::Milliseconds(20));
  }
  return failed;
}

TEST_CASE("Full disk: who cannot become the home leaves it to another") {
  for (const bool behind : {false, true}) {
    for (size_t asked = 0; asked < 3; ++asked) {
      CAPTURE(behind);
      CAPTURE(asked);
      Story story;
      REQUIRE(story.Do(0, "set {b} 1") == "+OK");
      story.Kill(0, /*power=*/false);
      story.RunFor(absl::Seconds(1));
      if (behind) REQUIRE(story.Do(1, "incr {b}") == ":2");
      story.Start(0);
      story.disk(0).SetFull(true);
      story.RunFor(absl::Seconds(5));
      CHECK(KeepReading(story, asked, behind ? "2" : "1") <= 1);
      CHECK(story.Do(asked, "set {b} 3") == "+OK");
      story.RunFor(absl::Seconds(30));
      for (size_t node = 0; node < 3; ++node) {
        CHECK(KeepReading(story, node, "3") <= 1);
      }
      for (size_t node = 0; node < 3; ++node) story.disk(node).ClearFaults();
      story.RunFor(absl::Seconds(90));
      CHECK(story.Differences() == "");
    }
  }
}

TEST_CASE("Full disk: a home that cannot catch up gives way") {
  for (const int writes : {1, 3'000}) {
    CAPTURE(writes);
    Story story;
    REQUIRE(story.Do(0, "set {b} 1") == "+OK");
    story.RunFor(absl::Seconds(5));
    story.disk(0).SetFull(true);
    crdt::Operation add;
    add.object = {replica::RedisBucket(0), "{b}", crdt::Type::kString};
    add.amount = 1;
    for (int i = 0; i < writes; ++i) {
      REQUIRE(story.Ask(1, {{}, {}, replica::WriteRequest{{add}}}).body.ok());
    }
    story.RunFor(absl::Seconds(1));
    CHECK(KeepReading(story, 0, absl::StrCat(1 + writes)) <= 1);
  }
}

TEST_CASE("Full disk: a home that is only read keeps a term that is outbid") {
  Story story({.strict = false});
  REQUIRE(story.Do(0, "set {b} 1") == "+OK");
  story.RunFor(absl::Milliseconds(100));
  for (const size_t peer : {size_t{0}, size_t{1}}) story.Break(peer, 2);
  story.RunFor(absl::Seconds(4));
  REQUIRE(story.Do(2, kRead) == "$1 1");
  for (size_t node = 0; node < 3; ++node) story.disk(node).SetFull(true);
  REQUIRE(KeepReading(story, 0, "1") <= 1);
  for (const size_t peer : {size_t{0}, size_t{1}}) story.Mend(peer, 2);
  CHECK(KeepReading(story, 0, "1") <= 1);
}

TEST_CASE("Full disk: a leaseholder below its reserve gives way, or deletes") {
  for (size_t asked = 0; asked < 3; ++asked) {
    CAPTURE(asked);
    Story story;
    std::map<replica::NodeId, replica::SpaceUse> full;
    const auto fill = [&](size_t node) {
      story.disk(node).SetAdmitted(full[replica::NodeId{node}] =
                                       replica::SpaceUse::kRepair);
      for (size_t i = 0; i < 3; ++i) story.shard(i).HandleFullPeers(full);
    };
    REQUIRE(story.Do(0, "set {b} 1") == "+OK");
    fill(0);
    CHECK(KeepReading(story, asked, "1") == 0);
    CHECK(story.Do(asked, "set {b} 2") == "+OK");
    fill(1);
    fill(2);
    story.RunFor(absl::Seconds(3));
    CHECK(absl::StartsWith(story.Do(asked, "set {b} 3"), "-"));
    CHECK(story.Do(asked, "del {b}") == ":1");
  }
}

TEST_CASE("Full disk: a write that no majority can store is refused at once") {
  Story story;
  REQUIRE(story.Do(0, "set {b} 1") == "+OK");
  for (const size_t peer : {1U, 2U}) {
    story.node(peer).disk_short_until_us = sim::kNever;
    story.node(peer).admitted_while_short = replica::SpaceUse::kRepair;
  }
  CHECK(absl::StartsWith(story.Do(0, "set {b} 2"), "-OOM"));
  CHECK(story.Do(0, kRead) == "$1 1");
  CHECK(story.Do(0, "del {b}") == ":1");
}

}  // namespace
}  // namespace dovetail::homes

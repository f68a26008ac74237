// What sessions and devices leave in counters that were reset: nothing once
// they have ended and all of theirs has come, and until then all of it.
#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/dot.h"
#include "crdt/session.h"
#include "crdt/type.h"
#include "replica/edge/pending.h"
#include "replica/edge/uploader.h"
#include "tests/edge/link.h"
#include "tests/edge/till.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

using Prepared = crdt::SessionWriter::Prepared;

// A session has added 5, which all have, and has numbered an addition of 2.
struct Counted {
  Counted() {
    Send(writer.Prepare({Count("c", 5)}, {}).value());
    two = writer.Prepare({Count("c", 2)}, {}).value();
  }
  void Send(const Prepared& prepared) {
    REQUIRE(cluster.WriteOnce(kA, prepared).ok());
    cluster.DeliverAll();
  }

  Cluster cluster{OwnedByThree(), {}};
  crdt::SessionWriter writer{crdt::MakeActorId(crdt::ActorKind::kSession, 7)};
  Prepared two;
};

TEST_CASE("Last word: without it an entry stays, for what may still come") {
  Counted it;
  Do(it.cluster, kB, kReset);
  Live(it.cluster, 100);
  it.Send(it.two);
  EndsWith(it.cluster, "2", 1);
}

TEST_CASE("Last word: it does not stand for the events before it") {
  Counted it;
  it.Send(it.writer.PrepareLastWord().value());
  Do(it.cluster, kB, kReset);
  Live(it.cluster, 100);
  it.Send(it.two);
  EndsWith(it.cluster, "2", 1);
}

TEST_CASE("Last word: before or after the reset, no row is left") {
  for (const bool reset_first : {false, true}) {
    Counted it;
    it.Send(it.two);
    if (reset_first) Do(it.cluster, kB, kReset);
    if (reset_first) Live(it.cluster, 30);
    it.Send(it.writer.PrepareLastWord().value());
    if (!reset_first) Do(it.cluster, kB, kReset);
    if (reset_first) it.cluster.Scrub(kC);
    Live(it.cluster, 30);
    it.Send(it.two);  // from an old image
    for (const uint32_t node : {kA, kB, kC}) {
      CHECK(Rows(it.cluster, node) == 0);
      CHECK(it.cluster.at(node).EarlyDotsOf({}).empty());
    }
  }
}

TEST_CASE("Last word: who has added to no counter says none") {
  crdt::SessionWriter writer{crdt::MakeActorId(crdt::ActorKind::kSession, 7)};
  REQUIRE(writer.Prepare({AddTo("s", {"a"})}, {}).ok());
  CHECK_FALSE(writer.PrepareLastWord().has_value());
}

TEST_CASE("Last word: a device that stops offline says it at its next start") {
  // Also with numbers from before it knew how many partitions there are.
  for (const bool knows_partitions : {true, false}) {
    Cluster cluster(3, 4);
    uint64_t actors = 0;
    Till till(actors);
    TillLink link(cluster, till);
    if (knows_partitions) link.Connect(0);
    REQUIRE(till.mirror->Subscribe({"b", ""}).ok());
    for (int i = 0; i < 40; ++i) till.Do(Count(absl::StrCat("c", i % 20), 1));
    REQUIRE(till.mirror->EndWriter().ok());
    till.Restart();
    CHECK(till.counts().writes() == 40);
    link.Connect(1);
    link.Run(absl::Seconds(2));
    CHECK(till.counts() == PendingCounts());
    for (int i = 0; i < 20; ++i) {
      till.Do(
          Op(crdt::Type::kCounter, crdt::Verb::kReset, absl::StrCat("c", i)));
    }
    link.Run(absl::Seconds(20));
    CHECK(Rows(cluster, 2) == 0);
    CHECK(till.medium().keys(Family::kRows).empty());
  }
}

TEST_CASE("Last word: a refused one is dropped, and nobody is told") {
  uint64_t actors = 0;
  Till till(actors);
  till.Do(Count("c", 1));
  const absl::Duration now;
  REQUIRE(till.Connect(1, now).ok());  // its numbers went by a guess
  REQUIRE(till.counts().last_words == 1);
  const auto calls = till.uploader->Next(now);
  for (const UploadCall& call : calls.value()) {
    const bool word = call.writes[0].operations[0].verb == crdt::Verb::kRemove;
    till.uploader->OnAnswer(
        call.id, {word ? absl::PermissionDeniedError("") : absl::OkStatus()},
        now);
  }
  CHECK(till.counts() == PendingCounts());
  CHECK(till.uploader->trouble().ok());
}

TEST_CASE("Last word: no watch hears of it") {
  Counted it;
  FollowAsk ask;
  ask.subscriptions = {{"b", ""}};
  ask.parts = {{{}, 0, it.cluster.at(kA).ContextOf({}).applied}};
  ask.names_only = true;
  it.Send(it.writer.PrepareLastWord().value());
  const RequestId id = it.cluster.Follow(kA, 1, ask);
  Live(it.cluster, 1);
  const FollowAnswer answer =
      FollowAnswer::Decode(it.cluster.TakeFollow(id).value().answer.value())
          .value();
  CHECK(answer.parts.at(0).events.dot_count() == 1);
  CHECK(answer.objects.empty());
}

TEST_CASE("Last word: a real removal that looks like one is told") {
  Counted it;
  const Prepared add =
      it.writer.Prepare({AddTo("c", {"last word"})}, {}).value();
  it.Send(add);
  FollowAsk ask;
  ask.subscriptions = {{"b", ""}};
  ask.parts = {{{}, 0, it.cluster.at(kA).ContextOf({}).applied}};
  ask.names_only = true;
  Prepared removal = it.writer.PrepareLastWord().value();
  for (auto& [path, seen] : removal.operations[0].observed->leaves) {
    seen.dots = {add.id.first};
  }
  it.Send(removal);
  REQUIRE(it.cluster.Show(kA, crdt::Type::kSet, "c") == "{}");
  const RequestId id = it.cluster.Follow(kA, 1, ask);
  Live(it.cluster, 1);
  const FollowAnswer answer =
      FollowAnswer::Decode(it.cluster.TakeFollow(id).value().answer.value())
          .value();
  CHECK(answer.objects.size() == 1);
}

}  // namespace
}  // namespace dovetail::replica

// Writes that the cluster refuses are given up: what is left here and there.
#include "replica/edge/discard.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "crdt/type.h"
#include "replica/edge/pending.h"
#include "replica/request.h"
#include "tests/edge/link.h"
#include "tests/edge/till.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Type;

struct Refusing {
  explicit Refusing(const ShardOptions& options = {}) : cluster(1, 4, options) {
    link.Connect(0);
  }
  // As a node would that had it now.
  void RefuseLast() {
    PendingLog& log = till.mirror->pending();
    LoggedWrite logged = log.FindPending(log.end() - 1).value().value();
    REQUIRE(log.SetState(logged, PendingWrite::State::kRefused,
                         absl::PermissionDeniedError("no right"))
                .ok());
  }
  Discard Begin(std::optional<Discard::Key> only = std::nullopt) {
    return {*till.mirror, *till.uploader, *till.downloader, std::move(only)};
  }
  uint64_t Finish(Discard discard) {
    while (!discard.done()) REQUIRE(discard.Step(changed, 0).ok());
    return discard.writes();
  }
  void Sync() {
    link.Connect(0);
    till.uploader->TryAll();
    link.Run(absl::Seconds(2));
    REQUIRE(link.Fetch());
    REQUIRE(till.counts().writes() == 0);
  }

  Cluster cluster;
  uint64_t actors = 0;
  Till till{actors};
  TillLink link{cluster, till};
  std::set<crdt::ObjectId> changed;
};

TEST_CASE("Discard: what was replaced comes back, and no later sum has it") {
  Refusing shop;
  REQUIRE(shop.cluster.Write(0, AddTo("s", {"theirs"})).ok());
  REQUIRE(shop.till.mirror->Subscribe({"b", ""}).ok());
  shop.till.Do(Count("c", 1));
  shop.Sync();
  shop.till.Do(Count("c", 20));
  shop.RefuseLast();
  shop.till.Do(Count("c", 300));
  shop.till.Do(RemoveFrom("s", {"theirs"}));
  shop.RefuseLast();
  shop.till.Do(AddTo("s", {"mine"}));
  shop.till.Do(Count("other", 7));

  CHECK(shop.Finish(shop.Begin()) == 3);
  CHECK(shop.changed.size() == 2);
  CHECK(shop.till.counts().writes() == 2);
  CHECK(shop.till.Show(Type::kCounter, "c") == "1");
  const Subscriptions& book = shop.till.mirror->subscriptions();
  CHECK(book.HeldOf("b", "s") == Held::kNotReadYet);
  shop.till.Do(Count("c", 4000));
  shop.Sync();
  CHECK(book.HeldOf("b", "s") == Held::kWhole);
  CHECK(shop.till.Show(Type::kSet, "s") == "{mine, theirs}");
  CHECK(shop.cluster.Show(0, Type::kSet, "s") == "{mine, theirs}");
  CHECK(shop.till.Show(Type::kCounter, "c") == "4001");
  CHECK(shop.cluster.Show(0, Type::kCounter, "c") == "4001");
  CHECK(shop.cluster.Show(0, Type::kCounter, "other") == "7");
}

TEST_CASE("Discard: a removal of too many values that the cluster has lost") {
  ShardOptions options;
  options.superseded_dots_max = 2;
  Refusing shop(options);
  Till other(shop.actors);  // whose writes never arrive
  for (const Type type : {Type::kSet, Type::kMultiValue, Type::kRegister}) {
    crdt::Operation removal = Op(type, crdt::Verb::kDelete, "k");
    removal.observed.emplace().object = removal.object;
    for (const char* value : {"a", "b", "c"}) {
      crdt::Operation write = Op(type, crdt::Verb::kWrite, "k");
      write.value = value;
      other.Do(type == Type::kSet ? AddTo("k", {value}) : write);
      const crdt::ReadResult read = other.Read(type, "k");
      for (const auto& [path, seen] : read.token->leaves) {
        std::vector<crdt::Dot>& dots = removal.observed->leaves[path].dots;
        if (dots.empty() || type != Type::kSet)
          dots.insert(dots.end(), seen.dots.begin(), seen.dots.end());
      }
    }
    shop.till.Do(removal);
    shop.link.Run(absl::Seconds(2));
    CHECK(shop.till.counts().refused == 1);
    CHECK(shop.Finish(shop.Begin()) == 1);
    shop.Sync();
  }
}

TEST_CASE("Discard: of one key, with what batches have tied to it") {
  Refusing shop;
  shop.till.Do(Count("{t}a", 1));
  shop.till.Do(Count("{t}b", 1));
  shop.till.Do(Count("{t}a", 10));
  shop.RefuseLast();
  shop.till.Do(Count("{t}ab", 1));
  shop.RefuseLast();
  REQUIRE(
      shop.till.Write({Count("{t}a", 100), Count("{t}b", 10)}, kNowMs).ok());
  shop.till.Do(Count("{t}b", 100));
  CHECK(shop.Finish(shop.Begin({{"b", "{t}b"}})) == 0);
  CHECK(shop.Finish(shop.Begin({{"b", "{t}a"}})) == 3);
  CHECK(shop.till.counts().refused == 1);
  shop.Sync();
  for (const char* key : {"{t}a", "{t}b", "{t}ab"}) {
    CHECK(shop.till.Show(Type::kCounter, key) == "1");
    CHECK(shop.cluster.Show(0, Type::kCounter, key) == "1");
  }
}

TEST_CASE("Discard: cut off at any step, it leaves the oldest writes") {
  Refusing shop;
  shop.till.Do(Count("c", 1));
  shop.RefuseLast();
  for (int i = 1; i < 3000; ++i) shop.till.Do(Count("c", 1));
  int starts = 0;
  for (; shop.till.counts().writes() > 0; ++starts) {
    CHECK(shop.till.counts().refused == 1);
    CHECK(shop.till.Show(Type::kCounter, "c") ==
          std::to_string(shop.till.counts().writes()));
    Discard discard = shop.Begin();
    while (discard.writes() == 0) REQUIRE(discard.Step(shop.changed, 0).ok());
    shop.till.Restart();
  }
  CHECK(starts > 2);
  CHECK(shop.till.medium().keys(Family::kRows).empty());
}

TEST_CASE("Discard: an answer to a write that is gone changes nothing") {
  for (const absl::Status& answer :
       {absl::OkStatus(), absl::PermissionDeniedError("still no right")}) {
    Refusing shop;
    shop.till.Do(Count("c", 1));
    shop.RefuseLast();
    const absl::Duration now = shop.cluster.now().steady;
    const std::vector<UploadCall> calls = shop.till.uploader->Next(now).value();
    REQUIRE(calls.size() == 1);
    CHECK(shop.Finish(shop.Begin()) == 1);
    shop.till.uploader->OnAnswer(calls[0].id, {answer}, now);
    CHECK(shop.till.counts() == PendingCounts());
    CHECK(shop.till.medium().keys(Family::kLog).empty());
  }
}

TEST_CASE("Discard: on a full disk it fails, and can be done again") {
  Refusing shop;
  shop.till.Do(Count("c", 5));
  shop.RefuseLast();
  shop.till.medium().FailCommit(1, absl::ResourceExhaustedError("full"));
  CHECK(absl::IsResourceExhausted(shop.Begin().Step(shop.changed, 0)));
  CHECK(shop.till.Show(Type::kCounter, "c") == "5");
  CHECK(shop.Finish(shop.Begin()) == 1);
  CHECK_FALSE(shop.till.Read(Type::kCounter, "c").view.present);
}

}  // namespace
}  // namespace dovetail::replica

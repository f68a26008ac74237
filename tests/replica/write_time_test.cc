// The promises about TTLs (docs/semantics.md), each with a history in which a
// simpler design loses a write or keeps one for ever.
#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/session.h"
#include "replica/store/keys.h"
#include "tests/replica/cluster.h"
#include "tests/replica/expiring.h"
#include "tests/replica/ttl_cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Operation;
using crdt::Type;
using crdt::Verb;
using expiring::ExpireAt;
using expiring::ExpireIn;
using expiring::ExpiryEntries;
using expiring::kTypes;
using expiring::Persist;
using expiring::Put;
using expiring::ReadSet;
using expiring::Removed;
using expiring::RowsAt;
using expiring::ShownAfter;
using expiring::TtlCluster;

Operation ExpireSetIn(int seconds) {
  return ExpireIn(Type::kSet, "k", absl::Seconds(seconds));
}

// Node 0 sets a TTL that node 2 never hears of in time.
void WriteAfterAnUnknownTime(TtlCluster& cluster) {
  cluster.Do(0, {AddTo("k", {"old"})});
  cluster.Isolate(2);
  cluster.Do(0, {ExpireSetIn(2)});
  cluster.Pass(5);
  cluster.Do(2, {AddTo("k", {"new"})});
}

// Node 2 is cut off, and has missed an extension of the time that has passed.
void MissAnExtension(TtlCluster& cluster, const Operation& extension) {
  cluster.Do(0, {AddTo("k", {"old"}), ExpireSetIn(4)});
  cluster.Isolate(2);
  cluster.Do(0, {extension});
  cluster.Pass(6);
}

TEST_CASE("TTLs: a write after a time that it never saw survives") {
  TtlCluster cluster;
  WriteAfterAnUnknownTime(cluster);
  cluster.Heal();
  CHECK(cluster.Outcome() == "{new, old}");
  CHECK(ExpiryEntries(cluster, 0) == 0);
  // The cancelled time would keep the row.
  Operation remove = AddTo("k", {"new", "old"});
  remove.verb = Verb::kRemove;
  cluster.Do(0, {remove});
  CHECK(RowsAt(cluster, 0) == 0);
}

TEST_CASE("TTLs: row repair brings the write time") {
  TtlCluster cluster;
  WriteAfterAnUnknownTime(cluster);
  cluster.ForgetLog(2);
  cluster.Heal();
  cluster.StartRanges(0, 2);
  cluster.Pass(2);
  CHECK(cluster.Show(0, Type::kSet, "k") == "{new, old}");
}

TEST_CASE("TTLs: a quorum read joins the write times") {
  TtlCluster cluster;
  WriteAfterAnUnknownTime(cluster);
  cluster.HoldBackSync(true);
  cluster.Heal();
  crdt::ReadSpec spec;
  spec.object = {"b", "k", Type::kSet};
  const auto reply = cluster.Await(cluster.BeginRead(0, spec, Cluster::R(3)));
  REQUIRE(reply.ok());
  CHECK(crdt::ToString(std::get<ReadReply>(*reply->body).result.view) ==
        "{new, old}");
}

TEST_CASE("TTLs: a value that arrives after its time stays expired") {
  for (const Type type : kTypes) {
    CAPTURE(type);
    TtlCluster cluster;
    cluster.Isolate(2);
    cluster.Do(0, {Put(type, "1"), ExpireIn(type, "k", absl::Seconds(2))});
    cluster.Pass(4);
    cluster.Heal();
    cluster.Pass(2);
    CHECK(cluster.Show(2, type, "k") == ShownAfter(type, {}));
    CHECK(cluster.Outcome(type) == ShownAfter(type, {}));
    CHECK(ExpiryEntries(cluster, 2) == 0);
  }
}

TEST_CASE("TTLs: an earlier write that arrives later hides nothing") {
  TtlCluster cluster;
  cluster.Isolate(2);
  cluster.Do(0, {AddTo("k", {"early"}), ExpireSetIn(2)});
  cluster.Pass(5);
  cluster.Do(2, {AddTo("k", {"late"})});
  cluster.Heal();
  cluster.Pass(2);
  CHECK(cluster.Show(2, Type::kSet, "k") == "{early, late}");
}

TEST_CASE("TTLs: a node that has missed an extension deletes nothing") {
  for (const Operation& extension :
       {ExpireSetIn(3600), Persist(Type::kSet, "k")}) {
    for (const int situation : {0, 1, 2}) {
      CAPTURE(extension.verb);
      CAPTURE(situation);  // cut off, with a backlog, just back
      TtlCluster cluster;
      MissAnExtension(cluster, extension);
      cluster.HoldBackSync(situation == 1);
      if (situation > 0) cluster.Heal();
      if (situation == 1)
        CHECK(absl::IsUnavailable(cluster.Try(2, {AddTo("k", {"refused"})})));
      cluster.HoldBackSync(false);
      cluster.Do(2, {AddTo("k", {"new"})});
      if (situation == 0) cluster.Heal();
      CHECK(cluster.Outcome() == "{new, old}");
    }
  }
}

TEST_CASE("TTLs: nothing is deleted while an owner is known to have more") {
  TtlCluster cluster;
  cluster.Do(0, {AddTo("k", {"old"}), ExpireSetIn(20)});
  cluster.HoldBackEventsOf(2);
  cluster.Do(2, {ExpireSetIn(3600)});
  cluster.Pass(45);
  cluster.HoldBackEventsOf(std::nullopt);
  CHECK(cluster.Outcome() == "{old}");
}

TEST_CASE("TTLs: without a majority only sloppy writes of values proceed") {
  TtlCluster cluster;
  MissAnExtension(cluster, ExpireSetIn(3600));
  RequestOptions strict = Cluster::W(1);
  strict.quorums = Quorums::kStrict;
  CHECK(absl::IsUnavailable(cluster.Try(2, {AddTo("k", {"new"})}, strict)));
  CHECK(absl::IsUnavailable(cluster.Try(2, {RemoveFrom("k", {"old"})})));
  CHECK(absl::IsUnavailable(cluster.Try(2, {ExpireSetIn(1)})));
  cluster.Heal();
  CHECK(cluster.Outcome() == "{old}");
}

TEST_CASE("TTLs: a fallback node hands off what has expired in its copy") {
  TtlCluster cluster(OwnedByThree());
  cluster.Isolate(2);
  REQUIRE(cluster.Try(0, {AddTo("k", {"x"}), ExpireSetIn(4)}, Cluster::W(3)) ==
          absl::OkStatus());
  cluster.Heal();
  cluster.Isolate(3);
  REQUIRE(RowsAt(cluster, 3) > 0);
  cluster.Do(0, {ExpireSetIn(3600)});
  cluster.Pass(30);
  cluster.Heal();
  CHECK(cluster.Outcome() == "{x}");
  CHECK(RowsAt(cluster, 3) == 0);
}

TEST_CASE("TTLs: a late upload's TTL deletes nothing that was written later") {
  for (const Type type : kTypes) {
    CAPTURE(type);
    TtlCluster cluster(1);
    WriteRequest draft = cluster.OfflineWithTtl(Put(type, "1"), 2'000);
    cluster.Pass(3);
    cluster.Do(0, {Put(type, "500")});
    cluster.Upload(0, std::move(draft));
    CHECK(cluster.Show(0, type, "k") == ShownAfter(type, {"500"}));
    CHECK(cluster.Outcome(type) == ShownAfter(type, {"500"}));
    CHECK(ExpiryEntries(cluster, 0) == 0);
  }
}

TEST_CASE("TTLs: a write cancels a passed time that it cannot confirm") {
  for (const std::string writer : {"client", "session", "edge"}) {
    for (const Type type : kTypes) {
      CAPTURE(writer);
      CAPTURE(type);
      TtlCluster cluster;
      Operation later = Put(type, "500");
      if (writer != "client" && crdt::NeedsToken(later) && later.fields.empty())
        later = cluster.Observed(2, std::move(later));  // of nothing
      cluster.Do(0, {Put(type, "1"), ExpireIn(type, "k", absl::Seconds(2))});
      cluster.Isolate(2);
      cluster.Pass(4);
      cluster.WriteAs(writer, 2, {std::move(later)});
      cluster.Heal();
      CHECK(cluster.Outcome(type) == ShownAfter(type, {"1", "500"}));
    }
  }
}

TEST_CASE("TTLs: a write that queues behind a late upload finds it expired") {
  TtlCluster cluster;
  WriteRequest draft = cluster.OfflineWithTtl(AddTo("k", {"old"}), 2'000);
  cluster.Pass(3);
  const RequestId upload = cluster.Submit(0, std::move(draft), Cluster::W(1));
  cluster.Do(0, {AddTo("k", {"new"})});
  CHECK(cluster.Await(upload).ok());
  CHECK(cluster.Outcome() == "{new}");
}

TEST_CASE("TTLs: an overwrite that has waited keeps a later write time") {
  TtlCluster cluster;
  cluster.Do(0, {Put(Type::kRegister, "1")});
  cluster.HoldBackEventsOf(0);
  cluster.Do(0, {ExpireIn(Type::kRegister, "k", absl::Seconds(2))});
  // The removal waits for its read for half of the timeout.
  RequestOptions patient = Cluster::W(1);
  patient.read = Level::All();
  patient.timeout = absl::Seconds(12);
  const RequestId slow = cluster.Cluster::Begin(
      0, {RemoveFrom("k", {"x"}), Put(Type::kRegister, "3")}, patient);
  cluster.Pass(4);
  cluster.Do(1, {Put(Type::kRegister, "2")});
  REQUIRE(cluster.Await(slow).ok());
  cluster.HoldBackEventsOf(std::nullopt);
  CHECK(cluster.Outcome(Type::kRegister) == ShownAfter(Type::kRegister, {"3"}));
}

TEST_CASE("TTLs: a persisted object that looks empty keeps its tombstones") {
  const auto element = [](Verb verb) {
    Operation operation = Op(Type::kRemoveSet, verb, "k");
    operation.elements = {"x"};
    return operation;
  };
  TtlCluster cluster;
  cluster.Do(0, {element(Verb::kAdd), Persist(Type::kRemoveSet, "k")});
  cluster.Isolate(2);
  cluster.Do(2, {element(Verb::kAdd)});
  cluster.Do(0, {element(Verb::kRemove)});
  SUBCASE("the reaper finds it") {}
  SUBCASE("a write finds it") {
    Operation other = element(Verb::kRemove);
    other.elements = {"y"};
    cluster.Do(0, {other});
  }
  cluster.Pass(40);
  cluster.Heal();
  // The removal still wins over the concurrent addition.
  CHECK(cluster.Outcome(Type::kRemoveSet) == ShownAfter(Type::kSet, {}));
  CHECK(ExpiryEntries(cluster, 0) == 0);
}

TEST_CASE("TTLs: a time that passes on its way to an owner is no delete") {
  TtlCluster cluster(OwnedByThree());
  cluster.Do(0, {AddTo("k", {"x"})});
  const RequestId expire = cluster.Cluster::Begin(
      3, {ExpireIn(Type::kSet, "k", absl::Milliseconds(1))}, Cluster::W(1));
  cluster.Advance(absl::Milliseconds(5));
  REQUIRE(cluster.Await(expire).ok());
  CHECK(ExpiryEntries(cluster, 0) == 1);
}

TEST_CASE("TTLs: a second persist reports that there was no TTL") {
  TtlCluster cluster;
  const auto finds_none = [&cluster]() -> bool {
    return cluster.Write(0, Persist(Type::kSet, "k"))->not_observed.at(0);
  };
  cluster.Do(0, {AddTo("k", {"x"}), ExpireSetIn(5)});
  CHECK_FALSE(finds_none());
  CHECK(finds_none());
}

TEST_CASE("TTLs: a persist wins over a concurrent time") {
  for (const Type type : kTypes) {
    CAPTURE(type);
    TtlCluster cluster;
    cluster.Do(0, {Put(type, "1"), ExpireIn(type, "k", absl::Seconds(5))});
    cluster.Isolate(2);
    cluster.Do(2, {ExpireIn(type, "k", absl::Seconds(8))});
    cluster.Do(0, {Persist(type, "k")});
    cluster.Heal();
    CHECK(cluster.Outcome(type) == ShownAfter(type, {"1"}));
  }
}

TEST_CASE("TTLs: an upload to a node that missed an extension is kept") {
  TtlCluster cluster;
  const uint64_t at_ms = cluster.now().wall_ms + 4'000;
  WriteRequest write = cluster.Offline(
      {AddTo("k", {"edge"})},
      {.before_ms = at_ms, .after_ms = at_ms, .final_ms = at_ms});
  MissAnExtension(cluster, ExpireSetIn(3600));
  cluster.Do(2, {AddTo("k", {"new"})});
  cluster.Upload(2, std::move(write));
  cluster.Heal();
  CHECK(cluster.Outcome() == "{edge, new, old}");
}

TEST_CASE("TTLs: the time that an edge knew yields to a persist") {
  TtlCluster cluster;
  cluster.Isolate(2);
  const uint64_t at_ms = cluster.now().wall_ms + 5'000;
  cluster.Do(0, {AddTo("k", {"old"}), ExpireAt(Type::kSet, at_ms)});
  cluster.Upload(
      2, cluster.Offline(
             {AddTo("k", {"edge"})},
             {.before_ms = at_ms, .after_ms = at_ms, .final_ms = at_ms}));
  CHECK(ReadSet(cluster, 2, "k").expires_ms == at_ms);
  cluster.Do(0, {Persist(Type::kSet, "k")});
  cluster.Heal();
  CHECK(cluster.Outcome() == "{edge, old}");
}

TEST_CASE("TTLs: reordered uploads do not delete a recreated object") {
  TtlCluster cluster(1);
  WriteRequest first = cluster.OfflineWithTtl(AddTo("k", {"first"}), 2'000);
  cluster.Pass(3);
  WriteRequest second = cluster.Offline({AddTo("k", {"second"})}, {});
  // Edges of 0.2.0 send neither lifetimes nor predecessors.
  first.offline->lifetimes.clear();
  second.offline->lifetimes.clear();
  cluster.Upload(0, std::move(second));
  cluster.Upload(0, std::move(first));
  CHECK(cluster.Outcome().find("second") != std::string::npos);
}

TEST_CASE("TTLs: a default does not delete what was stored without a TTL") {
  TtlCluster cluster;
  cluster.Isolate(2);
  cluster.Do(0, {AddTo("k", {"before"})});
  cluster.SetDefaultTtl(3'000);
  cluster.Do(2, {AddTo("k", {"after"})});
  cluster.Heal();
  CHECK(cluster.Outcome() == "{after, before}");
}

TEST_CASE(
    "TTLs: an overwrite at a node that lacks the object gets no default") {
  for (const Type type : {Type::kRegister, Type::kMultiValue, Type::kJson}) {
    for (const std::string writer : {"client", "session", "edge"}) {
      CAPTURE(type);
      CAPTURE(writer);
      TtlCluster cluster;
      cluster.Isolate(2);
      cluster.Do(0, {Put(type, "1")});
      cluster.SetDefaultTtl(3'000);
      cluster.WriteAs(writer, 2, {cluster.Observed(0, Put(type, "2"))});
      cluster.Heal();
      cluster.Pass(1);
      const std::string written = cluster.Show(0, type, "k");
      CHECK(written.find('2') != std::string::npos);
      CHECK(cluster.Outcome(type) == written);
    }
  }
}

TEST_CASE(
    "TTLs: an overwrite of an unseen value cancels a concurrent default") {
  for (const Type type : {Type::kRegister, Type::kMultiValue, Type::kJson}) {
    for (const std::string writer : {"client", "session", "edge"}) {
      CAPTURE(type);
      CAPTURE(writer);
      TtlCluster cluster;
      cluster.Isolate(2);
      cluster.Do(0, {Put(type, "1")});
      cluster.SetDefaultTtl(3'000);
      cluster.Do(2, {Put(type, "3")});
      cluster.WriteAs(writer, 2, {cluster.Observed(0, Put(type, "2"))});
      const std::string written = cluster.Show(2, type, "k");
      CHECK(written != ShownAfter(type, {}));
      cluster.Pass(5);
      CHECK(cluster.Show(2, type, "k") == written);
      cluster.Heal();
      CHECK(cluster.Outcome(type) == written);
    }
  }
}

TEST_CASE("TTLs: an overwrite of an object that is gone gets the default") {
  for (const std::string writer : {"client", "session", "edge"}) {
    CAPTURE(writer);
    TtlCluster cluster;
    cluster.Do(0, {Put(Type::kRegister, "1")});
    cluster.SetDefaultTtl(3'000);
    const Operation overwrite = cluster.Observed(0, Put(Type::kRegister, "2"));
    cluster.Do(0, {Op(Type::kRegister, Verb::kDelete, "k")});
    cluster.WriteAs(writer, 2, {overwrite});
    CHECK(cluster.Outcome(Type::kRegister) == "absent");
  }
}

TEST_CASE("TTLs: an edge's default does not delete what had no TTL") {
  TtlCluster cluster;
  cluster.Isolate(2);
  cluster.Do(0, {AddTo("k", {"before"})});
  cluster.SetDefaultTtl(3'000);
  WriteRequest write = cluster.OfflineWithTtl(AddTo("k", {"edge"}), 3'000);
  write.offline->lifetimes.front().operation = 1;
  write.offline->lifetimes.front().is_default = true;
  cluster.Upload(2, std::move(write));
  cluster.Heal();
  CHECK(cluster.Outcome() == "{before, edge}");
}

TEST_CASE("TTLs: an object that one batch recreates gets the default") {
  for (const Type type : kTypes) {
    for (const std::string writer : {"client", "session", "edge"}) {
      CAPTURE(type);
      CAPTURE(writer);
      TtlCluster cluster;
      cluster.Do(0, {Put(type, "1")});
      cluster.SetDefaultTtl(3'000);
      std::vector<Operation> batch = {Op(type, Verb::kDelete, "k"),
                                      Put(type, "2")};
      if (writer != "client") batch[0] = cluster.Observed(0, batch[0]);
      cluster.WriteAs(writer, 0, std::move(batch));
      CHECK(cluster.Show(1, type, "k") == ShownAfter(type, {"2"}));
      CHECK(cluster.Outcome(type) == ShownAfter(type, {}));
    }
  }
}

// The default follows such a write in a delta of its own. In between, the
// object has no time, which must not count as values stored without a TTL.
TEST_CASE("TTLs: a write that replaces a time gets the default everywhere") {
  for (const Type type : kTypes) {
    for (const std::string writer : {"client", "session", "edge"}) {
      for (const std::string before : {"default", "expire", "persist"}) {
        CAPTURE(type);
        CAPTURE(writer);
        CAPTURE(before);
        TtlCluster cluster;
        cluster.SetDefaultTtl(3'000);
        cluster.Do(0, {Put(type, "1")});
        if (before == "expire")
          cluster.Do(0, {ExpireIn(type, "k", absl::Hours(1))});
        if (before == "persist") cluster.Do(0, {Persist(type, "k")});
        std::vector<Operation> batch = {Put(type, "2")};
        if (type != Type::kString)
          batch.insert(batch.begin(), Op(type, Verb::kDelete, "k"));
        if (writer != "client") batch[0] = cluster.Observed(0, batch[0]);
        cluster.WriteAs(writer, 0, std::move(batch));
        cluster.Pass(4);
        for (uint32_t node = 0; node < cluster.size(); ++node)
          CHECK(cluster.Show(node, type, "k") == ShownAfter(type, {}));
        CHECK(cluster.Outcome(type) == ShownAfter(type, {}));
      }
    }
  }
}

TEST_CASE("TTLs: a string whose text had a time gets the default again") {
  TtlCluster cluster;
  cluster.SetDefaultTtl(3'000);
  Operation timed = Put(Type::kString, "1");
  timed.amount = static_cast<int64_t>(cluster.now().wall_ms + 500'000);
  cluster.Do(0, {timed});
  cluster.Do(0, {Put(Type::kString, "2")});
  CHECK(cluster.Outcome(Type::kString) == ShownAfter(Type::kString, {}));
}

TEST_CASE("TTLs: a persist does not outlive the values of its object") {
  TtlCluster cluster;
  cluster.SetDefaultTtl(3'000);
  cluster.Do(0, {AddTo("k", {"x"}), Persist(Type::kSet, "k")});
  cluster.Do(0, {RemoveFrom("k", {"x"})});
  SUBCASE("a new value gets the default") {
    cluster.Do(0, {AddTo("k", {"y"})});
    CHECK(ReadSet(cluster, 1, "k").expires_ms > 0);
  }
  SUBCASE("without one, its row is deleted") {}
  CHECK(cluster.Outcome() == "{}");
  CHECK(RowsAt(cluster, 1) == 0);
}

TEST_CASE("TTLs: a time that has passed when it is set ends the object") {
  for (const Type type : kTypes) {
    for (const bool with_value : {false, true}) {
      CAPTURE(type);
      CAPTURE(with_value);
      TtlCluster cluster;
      cluster.Do(0, {Put(type, "1")});
      std::vector<Operation> batch = {
          ExpireAt(type, cluster.now().wall_ms - 60'000)};
      if (with_value) batch.insert(batch.begin(), Put(type, "2"));
      cluster.Do(0, std::move(batch));
      CHECK(cluster.Show(1, type, "k") == ShownAfter(type, {}));
      CHECK(cluster.Outcome(type) == ShownAfter(type, {}));
    }
  }
}

TEST_CASE("TTLs: a fast clock does not cancel a TTL that is set later") {
  TtlCluster cluster;
  cluster.Isolate(2);
  cluster.Crash(2);
  cluster.SetClock(2, absl::Seconds(8));
  REQUIRE(cluster.Start(2).ok());
  cluster.Isolate(2);
  cluster.Do(2, {Count("k", 1)});
  cluster.SetClock(2, absl::ZeroDuration());
  cluster.Heal();
  cluster.Pass(2);
  cluster.Do(0, {ExpireIn(Type::kCounter, "k", absl::Seconds(1))});
  CHECK(cluster.Outcome(Type::kCounter) == ShownAfter(Type::kCounter, {}));
}

TEST_CASE("TTLs: a session's time that arrives late covers no later write") {
  TtlCluster cluster;
  cluster.Do(0, {AddTo("k", {"old"})});
  WriteRequest late = cluster.Offline(
      {cluster.Observed(0,
                        ExpireAt(Type::kSet, cluster.now().wall_ms + 5'000))},
      {});
  late.offline.reset();
  cluster.Pass(6);
  cluster.Do(0, {AddTo("k", {"concurrent"})});
  cluster.Upload(0, late);
  cluster.Pass(1);
  cluster.Do(0, {AddTo("k", {"later"})});
  CHECK(cluster.Outcome() == "{later}");
}

// The backup may hold the same write, and a persist after it.
TEST_CASE("TTLs: an upload gets no time from a node during a restore") {
  for (const absl::string_view time : {"default", "assumed", "known"}) {
    CAPTURE(time);
    TtlCluster cluster;
    const uint64_t at_ms = cluster.now().wall_ms + 20'000;
    if (time != "known") cluster.SetDefaultTtl(20'000);
    std::vector<crdt::Operation> batch = {AddTo("k", {"x"})};
    if (time == "assumed") batch.push_back(ExpireAt(Type::kSet, at_ms));
    WriteRequest write =
        cluster.Offline(batch, {.operation = time == "assumed" ? 1u : 0u,
                                .is_default = time == "assumed",
                                .before_ms = time == "known" ? at_ms : 0,
                                .after_ms = at_ms,
                                .final_ms = at_ms});
    if (time == "default") write.offline->lifetimes.clear();
    for (const bool restoring : {true, false}) {
      for (uint32_t node = 0; node < cluster.size(); ++node)
        cluster.at(node).SetRestoring(restoring);
      const auto reply = cluster.Await(cluster.Submit(0, write, Cluster::W(1)));
      CHECK(absl::IsUnavailable(reply.status()) == restoring);
      CHECK(cluster.Show(0, Type::kSet, "k") == (restoring ? "{}" : "{x}"));
    }
  }
}

TEST_CASE("TTLs: the scrub indexes what an earlier release left persisted") {
  TtlCluster cluster(1);
  cluster.Do(0, {AddTo("k", {"x"}), Persist(Type::kSet, "k")});
  cluster.Do(0, {RemoveFrom("k", {"x"})});
  cluster.Crash(0);
  WriteBatch batch;
  batch.Delete(Family::kMeta, ExpiryKey({}, 1, {"b", "k", Type::kSet}));
  REQUIRE(
      sim::SimStorage(cluster.disk(0)).Commit(batch, CommitMode::kSynced).ok());
  REQUIRE(ExpiryEntries(cluster, 0) == 0);
  REQUIRE(cluster.Start(0).ok());
  cluster.Scrub(0);
  cluster.Pass(20);
  CHECK(cluster.at(0).stats().corruptions == 0);
  CHECK(RowsAt(cluster, 0) == 0);
}

TEST_CASE("TTLs: a restore keeps what a later part of it extends") {
  TtlCluster source;
  MissAnExtension(source, Persist(Type::kSet, "k"));
  TtlCluster target(OwnedByThree());
  target.SkipActors(100);
  for (uint32_t node = 0; node < target.size(); ++node) {
    target.Crash(node);
    REQUIRE(target.Start(node).ok());
    target.at(node).SetRestoring(true);
  }
  for (const uint32_t backup : {2, 0}) {
    target.Crash(3);
    target.disk(3) = source.disk(backup);
    REQUIRE(target.Start(3).ok());
    target.Pass(40);
    REQUIRE(RowsAt(target, 3) == 0);
    target.Do(0, {AddTo("k", {"new"})});
  }
  for (uint32_t node = 0; node < 3; ++node) target.at(node).SetRestoring(false);
  CHECK(target.Outcome() == "{new, old}");
  CHECK(Removed(target) == 0);
}

}  // namespace
}  // namespace dovetail::replica

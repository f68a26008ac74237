// Folds (replica/causality/fold.h): nothing is forgotten, and contexts stay
// small.
#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "replica/partition/fold_table.h"
#include "replica/store/keys.h"
#include "tests/edge/fleet.h"

namespace dovetail::replica {
namespace {

using crdt::Type;

ShardOptions EagerFolds() {
  ShardOptions options;
  options.fold_writers_min = 1;
  return options;
}

// Node 0 folds all that it has.
void FoldAll(Fleet& fleet, const Fleet::Filter& passes = nullptr) {
  fleet.Deliver(passes);
  fleet.cluster.Complete();
  fleet.cluster.ForgetLog(0);
  fleet.Run(absl::Seconds(3), passes);
  REQUIRE(HasFolds(fleet.EventsAt(0)));
  REQUIRE(fleet.EventsAt(0).client_interval_count() == 0);
}

std::string SetAt(Fleet& fleet, uint32_t node) {
  return fleet.cluster.Show(node, Type::kSet, "s");
}

// The set has "keep" everywhere.
struct FoldedShop : Fleet {
  explicit FoldedShop(const ShardOptions& options = EagerFolds())
      : Fleet(options) {
    Write(AddTo("s", {"keep"}));
    Deliver();
  }
};

TEST_CASE("Folds: an old image does not bring a removed element back") {
  FoldedShop shop;
  shop.Follow();
  shop.till.Do(AddTo("s", {"x"}));
  shop.till.Stop();
  auto image = shop.till.disk->Copy();
  REQUIRE(shop.till.Start().ok());
  shop.link.Connect(0);
  shop.link.Run(absl::Seconds(1));
  REQUIRE(SetAt(shop, 0) == "{keep, x}");
  shop.Write(RemoveFrom("s", {"x"}));
  FoldAll(shop);
  shop.cluster.Crash(0, shop.cluster.disk(0).unsynced_batches());
  REQUIRE(shop.cluster.Start(0).ok());

  shop.till.Stop();
  shop.till.disk = std::move(image);
  REQUIRE(shop.till.Start().ok());
  shop.Sync();
  CHECK(shop.till.Show(Type::kSet, "s") == "{keep}");
  shop.link.Run(absl::Seconds(1));
  CHECK(shop.till.counts().writes() == 0);
  CHECK(shop.till.Show(Type::kSet, "s") == "{keep}");
  CHECK(SetAt(shop, 0) == "{keep}");
}

TEST_CASE("Folds: knowing one is not having its events") {
  FoldedShop shop;
  shop.Once(AddTo("s", {"x"}));
  const Fleet::Sent late = shop.ReplicateTo(1);
  FoldAll(shop, Fleet::Only<FoldMessage>(1));
  REQUIRE(shop.cluster.at(1).stats().folded_intervals == 1);
  CHECK_FALSE(HasFolds(shop.EventsAt(1)));
  shop.Arrive(late);
  CHECK(SetAt(shop, 1) == "{keep, x}");
  CHECK(shop.cluster.Settle().has_value());
}

TEST_CASE("Folds: nothing is joined under an unknown one") {
  FoldedShop shop;
  shop.Once(AddTo("s", {"x"}));
  shop.Deliver();
  shop.Write(RemoveFrom("s", {"x"}));
  FoldAll(shop, Fleet::Only<>(1));
  SUBCASE("a quorum read") {
    const auto read =
        shop.ReadWith(1, 0, Fleet::Whole(Type::kSet, "s"),
                      Fleet::Only<ReadQuery, ReadAnswer, FoldMessage>(1));
    CHECK(crdt::ToString(read.value().view) == "{keep}");
  }
  SUBCASE("hash-tree repair") {
    shop.cluster.StartRanges(1, 0);
    shop.Run(absl::Seconds(5),
             Fleet::Only<RangeQuery, RangeAnswer, FoldMessage>(1));
    CHECK(SetAt(shop, 1) == "{keep}");
  }
}

TEST_CASE("Folds: a late addition stays removed in a repaired range") {
  FoldedShop shop;
  shop.Once(AddTo("s", {"x"}));
  const Fleet::Sent late = shop.ReplicateTo(1);
  shop.Write(RemoveFrom("s", {"x"}));
  shop.Deliver(Fleet::Only<>(1));
  const std::string past_x =
      MakeObjectKey({"b", "s", Type::kSet}).LeafKey(crdt::Path().Element("y"));
  const auto finish = [&] {
    shop.Run(absl::Seconds(10), Fleet::Only<RangeQuery, RangeAnswer>(1));
    REQUIRE(shop.cluster.at(1).stats().range_syncs_done == 1);
  };
  SUBCASE("it was folded before the repair") {
    FoldAll(shop, Fleet::Only<FoldMessage>(1));
    shop.RepairUntil(past_x);
    shop.Arrive(late);
    finish();
  }
  SUBCASE("it is folded between two answers") {
    shop.RepairUntil(past_x);
    FoldAll(shop, Fleet::Only<FoldMessage>(1));
    finish();
    shop.Arrive(late);
  }
  CHECK(SetAt(shop, 1) == "{keep}");
  CHECK(shop.cluster.Settle().has_value());
}

TEST_CASE("Folds: a fallback node drops a hint that all owners have folded") {
  Fleet fleet(EagerFolds(), OwnedByThree());
  fleet.Once(AddTo("s", {"x"}));
  Fleet::Sent hint = fleet.ReplicateTo(1);
  hint.to = NodeId{3};
  fleet.Arrive(hint);
  FoldAll(fleet, Fleet::Only<>(3));
  REQUIRE_FALSE(fleet.EventsAt(3).empty());
  fleet.Run(absl::Seconds(20));
  CHECK(fleet.EventsAt(3).empty());
  CHECK(fleet.cluster.at(3).stats().folded_intervals == 0);
}

TEST_CASE(
    "Folds: a first write that is folded during a call is not laid over") {
  FoldedShop shop;
  shop.Follow();
  shop.till.downloader->TryAll();
  const auto calls = shop.till.downloader->Next(shop.cluster.now()).value();
  REQUIRE(calls.size() == 1);
  shop.till.Do(AddTo("s", {"x"}));
  REQUIRE(shop.Await(shop.cluster.Submit(0, shop.till.Pending().at(0),
                                         Cluster::W(3)))
              .body.ok());
  shop.Write(RemoveFrom("s", {"x"}));
  FoldAll(shop);
  const RequestId call =
      shop.cluster.Follow(0, shop.cluster.NewFollower(), calls[0].ask);
  shop.Run(absl::Seconds(1));
  shop.till.downloader->OnAnswer(calls[0].id,
                                 shop.cluster.TakeFollow(call).value().answer,
                                 shop.cluster.now().steady);
  shop.till.WorkOff(shop.cluster.now());
  shop.Sync();
  CHECK(shop.till.Show(Type::kSet, "s") == "{keep}");
}

TEST_CASE("Folds: a device that gives one up keeps what is left of it") {
  FoldedShop shop;
  shop.Write(AddTo("s", {"x"}));
  shop.Run(absl::Seconds(3));
  std::vector<sim::SimDisk> backups = {shop.cluster.disk(0)};
  crdt::ReadSpec spec = Fleet::Whole(Type::kSet, "s");
  spec.want_token = true;
  crdt::Operation removal = RemoveFrom("s", {"x"});
  removal.observed = shop.cluster.Read(0, spec)->token;
  shop.Once(removal);
  shop.Run(absl::Seconds(3));
  backups.insert(backups.end(), {shop.cluster.disk(1), shop.cluster.disk(2)});
  FoldAll(shop);
  shop.Follow();
  for (uint32_t node = 0; node < 3; ++node) {
    shop.cluster.Crash(node);
    shop.cluster.disk(node) = backups[node];
    REQUIRE(shop.cluster.Start(node).ok());
  }
  for (int step = 0; step < 300; ++step) {
    // After the loss is noticed, it starts over at the owner that has x.
    if (step == 200) {
      REQUIRE(shop.till.downloader->Counts().anew == 1);
      shop.till.Restart();
    }
    if (step % 200 == 0) shop.link.Connect(0);
    shop.link.Download();
    shop.till.WorkOff(shop.cluster.now());
    shop.Run(absl::Milliseconds(20), Fleet::Is<FollowQuery, FollowQueryAnswer>);
    REQUIRE(shop.till.Show(Type::kSet, "s") == "{keep}");
    REQUIRE(
        (HasFolds(shop.Shown()) || shop.Shown().client_interval_count() == 1));
  }
  CHECK(SetAt(shop, 0) == "{keep, x}");
}

TEST_CASE("Folds: a seal is not taken without its folded events") {
  ShardOptions options = EagerFolds();
  options.seal_intervals_min = 1;
  FoldedShop shop(options);
  shop.Once(AddTo("s", {"x"}));
  shop.Run(absl::Seconds(3), Fleet::Only<>(1));
  FoldAll(shop, Fleet::Only<>(1));
  std::map<uint32_t, bool> has_seals;
  shop.cluster.Meet(0, 1);
  shop.Run(absl::Seconds(10), [&](const Fleet::Sent& sent) {
    const auto* const summary = std::get_if<Summary>(&sent.message.body);
    if (summary != nullptr)
      has_seals[static_cast<uint32_t>(Index(sent.from))] =
          !summary->seals.empty();
    return Fleet::Is<Summary, FoldMessage>(sent);
  });
  CHECK(has_seals.at(0));
  CHECK_FALSE(has_seals.at(1));
}

TEST_CASE(
    "Folds: none is made without the configuration, or used on one disk") {
  FoldedShop shop;
  shop.Crowd(3, Count("c", 1));
  REQUIRE(shop.cluster.Settle().has_value());
  shop.Run(absl::Seconds(3));
  CHECK(shop.cluster.at(0).stats().folded_intervals == 0);
  shop.cluster.Complete();
  shop.Run(absl::Seconds(3), Fleet::Only<>(0));
  CHECK(shop.cluster.at(0).stats().folded_intervals == 6);
  CHECK_FALSE(HasFolds(shop.EventsAt(0)));
  FoldAll(shop);
}

TEST_CASE("Folds: a full partition takes writers again") {
  ShardOptions options;
  options.session_intervals_max = 3000;
  uint32_t nodes = 3;
  SUBCASE("three owners") {}
  SUBCASE("one owner") { nodes = 1; }
  Fleet fleet(options, nodes);
  fleet.Crowd(1500, Count("c", 1));
  const auto refused = fleet.NewWriter().Prepare({Count("c", 1)}, {}).value();
  REQUIRE(
      absl::IsResourceExhausted(fleet.cluster.WriteOnce(0, refused).status()));
  fleet.cluster.Complete();
  fleet.Run(absl::Seconds(10));
  CHECK(fleet.EventsAt(nodes - 1).interval_count() < 300);
  CHECK(fleet.cluster.WriteOnce(0, refused).ok());
  CHECK(fleet.cluster.Show(0, Type::kCounter, "c") == "1501");
}

TEST_CASE("Folds: they give an identity its share back") {
  ShardOptions options = EagerFolds();
  options.session_intervals_max = 90;
  Fleet fleet(options);
  const auto start_session = [&] {
    const auto prepared =
        fleet.NewWriter().Prepare({Count("c", 1)}, {}).value();
    WriteRequest write{prepared.operations, prepared.id};
    write.author = AuthorId{7};
    return fleet.Await(fleet.cluster.Submit(0, write, Cluster::W(1))).body.ok();
  };
  for (int day = 0; day < 3; ++day) {
    int sessions = 0;
    while (start_session()) ++sessions;
    CHECK(sessions == 10);
    FoldAll(fleet);
  }
}

TEST_CASE("Folds: a writer that lives on is in few of them") {
  Fleet fleet(EagerFolds(), 1);
  fleet.cluster.Complete();
  crdt::SessionWriter lasting = fleet.NewWriter();
  for (int i = 0; i < 100; ++i) {
    fleet.Send(lasting, Count("c", 1));
    fleet.Once(Count("d", 1));
    fleet.cluster.ForgetLog(0);
    fleet.Run(absl::Seconds(1));
  }
  CHECK(fleet.cluster.at(0).stats().folded_intervals > 95);
  CHECK(fleet.cluster.at(0).stats().folded_intervals < 115);
}

TEST_CASE("Folds: a long cursor from before them shrinks") {
  FoldedShop shop;
  shop.Crowd(200, Count("c", 1));
  shop.Follow();
  shop.link.HangUp();
  FoldAll(shop);
  CHECK(shop.Shown().client_interval_count() == 400);
  CHECK_FALSE(HasFolds(shop.Shown()));
  SUBCASE("in one call") {}
  SUBCASE("too large for one call") {
    shop.till.download.cursor_intervals_max = 100;
  }
  shop.Write(Count("c", 1));
  shop.till.Restart();
  shop.Sync();
  CHECK(shop.Shown() == shop.EventsAt(0));
  CHECK(shop.till.Show(Type::kCounter, "c") == "201");
}

TEST_CASE("Folds: a token of folded events is honoured by owners and devices") {
  FoldedShop shop;
  SessionToken token{1, {}, {}, {}};
  token.events.Insert(shop.Once(AddTo("s", {"x"})).id.first);
  FoldAll(shop);
  ReadRequest read;
  read.spec = Fleet::Whole(Type::kSet, "s");
  read.session = token;
  for (const uint32_t r : {1U, 2U})
    CHECK(shop.Await(shop.cluster.Submit(1, read, Cluster::R(r))).body.ok());
  shop.Follow();
  CHECK_FALSE(shop.till.downloader->HasFetched({}, token.events));
  shop.Sync();
  CHECK(shop.till.downloader->HasFetched({}, token.events));
  token.events.Insert(shop.Once(AddTo("s", {"y"})).id.first);
  CHECK_FALSE(shop.till.downloader->HasFetched({}, token.events));
  shop.Sync();
  CHECK(shop.till.downloader->HasFetched({}, token.events));
  CHECK(shop.till.Show(Type::kSet, "s") == "{keep, x, y}");
}

TEST_CASE("Folds: a corrupt table is repaired, in quarantine") {
  for (const bool index : {false, true}) {
    for (const std::string damage : {"missing", "garbled", "SST file"}) {
      CAPTURE(index);
      CAPTURE(damage);
      FoldedShop shop;
      const Fleet::Prepared addition = shop.Once(AddTo("s", {"x"}));
      shop.Write(RemoveFrom("s", {"x"}));
      FoldAll(shop);
      REQUIRE(shop.cluster.Settle().has_value());
      const std::string key =
          index ? FoldedWriterKey({}, addition.id.first.actor)
                : FoldKey({}, FoldOf(shop.cluster.actor(0), 1));
      const std::string intact =
          shop.cluster.disk(1).keys(Family::kMeta).at(key);
      WriteBatch batch;
      if (damage == "missing") batch.Delete(Family::kMeta, key);
      if (damage == "garbled") batch.Put(Family::kMeta, key, intact + "?");
      shop.Corrupt(1, batch);
      if (damage == "SST file")
        shop.cluster.disk(1).FailTable(7, Family::kMeta, key, key);
      shop.Run(absl::Seconds(5), Fleet::Only<>(1));
      CHECK(shop.cluster.at(1).stats().quarantined == (index ? 0 : 1));
      shop.Run(absl::Seconds(5));
      CHECK(shop.cluster.disk(1).keys(Family::kMeta).at(key) == intact);
      CHECK(shop.cluster.WriteOnce(1, addition).ok());
      CHECK(SetAt(shop, 1) == "{keep}");
    }
  }
}

TEST_CASE("Folds: the scrub reads the index on a reader thread") {
  Fleet fleet(EagerFolds(), 1);
  const Fleet::Prepared addition = fleet.Once(Count("c", 1));
  FoldAll(fleet);
  WriteBatch damage;
  damage.Delete(Family::kMeta, FoldedWriterKey({}, addition.id.first.actor));
  sim::SimDisk intact = fleet.cluster.disk(0);
  sim::SimStorage storage(intact);
  REQUIRE(FoldTable::IsIntact(storage, {}, FoldOf(fleet.cluster.actor(0), 1)));
  fleet.Corrupt(0, damage);
  Shard& shard = fleet.cluster.at(0);
  shard.SetBackgroundReads(true);
  Now now = fleet.cluster.now();
  now.steady += absl::Seconds(5);
  shard.HandleTimers(now);
  const Output output = shard.EndTurn(now);
  CHECK(shard.stats().corruptions == 0);
  sim::SimDisk corrupt = fleet.cluster.disk(0);
  sim::SimStorage reader(corrupt);
  for (const BackgroundRead& read : output.reads)
    shard.HandleReadDone(read(reader), now);
  CHECK(shard.stats().corruptions == 1);
}

TEST_CASE("Folds: a cached row does not hide a corrupt one from the scrub") {
  for (const bool index : {false, true}) {
    CAPTURE(index);
    Fleet fleet(EagerFolds(), 1);
    const Fleet::Prepared addition = fleet.Once(Count("c", 1));
    FoldAll(fleet);
    fleet.cluster.Scrub(0);  // fills the caches
    fleet.cluster.disk(0).GarbleRead(
        Family::kMeta, index ? FoldedWriterKey({}, addition.id.first.actor)
                             : FoldKey({}, FoldOf(fleet.cluster.actor(0), 1)));
    fleet.Run(absl::Seconds(5));
    CHECK(fleet.cluster.at(0).stats().corruptions > 0);
  }
}

TEST_CASE("Folds: a transient read error is not taken for missing events") {
  Fleet fleet(EagerFolds(), 1);
  const Fleet::Prepared addition = fleet.Once(AddTo("s", {"x"}));
  fleet.Follow();
  fleet.link.HangUp();
  fleet.Write(RemoveFrom("s", {"x"}));
  FoldAll(fleet);
  fleet.Restart(0);
  fleet.cluster.disk(0).FailRead(Family::kMeta,
                                 FoldedWriterKey({}, addition.id.first.actor),
                                 absl::StatusCode::kUnavailable);
  SUBCASE("a retried write, and the scrub") {
    CHECK(absl::IsUnavailable(fleet.cluster.WriteOnce(0, addition).status()));
    fleet.Run(absl::Seconds(5));
    CHECK(fleet.cluster.at(0).stats().quarantined == 0);
    CHECK(fleet.cluster.at(0).stats().corruptions == 0);
  }
  SUBCASE("the cursor of an edge") {
    fleet.link.Connect(0);
    fleet.link.Run(absl::Seconds(5));
    CHECK(fleet.till.downloader->Counts().anew == 0);
  }
  SUBCASE("the token of a session") {
    ReadRequest read;
    read.spec = Fleet::Whole(Type::kSet, "s");
    read.session = SessionToken{1, {}, {}, {}};
    read.session->events.Insert(addition.id.first);
    CHECK_FALSE(
        fleet.Await(fleet.cluster.Submit(0, read, Cluster::R(1))).body.ok());
    CHECK(fleet.cluster.at(0).stats().quarantined == 1);
  }
  fleet.cluster.disk(0).ClearFaults();
  fleet.Run(absl::Seconds(10));
  CHECK(fleet.cluster.WriteOnce(0, addition).ok());
  fleet.Sync();
  CHECK_FALSE(fleet.till.Read(Type::kSet, "s").view.present);
  CHECK(fleet.cluster.at(0).stats().quarantined == 0);
}

TEST_CASE("Folds: a failed lookup does not make intact rows look corrupt") {
  ShardOptions options = EagerFolds();
  options.inline_leaves_max = 1;
  options.scrub_rows_per_round = 0;
  options.accept_loss = true;
  Fleet fleet(options, 1);
  const Fleet::Prepared addition = fleet.Once(AddTo("s", {"x", "y", "z"}));
  FoldAll(fleet);
  WriteBatch damage;
  damage.Put(Family::kRows,
             fleet.cluster.disk(0).keys(Family::kRows).rbegin()->first, "?");
  fleet.Corrupt(0, damage);
  fleet.cluster.disk(0).FailRead(Family::kMeta,
                                 FoldedWriterKey({}, addition.id.first.actor),
                                 absl::StatusCode::kUnavailable);
  fleet.cluster.Scrub(0);
  fleet.cluster.disk(0).ClearFaults();
  fleet.cluster.Scrub(0);
  fleet.Run(absl::Seconds(40));
  CHECK(SetAt(fleet, 0) == "{x, y}");
}

TEST_CASE("Folds: cached rows of a dropped SST file are written again") {
  FoldedShop shop;
  const Fleet::Prepared addition = shop.Once(AddTo("s", {"x"}));
  FoldAll(shop);
  shop.cluster.Scrub(1);
  const std::string key = FoldedWriterKey({}, addition.id.first.actor);
  shop.cluster.disk(1).FailTable(7, Family::kMeta, FoldedWriterKey({}, {}),
                                 RangeEnd(key));
  shop.cluster
      .WriteOnce(1, *crdt::SessionWriter(
                         crdt::MakeActorId(crdt::ActorKind::kSession, 1))
                         .Prepare({Count("c", 1)}, {}))
      .IgnoreError();
  REQUIRE(shop.cluster.at(1).stats().quarantined == 1);
  shop.Run(absl::Seconds(10));
  CHECK(shop.cluster.at(1).stats().quarantined == 0);
  CHECK(shop.cluster.disk(1).keys(Family::kMeta).contains(key));
}

TEST_CASE("Folds: a client cannot leave gaps without end") {
  Fleet fleet({}, 1);
  fleet.cluster.Complete();
  const crdt::ActorId writer = fleet.till.options.draw_writer().actor;
  const auto add = [&](uint64_t number) {
    WriteRequest write{{Count("c", 1)},
                       crdt::OperationId{{writer, number}, {}}};
    write.author = AuthorId{7};
    return fleet.Await(fleet.cluster.Submit(0, write, Cluster::W(1)))
        .body.status();
  };
  for (uint64_t i = 1; i <= kWriterRunsMax; ++i) REQUIRE(add(2 * i).ok());
  fleet.Run(absl::Seconds(10));
  CHECK(absl::IsResourceExhausted(add(2 * kWriterRunsMax + 2)));
  CHECK(add(2 * kWriterRunsMax + 1).ok());
}

TEST_CASE("Folds: an only owner rebuilds a lost one if it accepts losses") {
  ShardOptions options = EagerFolds();
  SUBCASE("it does not") {}
  SUBCASE("it does") { options.accept_loss = true; }
  Fleet fleet(options, 1);
  const Fleet::Prepared addition = fleet.Once(Count("c", 1));
  FoldAll(fleet);
  WriteBatch damage;
  damage.Delete(Family::kMeta, FoldKey({}, FoldOf(fleet.cluster.actor(0), 1)));
  fleet.Corrupt(0, damage);
  fleet.Run(absl::Seconds(40));
  CHECK(fleet.cluster.WriteOnce(0, addition).ok() == options.accept_loss);
  CHECK(fleet.EventsAt(0).client_interval_count() == 0);
}

}  // namespace
}  // namespace dovetail::replica

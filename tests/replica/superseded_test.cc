// X, what is superseded before its event has come, where replicas are joined in
// other ways than by deltas: by ranges and in quorum reads.
#include <string>
#include <utility>
#include <vector>

#include "crdt/path.h"
#include "doctest/doctest.h"
#include "replica/partition/partition_context.h"
#include "replica/partition/partition_state.h"
#include "replica/partition/range_progress.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"
#include "tests/replica/cluster.h"
#include "tests/sim/disks/sim_disk.h"

namespace dovetail::replica {
namespace {

using crdt::Dot;
using crdt::Type;
using crdt::Verb;

constexpr PartitionId kOnly{0};

// What is on its way to `node` from `from` arrives, in this order of places;
// all else is lost.
void DeliverOnly(Cluster& cluster, NodeId from, NodeId to,
                 const std::vector<size_t>& places) {
  std::vector<size_t> its;
  for (size_t i = 0; i < cluster.network().size(); ++i) {
    const Cluster::InFlight& item = cluster.network()[i];
    if (item.from == from && item.to == to) its.push_back(i);
  }
  std::vector<Cluster::InFlight> chosen;
  for (const size_t place : places) {
    chosen.push_back(cluster.network()[its.at(place)]);
  }
  cluster.network().clear();
  for (Cluster::InFlight& item : chosen) {
    cluster.network().push_back(std::move(item));
    cluster.Deliver(cluster.network().size() - 1);
  }
  cluster.network().clear();
}

TEST_CASE("Superseded: what one element's removal names is another's no more") {
  // The token is of y, and the removal of x.
  Cluster cluster(2);
  REQUIRE(cluster.Write(0, AddTo("k", {"y"})).ok());
  crdt::ReadSpec spec;
  spec.object = AddTo("k", {"y"}).object;
  spec.element = "y";
  spec.want_token = true;
  auto token = cluster.Read(0, spec)->token;
  REQUIRE(token.has_value());
  crdt::Operation lie = RemoveFrom("k", {"x"});
  lie.observed = crdt::ObservedToken{lie.object, crdt::Path(), {}};
  lie.observed->leaves[crdt::Path().Element("x")] =
      token->leaves.begin()->second;
  REQUIRE(cluster.Write(0, lie).ok());
  DeliverOnly(cluster, NodeId{0}, NodeId{1}, {1, 0});
  CHECK(cluster.Show(1, Type::kSet, "k") == "{y}");
}

TEST_CASE("Superseded: an entry that came before its event moves by ranges") {
  // 2 counts twice, and 0 hears of the second time alone: it holds an entry of
  // which the first event has yet to come. 1 gets it from there.
  Cluster cluster(3);
  REQUIRE(cluster.Write(1, AddTo("own", {"x"})).ok());
  cluster.network().clear();
  REQUIRE(cluster.Write(2, Count("c", 5)).ok());
  REQUIRE(cluster.Write(2, Count("c", 2)).ok());
  DeliverOnly(cluster, NodeId{2}, NodeId{0}, {1});
  REQUIRE(cluster.Show(0, Type::kCounter, "c") == "7");
  cluster.StartRanges(1, 0);
  cluster.DeliverAll(
      [](const Cluster::InFlight& item) { return item.from == NodeId{2}; });
  CHECK(cluster.Show(1, Type::kCounter, "c") == "7");
  cluster.network().clear();
  REQUIRE(cluster.Settle().has_value());
  CHECK(cluster.Differences() == "");
  CHECK(cluster.Show(1, Type::kCounter, "c") == "7");
}

TEST_CASE("Superseded: a planted dot stops no sync by ranges") {
  Cluster cluster(2);
  REQUIRE(cluster.Write(1, AddTo("own", {"x"})).ok());
  cluster.DeliverAll();
  Dot coming;
  cluster.at(1).ContextOf(kOnly).applied.ForEachRun(
      [&](const crdt::DotRun& run) {
        coming = {run.actor, run.last() + 2};
        return true;
      });
  crdt::Operation lie = Op(Type::kCounter, Verb::kReset, "c");
  lie.observed = crdt::ObservedToken{lie.object, crdt::Path(), {}};
  lie.observed->leaves[crdt::Path()] = {{coming}, {crdt::Tally{5, 0, 0, 0}}};
  REQUIRE(cluster.Write(0, lie).ok());
  REQUIRE(cluster.Write(0, AddTo("k", {"y"})).ok());
  cluster.network().clear();
  cluster.StartRanges(1, 0);
  cluster.DeliverAll();
  CHECK(cluster.Show(1, Type::kSet, "k") == "{y}");
  CHECK(cluster.at(1).stats().corruptions == 0);
  REQUIRE(cluster.Write(1, WriteTo("v", "one")).ok());
  REQUIRE(cluster.Write(1, WriteTo("w", "two")).ok());
  REQUIRE(cluster.Settle().has_value());
  CHECK(cluster.Differences() == "");
  CHECK(cluster.Show(0, Type::kRegister, "w") == "\"two\"");
}

TEST_CASE("Superseded: a quorum read knows what one of its replicas removed") {
  // Read at 0, removed at 1, which has not heard of it.
  Cluster cluster(2);
  REQUIRE(cluster.Write(0, AddTo("k", {"x"})).ok());
  cluster.network().clear();
  crdt::ReadSpec spec;
  spec.object = AddTo("k", {"x"}).object;
  spec.want_token = true;
  crdt::Operation remove = RemoveFrom("k", {"x"});
  remove.observed = cluster.Read(0, spec)->token;
  REQUIRE(cluster.Write(1, remove).ok());
  cluster.network().clear();
  const RequestId read = cluster.BeginRead(0, spec, Cluster::R(2));
  cluster.DeliverAll();
  const auto reply = cluster.Take(read);
  REQUIRE(reply.has_value());
  REQUIRE(reply->body.ok());
  CHECK(std::get<ReadReply>(*reply->body).result.view.values.empty());
}

TEST_CASE("Superseded: what 5aa9710 has written counts at every row") {
  // It had the dots alone, in one piece.
  sim::SimDisk disk;
  sim::SimStorage storage(disk);
  const Dot dot{crdt::MakeActorId(crdt::ActorKind::kNode, 7), 3};
  crdt::EventSet dots;
  dots.Insert(dot);
  WriteBatch before;
  before.Add({Family::kMeta, SupersededKey(kOnly), dots.Encode()});
  REQUIRE(storage.Commit(before, CommitMode::kWritten).ok());

  RowStore rows(storage, 0);
  SupersededBytes bytes;
  const RangeProgress progress;
  PartitionState state(kOnly, progress);
  PartitionContext context(kOnly, rows, bytes, state);
  REQUIRE(context.Load(storage).ok());
  CHECK(context.get().compact().At("any row").Contains(dot));
  CHECK(context.Early() == dots);
  // It goes with its event, from the disk too.
  context.AddEvents({dot.actor, 1, 3});
  context.Flush();
  REQUIRE(rows.Commit(CommitMode::kWritten).ok());
  CHECK(context.get().superseded().empty());
  CHECK_FALSE(storage.Get(Family::kMeta, SupersededKey(kOnly))->has_value());
}

TEST_CASE("Superseded: two sources know together what neither says alone") {
  // The first has a write and its removal, the second the removal alone.
  const Dot write{crdt::MakeActorId(crdt::ActorKind::kNode, 7), 1};
  const Dot other{write.actor, 2};
  const std::string row =
      MakeObjectKey({"b", "k", Type::kSet}).LeafKey(crdt::Path().Element("x"));
  crdt::Context first;
  first.applied.InsertRun({write.actor, 1, 2});
  crdt::Context second;
  second.superseded.Insert(row, write);
  RangeProgress progress;
  progress.active = true;
  sim::SimDisk disk;
  sim::SimStorage storage(disk);
  RowStore rows(storage, 0);
  PartitionState state(kOnly, progress);
  const crdt::EventSet own;
  FoldTable table(kOnly, own, rows, state);
  REQUIRE(progress.Read(table, FoldedContext(first), {}).ok());
  REQUIRE(progress.Read(table, FoldedContext(second), {}).ok());
  const crdt::Context& common = progress.common.compact();
  CHECK(common.applied.empty());
  CHECK(common.At(row).Contains(write));
  CHECK_FALSE(common.At(row).Contains(other));
  CHECK_FALSE(common.At(row + "y").Contains(write));
  // It goes on there after a restart.
  const auto read = RangeProgress::Decode(progress.Encode());
  REQUIRE(read.ok());
  CHECK(read->common == progress.common);
}

}  // namespace
}  // namespace dovetail::replica

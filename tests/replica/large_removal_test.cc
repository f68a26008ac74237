// Removals that take many turns: beside one another, with what comes meanwhile,
// and what they cost.
#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/limits.h"
#include "doctest/doctest.h"
#include "replica/partition/partition.h"
#include "replica/store/storage.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr size_t kPart = crdt::kDotsPerClearDelta;

std::vector<std::string> Elements(absl::string_view prefix, size_t count) {
  std::vector<std::string> elements;
  for (size_t i = 0; i < count; ++i) {
    elements.push_back(absl::StrCat(prefix, i));
  }
  return elements;
}

// A database keeps a mark of what was removed, which a scan has to pass over.
// Counts these.
class WithTombstones final : public replica::ForwardingStorage {
 public:
  using ForwardingStorage::ForwardingStorage;
  uint64_t passed = 0;

  absl::Status Scan(
      Family family, absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit)
      override {
    std::string last(end);
    absl::Status status = ForwardingStorage::Scan(
        family, begin, end,
        [&](absl::string_view key, absl::string_view value) {
          const bool go_on = visit(key, value);
          if (!go_on) last = std::string(key);
          return go_on;
        });
    const auto& removed = removed_[static_cast<size_t>(family)];
    passed += static_cast<uint64_t>(std::distance(
        removed.lower_bound(std::string(begin)),
        last.empty() ? removed.end() : removed.lower_bound(last)));
    return status;
  }
  absl::Status Commit(const WriteBatch& batch, CommitMode mode) override {
    for (const WriteBatch::Entry& entry : batch.entries()) {
      auto& removed = removed_[static_cast<size_t>(entry.family)];
      if (entry.value) {
        removed.erase(entry.key);
      } else {
        removed.insert(entry.key);
      }
    }
    return ForwardingStorage::Commit(batch, mode);
  }

 private:
  std::array<std::set<std::string>, kFamilyCount> removed_;
};

// One partition by itself with a set of ten parts.
struct Alone {
  static constexpr size_t kElements = 10 * kPart;
  ShardOptions options;
  sim::SimDisk disk;
  sim::SimStorage stored{disk};
  WithTombstones storage{stored};
  RowStore rows{storage, 0};
  SupersededBytes superseded;
  Partition partition{
      PartitionId{0}, 1,    crdt::MakeActorId(crdt::ActorKind::kNode, 1),
      options,        rows, storage,
      superseded};

  Alone() {
    REQUIRE(partition.Load().ok());
    for (size_t part = 0; part < kElements / kPart; ++part) {
      Mutate(AddTo("k", Elements(absl::StrCat(part, "-"), kPart)));
    }
  }
  MutateOutcome Mutate(const crdt::Operation& operation,
                       const ExpiryClock& clock = {}) {
    auto outcome = partition.Mutate(
        {&operation, 1}, crdt::Path(),
        [](crdt::Timestamp stamp) { return stamp; }, clock);
    REQUIRE_MESSAGE(outcome.ok(), outcome.status().ToString());
    Commit();
    return *std::move(outcome);
  }
  void Commit() {
    partition.FlushTurn();
    REQUIRE(rows.Commit(CommitMode::kWritten).ok());
  }
  size_t left() const { return disk.keys(Family::kRows).size(); }
};

TEST_CASE("Large removals: a turn goes on with a part of one of them") {
  Cluster cluster(1);
  const std::vector<std::string> sets = {"a", "b", "c"};
  for (const std::string& set : sets) {
    for (size_t part = 0; part < 3; ++part) {
      std::vector<std::string> elements;
      for (size_t i = 0; i < kPart; ++i) {
        elements.push_back(absl::StrCat(part, "-", i));
      }
      REQUIRE(cluster.Write(0, AddTo(set, std::move(elements))).ok());
    }
  }
  const auto rows = [&] {
    return cluster.at(0).DumpRows(PartitionId{0})->size();
  };
  for (const std::string& set : sets) {
    cluster.Begin(0, {Op(crdt::Type::kSet, crdt::Verb::kClear, set)});
  }
  // Each has begun, and has two parts left.
  size_t left = rows();
  for (size_t turn = 0; turn < 2 * sets.size(); ++turn) {
    CAPTURE(turn);
    cluster.at(0).HandleTimers(cluster.now());
    cluster.at(0).EndTurn(cluster.now());
    const size_t gone = left - rows();
    CHECK(gone >= kPart);      // somebody goes on
    CHECK(gone <= kPart + 1);  // alone; with its last row the header goes
    left = rows();
  }
  CHECK(left == 0);
}

TEST_CASE("Large removals: who runs out of time hears how much is gone") {
  Cluster cluster(2);
  for (size_t part = 0; part < 3; ++part) {
    std::vector<std::string> elements;
    for (size_t i = 0; i < kPart; ++i) {
      elements.push_back(absl::StrCat(part, "-", i));
    }
    REQUIRE(cluster.Write(0, AddTo("k", std::move(elements))).ok());
  }
  cluster.DeliverAll();
  const RequestId clear = cluster.Begin(
      0, {Op(crdt::Type::kSet, crdt::Verb::kClear, "k")}, Cluster::W(2));
  cluster.DeliverAll();  // the first part is acknowledged
  cluster.Advance(absl::Milliseconds(1));
  cluster.network().clear();  // the second never is
  for (int i = 0; i < 40; ++i) {
    cluster.Advance(absl::Milliseconds(100));
    cluster.network().clear();
  }
  const auto reply = cluster.Take(clear);
  REQUIRE(reply.has_value());
  CHECK(absl::IsDeadlineExceeded(reply->body.status()));
  CHECK_MESSAGE(
      reply->body.status().message().find("about 1000 values were removed") !=
          absl::string_view::npos,
      reply->body.status().ToString());
}

// Each part began at the first element, over all that were gone: a set of a
// million took minutes.
TEST_CASE("Large removals: what has expired is passed over once") {
  Alone alone;
  crdt::Operation expire = Op(crdt::Type::kSet, crdt::Verb::kExpireAt, "k");
  expire.amount = 1'000;
  alone.Mutate(expire);
  alone.storage.passed = 0;
  ExpiryClock clock;
  clock.now_ms = 2'000;
  clock.confirmed = clock.only_expired = true;
  const crdt::Operation gone = Op(crdt::Type::kSet, crdt::Verb::kDelete, "k");
  for (bool more = true; more;) {
    MutateOutcome outcome = alone.Mutate(gone, clock);
    more = outcome.more;
    clock.expired_after = std::move(outcome.expired_after);
  }
  CHECK(alone.left() == 0);
  CHECK(alone.storage.passed <= Alone::kElements);
}

TEST_CASE("Large removals: what is given up is passed over once") {
  Alone alone;
  const size_t there = alone.left() + alone.disk.keys(Family::kLog).size();
  alone.partition.BeginEmptying();
  alone.Commit();
  alone.storage.passed = 0;
  while (alone.partition.state().emptying()) {
    REQUIRE(alone.partition.EmptySome(100).ok());
    alone.Commit();
  }
  CHECK(alone.left() == 0);
  CHECK(alone.disk.keys(Family::kLog).empty());
  CHECK(alone.storage.passed <= there);
}

// What a damaged table had covered comes back when that is given up.
TEST_CASE("Large removals: what is back behind a slice goes all the same") {
  Alone alone;
  const std::string key = MakeObjectKey({"b", "k", crdt::Type::kSet})
                              .LeafKey(crdt::Path().Element("0-0"));
  const std::string row = alone.disk.keys(Family::kRows).at(key);
  alone.partition.BeginEmptying();
  REQUIRE(alone.partition.EmptySome(kPart).ok());
  alone.Commit();
  CHECK_FALSE(alone.disk.keys(Family::kRows).contains(key));
  WriteBatch batch;
  batch.Put(Family::kRows, key, row);
  REQUIRE(alone.storage.Commit(batch, CommitMode::kWritten).ok());
  while (alone.partition.state().emptying()) {
    REQUIRE(alone.partition.EmptySome(kPart).ok());
    alone.Commit();
  }
  CHECK(alone.left() == 0);
}

// Written in time by a node that was cut off, it arrives at a place that the
// removal has passed. Its time must not go before it.
TEST_CASE("Large removals: what comes late has expired with the rest") {
  Cluster cluster(3);
  for (size_t part = 1; part <= 3; ++part) {
    REQUIRE(
        cluster.Write(0, AddTo("k", Elements(absl::StrCat(part, "-"), kPart)))
            .ok());
  }
  crdt::Operation expire = Op(crdt::Type::kSet, crdt::Verb::kExpireIn, "k");
  expire.amount = 5'000;
  REQUIRE(cluster.Write(0, expire).ok());
  cluster.DeliverAll();
  cluster.Part(2, 0);
  cluster.Part(2, 1);
  REQUIRE(cluster.Write(2, AddTo("k", {"0"})).ok());
  const auto rows = [&](uint32_t node) {
    return cluster.at(node).DumpRows(PartitionId{0})->size();
  };
  // As the sync brings it, once they meet.
  std::vector<Cluster::InFlight> late;
  for (const Cluster::InFlight& item : cluster.network()) {
    if (std::holds_alternative<Replicate>(item.message.body)) {
      late.push_back(item);
    }
  }
  cluster.network().clear();
  // One turn at a time until the first part is gone.
  for (int turn = 0; cluster.at(0).stats().expired_removed == 0; ++turn) {
    REQUIRE(turn < 10'000);
    const absl::Duration now = cluster.now().steady;
    const absl::Duration next =
        std::min(cluster.at(0).next_deadline(), cluster.at(1).next_deadline());
    cluster.Advance(std::max(next - now, absl::Nanoseconds(1)));
    if (cluster.at(0).stats().expired_removed == 0) cluster.DeliverAll();
  }
  REQUIRE(rows(0) == 2 * kPart + 1);
  cluster.network().insert(cluster.network().end(), late.begin(), late.end());
  cluster.DeliverAll();
  cluster.Meet(2, 0);
  cluster.Meet(2, 1);
  for (int i = 0; i < 20; ++i) {
    cluster.DeliverAll();
    cluster.Advance(absl::Seconds(1));
  }
  for (uint32_t node = 0; node < 3; ++node) CHECK(rows(node) == 0);
}

}  // namespace
}  // namespace dovetail::replica

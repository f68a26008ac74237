// The passes that look for damage: how much they read, and who does it. What
// becomes of damage is in damage_test.cc.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "replica/partition/partition.h"
#include "replica/shard/unlisted_board.h"
#include "replica/store/keys.h"
#include "replica/store/storage.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr PartitionId kZero{0};
constexpr crdt::Type kSet = crdt::Type::kSet;

// Counts what is read.
class Counting final : public replica::ForwardingStorage {
 public:
  using ForwardingStorage::ForwardingStorage;
  uint64_t rows = 0;
  uint64_t entries = 0;  // of the index, by scans
  uint64_t bytes = 0;    // of values

  absl::StatusOr<std::optional<std::string>> Get(
      Family family, absl::string_view key) override {
    rows += family == Family::kRows ? 1 : 0;
    auto value = ForwardingStorage::Get(family, key);
    bytes += value.ok() && *value ? (*value)->size() : 0;
    return value;
  }
  absl::Status Scan(
      Family family, absl::string_view begin, absl::string_view end,
      absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit)
      override {
    return ForwardingStorage::Scan(
        family, begin, end,
        [&](absl::string_view key, absl::string_view value) {
          rows += family == Family::kRows ? 1 : 0;
          entries += family == Family::kIndex ? 1 : 0;
          bytes += value.size();
          return visit(key, value);
        });
  }
};

std::vector<std::string> Elements(int first, int end) {
  std::vector<std::string> elements;
  for (int i = first; i < end; ++i) elements.push_back(absl::StrCat("e", i));
  return elements;
}

// A partition by itself, of one set with pieces of about 16 rows.
struct Alone {
  static constexpr int kElements = 2'000;
  ShardOptions options;
  sim::SimDisk disk;
  std::optional<sim::SimStorage> stored;
  std::optional<Counting> storage;
  std::optional<RowStore> rows;
  std::optional<Partition> partition;

  Alone() {
    options.big_leaf_rows = 100;
    options.piece_bits = 4;
    options.row_cache_bytes = 0;
    Open();
    for (int first = 0; first < kElements; first += 1'000) {
      REQUIRE(Add(Elements(first, first + 1'000)).ok());
      Commit();
    }
    while (partition->rows().DivideSome(1'000)) Commit();
    Commit();
  }
  // Of a process that has ended.
  void Lose(const std::vector<std::string>& keys) {
    Close();
    for (const std::string& key : keys) disk.Damage(key, std::nullopt);
    Open();
  }
  absl::Status Add(std::vector<std::string> elements) {
    const crdt::Operation add = AddTo("k", std::move(elements));
    return partition
        ->Mutate({&add, 1}, crdt::Path(),
                 [](crdt::Timestamp stamp) { return stamp; })
        .status();
  }
  void Close() {
    partition.reset();
    rows.reset();
    storage.reset();
    stored.reset();
  }
  void Open() {
    Close();
    storage.emplace(stored.emplace(disk));
    rows.emplace(*storage, 0);
    partition.emplace(kZero, 1,
                      crdt::MakeActorId(crdt::ActorKind::kNode, ++lives_),
                      options, *rows, *storage, superseded_);
    REQUIRE(partition->Load().ok());
  }
  void Commit() {
    partition->FlushTurn();
    REQUIRE(rows->Commit(CommitMode::kSynced).ok());
  }

 private:
  SupersededBytes superseded_;
  uint64_t lives_ = 0;
};

// The whole leaf was read, cleared and asked for where one piece was damaged: a
// set of a million elements held up a turn for seconds.
TEST_CASE("Scrub: of a large set the piece is cleared that is damaged") {
  Alone alone;
  const ObjectKey object = MakeObjectKey({"b", "k", kSet});
  const std::string header = object.HeaderKey();
  std::vector<std::string> lost;
  for (const char* element : {"e7", "e400", "e1999"}) {
    lost.push_back(object.LeafKey(crdt::Path().Element(element)));
  }
  SUBCASE("one row") { lost.resize(1); }
  SUBCASE("rows of several") {}
  SUBCASE("the header") { lost = {header}; }
  SUBCASE("the header, too") { lost.push_back(header); }
  alone.Lose(lost);
  REQUIRE_FALSE(alone.partition->rows().VerifySums().ok());
  ScrubPlace place;
  uint64_t most = 0;
  size_t cleared = 0;
  while (!place.at_end()) {
    alone.storage->rows = 0;
    const auto damaged = alone.partition->rows().FindDamage(place, 50);
    REQUIRE(damaged.ok());
    for (const KeyRange& range : *damaged) {
      ++cleared;
      REQUIRE(alone.partition->repair().ClearDamage(range).ok());
    }
    most = std::max(most, alone.storage->rows);
    alone.Commit();
  }
  CHECK(cleared >= 1);
  // Without its header no piece fits, of those that are looked at together.
  CHECK(cleared <= lost.size() + 3);
  CHECK(most < 600);
  CHECK(alone.partition->rows().VerifySums() == absl::OkStatus());
  const auto left = static_cast<int64_t>(alone.disk.keys(Family::kRows).size());
  CHECK(alone.partition->rows().sums().total().count == left - 1);
  CHECK(*alone.partition->rows().objects().IsListed({"b", "k", kSet}));
  CHECK_FALSE(alone.partition->repair().progress().lost.empty());
  // What was removed while its header was missing is still there, in any piece.
  CHECK(alone.partition->repair().progress().lost.Covers(
            {object.prefix, RangeEnd(object.prefix)}) ==
        (lost.back() == header));
  alone.Open();  // what is on disk says the same
  CHECK(alone.partition->rows().VerifySums() == absl::OkStatus());
  CHECK_FALSE(alone.partition->repair().progress().lost.empty());
}

// They belonged to it again, also those that were removed while nobody saw
// them.
TEST_CASE("Scrub: an object that gets large again meets the rows it had lost") {
  Alone alone;
  alone.Lose({MakeObjectKey({"b", "k", kSet}).HeaderKey()});
  REQUIRE(alone.Add({"new"}).ok());
  CHECK(absl::IsDataLoss(alone.Add(Elements(0, 500))));
  CHECK(alone.partition->state().quarantined());
}

TEST_CASE("Scrub: a round is spread over many turns, and does no less") {
  ShardOptions options;
  options.scrub_bytes_per_round = 1 << 20;
  Cluster cluster(1, 1, options);
  for (int i = 0; i < 4096; ++i) {  // about one in each leaf
    REQUIRE(cluster.Write(0, WriteTo(absl::StrCat("k", i), "v")).ok());
  }
  uint64_t leaves = cluster.at(0).stats().scrubbed_leaves;
  const uint64_t first = leaves;
  for (int ms = 0; ms < 1900; ms += 10) {
    cluster.Advance(absl::Milliseconds(10));
    const uint64_t now = cluster.at(0).stats().scrubbed_leaves;
    CHECK(now - std::exchange(leaves, now) < 64);
  }
  // Of 1,000, a leaf and its row take one each.
  CHECK(leaves - first > 450);
  CHECK(leaves - first < 550);
}

// One node in two shards on one disk, as a host runs it.
struct Halves {
  explicit Halves(uint64_t rows_per_round = 10,
                  absl::Duration period = ShardOptions().scrub_period) {
    options.scrub_rows_per_round = rows_per_round;
    options.scrub_period = period;
    const crdt::ActorId actor = crdt::MakeActorId(crdt::ActorKind::kNode, 1);
    REQUIRE(RecordActor(storage, actor).ok());
    const auto unlisted = std::make_shared<UnlistedBoard>(2, 2);
    for (uint32_t i = 0; i < 2; ++i) {
      shards.push_back(std::make_unique<Shard>(
          options, placement,
          Shard::Identity{NodeId{0}, actor, i, 2, "", unlisted}, storage));
      REQUIRE(shards[i]->Open(now).ok());
    }
  }
  void EndTurn(size_t shard) {
    for (Envelope& envelope : shards[shard]->EndTurn(now).messages) {
      REQUIRE(envelope.to == NodeId{0});
      to_self.push_back(std::move(envelope.message));
    }
  }
  void Write(const crdt::Operation& operation) {
    const size_t shard = Index(PartitionOf("b", operation.object.key, 2));
    shards[shard]->HandleRequest(
        {RequestId{++requests}, Cluster::W(1), WriteRequest{{operation}}}, now);
    EndTurn(shard);
  }
  // Returns how many messages went from one to the other.
  size_t Round(absl::Duration after = absl::Seconds(1)) {
    now.steady += after;
    for (size_t i = 0; i < 2; ++i) {
      shards[i]->HandleTimers(now);
      EndTurn(i);
    }
    size_t messages = 0;
    for (; !to_self.empty(); ++messages) {
      const Message message = std::move(to_self.front());
      to_self.pop_front();
      const size_t shard = Index(message.partition) % 2;
      shards[shard]->HandleMessage(NodeId{0}, message, now);
      EndTurn(shard);
    }
    return messages;
  }

  Now now{absl::Seconds(1), Cluster::kWallStartMs};
  ShardOptions options;
  const Placement placement{1, 2};
  sim::SimDisk disk;
  sim::SimStorage stored{disk};
  Counting storage{stored};
  std::vector<std::unique_ptr<Shard>> shards;
  std::deque<Message> to_self;
  uint64_t requests = 0;
};

// Each shard read all of it, for the part that is its own.
TEST_CASE("Scrub: the index is looked at once, whoever has its objects") {
  Halves node;
  for (int i = 0; i < 30; ++i) node.Write(Count(absl::StrCat("k", i), 1));
  REQUIRE(node.disk.keys(Family::kIndex).size() == 30);
  node.storage.entries = 0;
  CHECK(node.Round() == 0);
  CHECK(node.storage.entries <= 11);  // 10, and the next one
  // Of each partition, an object that is gone.
  WriteBatch batch;
  for (int i = 0, found = 0; found < 2; ++i) {
    const crdt::ObjectId gone{"b", absl::StrCat("gone", i), kSet};
    if (Index(PartitionOf(gone.bucket, gone.key, 2)) !=
        static_cast<uint32_t>(found)) {
      continue;
    }
    ++found;
    batch.Put(Family::kIndex, IndexKey(gone), IndexValue(0));
  }
  REQUIRE(node.storage.Commit(batch, CommitMode::kSynced).ok());
  size_t asked = 0;
  for (int i = 0; i < 5; ++i) asked += node.Round();
  CHECK(asked == 1);
  CHECK(node.disk.keys(Family::kIndex).size() == 30);
}

TEST_CASE("Scrub: large values are read slowly, but within the period") {
  constexpr uint64_t kValues = 100;
  constexpr uint64_t kValueBytes = 200'000;
  for (const absl::Duration period : {absl::Seconds(40), absl::Hours(24)}) {
    Halves node(ShardOptions().scrub_rows_per_round, period);
    for (uint64_t i = 0; i < kValues; ++i)
      node.Write(WriteTo(absl::StrCat("k", i), std::string(kValueBytes, 'v')));
    node.storage.bytes = node.storage.entries = 0;
    for (int i = 0; i < 41 * 50; ++i) node.Round(absl::Milliseconds(20));
    if (period == absl::Hours(24)) {
      CHECK(node.storage.bytes < kValues * kValueBytes / 2);
      continue;
    }
    CHECK(node.storage.entries >= kValues);
    for (const auto& shard : node.shards)
      CHECK(shard->stats().scrubbed_leaves >= kLeavesPerPartition);
  }
}

TEST_CASE("Scrub: an idle node does not look up many small objects") {
  Halves node(ShardOptions().scrub_rows_per_round);
  for (int i = 0; i < 2'000; ++i) node.Write(Count(absl::StrCat("k", i), 1));
  node.storage.entries = 0;
  for (int i = 0; i < 10 * 50; ++i) node.Round(absl::Milliseconds(20));
  CHECK(node.storage.entries > 100);
  CHECK(node.storage.entries < 1'000);
}

// It was passed over in turns that had changed it, which were all there were.
TEST_CASE("Scrub: a partition that changes all the time is looked at") {
  ShardOptions options;
  options.scrub_rows_per_round = 5'000;
  Cluster cluster(1, 1, options);
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  const uint64_t before = cluster.at(0).stats().scrubbed_leaves;
  for (int i = 0; i < 11; ++i) {  // the slices start small, and double
    const ClientRequest write{
        RequestId{static_cast<uint64_t>(1'000 + i)}, Cluster::W(1),
        WriteRequest{{AddTo(absl::StrCat("l", i), {"b"})}}};
    const Now now{cluster.now().steady + absl::Seconds(1 + i),
                  cluster.now().wall_ms};
    cluster.at(0).HandleRequest(write, now);
    cluster.at(0).HandleTimers(now);
    REQUIRE(cluster.at(0).EndTurn(now).fatal.ok());
  }
  CHECK(cluster.at(0).stats().scrubbed_leaves >= before + kLeavesPerPartition);
  CHECK(cluster.at(0).stats().corruptions == 0);
}

}  // namespace
}  // namespace dovetail::replica

// No flipped bit in a row escapes both its decoder and the digest.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replica/partition/object_codec.h"
#include "replica/store/digest.h"
#include "tests/replica/cluster.h"
#include "tests/replica/counter_stories.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

std::vector<std::string> BitFlipsOf(const std::string& row) {
  std::vector<std::string> flips(8 * row.size(), row);
  for (size_t bit = 0; bit < flips.size(); ++bit)
    flips[bit][bit / 8] = static_cast<char>(row[bit / 8] ^ (1 << bit % 8));
  return flips;
}

size_t UndetectedFlips(const crdt::Leaf& leaf, const std::string& row) {
  size_t undetected = 0;
  for (const std::string& flipped : BitFlipsOf(row)) {
    const auto read =
        DecodeLeafRow({"b", "k", Type::kString}, Type::kString, flipped);
    if (read.ok() && ChangeOfLeaf("", {}, leaf, *read).zero()) ++undetected;
  }
  return undetected;
}

TEST_CASE("Check bytes: they cover the one bit that digests omit") {
  const crdt::Payload ambiguous[] = {
      crdt::Tally{7, 0, 0, 0}, crdt::Tally{9, 0xffff, 2, 0xffff},
      crdt::Text{{{Cluster::kWallStartMs, 0}, ""}, 0},
      crdt::Text{{{Cluster::kWallStartMs, 0xffff}, "\xff\xff"}, 3}};
  for (const crdt::Payload& payload : ambiguous) {
    const crdt::Leaf leaf({crdt::ActorId{1}, 1}, payload);
    std::string row = EncodeLeafRow(Type::kString, leaf);
    CHECK(UndetectedFlips(leaf, row) == 1);
    AddCheckByte(CheckByteOf(Type::kString, leaf), row);
    CHECK(UndetectedFlips(leaf, row) == 0);
  }
}

// Each leaves a row that needs a check byte.
std::vector<crdt::Operation> AmbiguousWrites() {
  std::vector<crdt::Operation> writes;
  for (const Type type : {Type::kString, Type::kMap, Type::kSortedSet}) {
    crdt::Operation write = Op(type, Verb::kWrite, "k");
    if (type != Type::kString)
      write.fields = {{"f", type == Type::kMap ? Type::kString : Type::kScore}};
    if (type != Type::kSortedSet) writes.push_back(write);  // the empty string
    write.verb = Verb::kAdd;
    write.amount = 7;
    writes.push_back(write);
  }
  return writes;
}

size_t RowsWithCheckBytes(const sim::SimDisk& disk) {
  return static_cast<size_t>(std::ranges::count_if(
      disk.keys(Family::kRows),
      [](const auto& row) { return HasCheckByte(row.second); }));
}

// Flips the lowest bit of each byte that could be the kind of an entry.
void RequireRepairOfKinds(Cluster& cluster, Type type) {
  const std::string expected = cluster.Show(kA, type, "k");
  const auto [key, row] = *cluster.disk(kA).keys(Family::kRows).rbegin();
  const sim::SimDisk intact = cluster.disk(kA);
  for (size_t at = 0; at < row.size(); ++at) {
    if (row[at] != 0 && row[at] != 1) continue;
    CAPTURE(at);
    std::string flipped = row;
    flipped[at] ^= 1;
    cluster.Crash(kA);
    cluster.disk(kA) = intact;
    cluster.disk(kA).Damage(key, flipped);
    REQUIRE(cluster.Start(kA).ok());
    cluster.Scrub(kA);
    REQUIRE(cluster.at(kA).stats().corruptions > 0);
    Live(cluster, 5);
    REQUIRE(cluster.Show(kA, type, "k") == expected);
  }
}

TEST_CASE("Check bytes: a flipped kind is repaired in every layout") {
  ShardOptions options;
  options.inline_leaves_max = 1;
  for (crdt::Operation write : AmbiguousWrites()) {
    CAPTURE(crdt::ToString(write.object));
    Cluster cluster(2, 1, options);
    for (const char* field : {"inline", "own row"}) {
      if (!write.fields.empty()) write.fields[0].name = field;
      Do(cluster, kB, write);
      REQUIRE(cluster.Settle().has_value());
      RequireRepairOfKinds(cluster, write.object.type);
    }
  }
}

TEST_CASE("Check bytes: the scrub adds them to rows of release 0.1.1") {
  for (const size_t inline_leaves : {1U, 16U}) {
    ShardOptions options;
    options.inline_leaves_max = inline_leaves;
    for (crdt::Operation write : AmbiguousWrites()) {
      CAPTURE(crdt::ToString(write.object));
      Cluster cluster(2, 1, options);
      Do(cluster, kA, write);
      if (!write.fields.empty()) write.fields[0].name = "g";
      Do(cluster, kA, write);
      REQUIRE(cluster.Settle().has_value());
      cluster.Crash(kA);
      for (auto [key, row] :
           sim::SimDisk::Keys(cluster.disk(kA).keys(Family::kRows))) {
        if (!HasCheckByte(row)) continue;
        row[0] = crdt::kCodecVersion;
        row.pop_back();
        cluster.disk(kA).Damage(key, row);
      }
      REQUIRE(cluster.Start(kA).ok());
      REQUIRE(RowsWithCheckBytes(cluster.disk(kA)) == 0);
      cluster.Scrub(kA);
      CHECK(RowsWithCheckBytes(cluster.disk(kA)) > 0);
      CHECK((cluster.disk(kA).keys(Family::kRows) ==
             cluster.disk(kB).keys(Family::kRows)));
    }
  }
}

TEST_CASE("Check bytes: digest reads do not depend on them") {
  crdt::Store leaves;
  leaves.Set(crdt::Path(), crdt::Leaf({crdt::ActorId{1}, 1}, crdt::Tally{7}));
  const ObjectKey key = MakeObjectKey({"b", "k", Type::kString});
  sim::SimDisk disk;
  sim::SimStorage storage(disk);
  RowStore rows(storage, 0);
  const auto store = [&](std::optional<uint8_t> check) {
    std::string row = EncodeInline(Type::kString, leaves, {});
    AddCheckByte(check, row);
    rows.Put(key.HeaderKey(), row);
    return SmallRow::Find(rows, key).value();
  };
  const std::string plain(store(std::nullopt).encoded_leaves());
  CHECK(std::string(store(0).encoded_leaves()) == plain);
  CHECK((store(0).Leaves(Type::kString) == leaves));
  CHECK_FALSE(store(1).Leaves(Type::kString).has_value());
}

}  // namespace
}  // namespace dovetail::replica

#include "replica/partition/order_tree.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/partition/key_watches.h"
#include "replica/splitmix.h"

namespace dovetail::replica {
namespace {

struct NodesInMemory final : TreeNodes {
  absl::StatusOr<std::string> Get(uint64_t number) override {
    ++reads;
    return rows.contains(number) ? rows[number] : "";
  }
  void Put(uint64_t number, std::string node) override {
    node.empty() ? void(rows.erase(number))
                 : void(rows[number] = std::move(node));
  }
  std::map<uint64_t, std::string> rows;
  size_t reads = 0;
};

std::vector<std::string> Walked(OrderTree& tree, uint64_t rank, bool down,
                                size_t count) {
  std::vector<std::string> keys;
  const absl::Status walked = tree.Walk(rank, down, [&](absl::string_view key) {
    keys.emplace_back(key);
    return keys.size() < count;
  });
  REQUIRE(walked.ok());
  return keys;
}

TEST_CASE("Order tree: it is a sorted vector, while it grows and shrinks") {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    SplitMix random(seed);
    NodesInMemory nodes;
    TreeRoot root;
    OrderTree tree(nodes, root, 3 + seed % 4 * 15);
    std::vector<std::string> plain;
    for (int step = 0; step < 2'000 || !plain.empty(); ++step) {
      std::string key =
          absl::StrCat(random.Below(3'000),
                       std::string(random.Below(30) == 0 ? 3'000 : 0, '\0'));
      if (step >= 2'000)
        key = plain[seed % 2 == 0 ? 0 : random.Below(plain.size())];
      const auto place = std::ranges::lower_bound(plain, key);
      REQUIRE(*tree.RankOf(key) ==
              static_cast<uint64_t>(place - plain.begin()));
      const bool there = place != plain.end() && *place == key;
      REQUIRE((there ? tree.Replace(key, std::nullopt)
                     : tree.Replace(std::nullopt, key))
                  .ok());
      there ? plain.erase(place) : plain.insert(place, key);
      REQUIRE(root.size == plain.size());
      if (step % 100 != 0 || plain.empty()) continue;
      const size_t rank = random.Below(plain.size());
      const auto at = plain.begin() + static_cast<ptrdiff_t>(rank);
      REQUIRE(Walked(tree, rank, false, SIZE_MAX) ==
              std::vector(at, plain.end()));
      REQUIRE(Walked(tree, rank, true, SIZE_MAX) ==
              std::vector(std::make_reverse_iterator(at + 1), plain.rend()));
    }
    CHECK(nodes.rows.empty());
  }
}

TEST_CASE(
    "Order tree: a queue takes few rows, however much has gone through it") {
  NodesInMemory nodes;
  TreeRoot root;
  OrderTree tree(nodes, root, 48);
  const auto key = [](int number) { return absl::StrCat(1'000'000 + number); };
  for (int i = 0; i < 100'000; ++i) {
    REQUIRE(
        tree.Replace(i < 1'000 ? std::nullopt : std::optional(key(i - 1'000)),
                     key(i))
            .ok());
  }
  CHECK(nodes.rows.size() < 50);
  nodes.reads = 0;
  CHECK(Walked(tree, 500, false, 1) == std::vector{key(99'500)});
  CHECK(nodes.reads <= 3);
}

TEST_CASE("Order tree: whatever a node has become, it says so or answers") {
  NodesInMemory sound;
  TreeRoot root;
  OrderTree planted(sound, root, 3);
  for (int i = 10; i < 30; ++i)
    REQUIRE(planted.Replace(std::nullopt, absl::StrCat(i)).ok());
  CHECK(absl::IsDataLoss(planted.Replace(std::nullopt, "10")));
  CHECK(absl::IsDataLoss(planted.Replace("9", std::nullopt)));
  size_t noticed = 0;
  for (const auto& [number, row] : sound.rows) {
    for (size_t bit = 0; bit < 8 * row.size(); ++bit) {
      NodesInMemory nodes = sound;
      nodes.rows[number][bit / 8] =
          static_cast<char>(row[bit / 8] ^ (1 << bit % 8));
      TreeRoot its_root = root;
      OrderTree tree(nodes, its_root, 3);
      absl::Status status =
          tree.Walk(0, false, [](absl::string_view) { return true; });
      for (int i = 10; i < 30 && status.ok(); ++i)
        status = tree.Replace(absl::StrCat(i), std::nullopt);
      REQUIRE((status.ok() || absl::IsDataLoss(status)));
      noticed += status.ok() ? 0 : 1;
    }
  }
  CHECK(noticed > 500);
}

TEST_CASE(
    "Key watches: one that has changed, or was forgotten, is never the same") {
  KeyWatches watches(2);
  const auto print = [](const char* key) {
    return KeyWatches::PrintOf("redis:0", key);
  };
  CHECK(watches.Watch(print("a"), 1) == 1);
  CHECK(watches.Watch(print("b"), 2) == 2);
  watches.OnChange("redis:1", "a");
  CHECK(watches.Watch(print("a"), 3) == 1);
  CHECK(watches.Watch(print("c"), 4) == 4);
  CHECK(watches.Watch(print("a"), 5) == 1);
  CHECK(watches.Watch(print("b"), 6) == 6);
  watches.OnChange("redis:0", "a");
  CHECK(watches.Watch(print("a"), 7) == 7);
}

}  // namespace
}  // namespace dovetail::replica

// The tree of rocks_memtable.h inside a real RocksDB, held against a std::map.
#include "replica/store/rocks_memtable.h"

#include <doctest/doctest.h>
#include <malloc.h>

#include <atomic>
#include <cstddef>
#include <iterator>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/store/rocks_compat.h"
#include "rocksdb/db.h"
#include "rocksdb/env.h"
#include "rocksdb/write_buffer_manager.h"

namespace dovetail::replica {
namespace {

using KeysAndValues = std::map<std::string, std::string>;
using RocksCursor = std::unique_ptr<rocksdb::Iterator>;

struct TreeDatabase {
  TreeDatabase() {
    SUBCASE("one tree") {}
    SUBCASE("many trees") { trees = kMemtableTreesMax; }
    SUBCASE("trees by partition") {
      trees = kMemtableTreesMax;
      front = KeyFront::kPartition;
    }
    Open();
  }
  void Open() {
    db.reset();
    rocksdb::Options options;
    options.env = env.get();
    options.create_if_missing = true;
#if !DOVETAIL_ROCKSDB_AT_LEAST(10, 0)
    options.fail_if_options_file_error = true;
#endif
    options.write_buffer_size = 256 << 10;
    options.arena_block_size = 4 << 10;
    options.write_buffer_manager = memory;
    options.memtable_factory = NewTreeMemtables(trees, front);
    REQUIRE(rocksdb::DB::Open(options, "/tree", OutDb(db).get()).ok());
  }
  std::string Get(const std::string& key) const {
    std::string value;
    const rocksdb::Status status = db->Get({}, key, &value);
    REQUIRE((status.ok() || status.IsNotFound()));
    return value;
  }
  const std::shared_ptr<rocksdb::WriteBufferManager> memory =
      std::make_shared<rocksdb::WriteBufferManager>(1 << 30);
  size_t trees = 1;
  KeyFront front = KeyFront::kHash;
  std::unique_ptr<rocksdb::Env> env{
      rocksdb::NewMemEnv(rocksdb::Env::Default())};
  std::unique_ptr<rocksdb::DB> db;
};

// They differ around the ends of the words of a head, and of a length's first
// byte; many only by zeros at their end.
std::string KeyNearBorder(std::mt19937& chance) {
  constexpr size_t kStems[] = {0, 6, 14, 22, 118};
  std::string key(kStems[chance() % 5], chance() % 2 == 0 ? '\0' : '\x80');
  for (size_t left = chance() % 5; left > 0; --left)
    key += "\0\1\xff"[chance() % 3];
  return key;
}

// Moves both in the same way.
void MoveAtRandom(std::mt19937& chance, rocksdb::Iterator& cursor,
                  const KeysAndValues& model,
                  KeysAndValues::const_iterator& at) {
  const auto before = [&](auto it) {
    return it == model.begin() ? model.end() : std::prev(it);
  };
  const std::string key = KeyNearBorder(chance);
  const size_t how = chance() % (cursor.Valid() ? 40 : 4);
  if (how == 0) {
    cursor.SeekToFirst();
    at = model.begin();
  } else if (how == 1) {
    cursor.SeekToLast();
    at = before(model.end());
  } else if (how == 2) {
    cursor.Seek(key);
    at = model.lower_bound(key);
  } else if (how == 3) {
    cursor.SeekForPrev(key);
    at = before(model.upper_bound(key));
  } else if (how < 16) {
    cursor.Prev();
    at = before(at);
  } else {
    cursor.Next();
    ++at;
  }
}

TEST_CASE(
    "Memtable: gets and cursors are right amid writes, flushes and starts") {
  TreeDatabase tree;
  KeysAndValues model;
  std::mt19937 chance(1);
  for (int round = 0; round < 200; ++round) {
    if (round % 60 == 59) tree.Open();
    const KeysAndValues then = model;
    auto at = then.end();
    const RocksCursor cursor(tree.db->NewIterator({}));
    for (int i = 0; i < 200; ++i) {
      const std::string key = KeyNearBorder(chance);
      REQUIRE(tree.Get(key) == (model.contains(key) ? model[key] : ""));
      if (chance() % 4 == 0) {
        model.erase(key);
        REQUIRE(tree.db->Delete({}, key).ok());
      } else if (chance() % 4 != 0) {
        REQUIRE(
            tree.db->Put({}, key, model[key] = absl::StrCat(chance())).ok());
      }
      MoveAtRandom(chance, *cursor, then, at);
      REQUIRE(cursor->status().ok());
      REQUIRE(cursor->Valid() == (at != then.end()));
      if (!cursor->Valid()) continue;
      REQUIRE(cursor->key().ToString() == at->first);
      REQUIRE(cursor->value().ToString() == at->second);
    }
  }
}

TEST_CASE("Memtable: keys that mostly begin alike are in order") {
  TreeDatabase tree;
  KeysAndValues model;
  std::mt19937 chance(2);
  for (int round = 0; round < 12; ++round) {
    const std::string stem = std::string(40, '\x80') + KeyNearBorder(chance);
    for (int i = 0; i < 1500; ++i) {
      const size_t shared = chance() % (4 * stem.size());
      const std::string key = stem.substr(0, shared) + KeyNearBorder(chance);
      REQUIRE(tree.db->Put({}, key, model[key] = absl::StrCat(i)).ok());
    }
    const RocksCursor cursor(tree.db->NewIterator({}));
    cursor->SeekToFirst();
    for (const auto& [key, value] : model) {
      REQUIRE((cursor->Valid() && cursor->key() == key));
      REQUIRE(tree.Get(key) == value);
      cursor->Next();
    }
    REQUIRE_FALSE(cursor->Valid());
  }
}

TEST_CASE("Memtable: what a flush sorts in is not counted for ever") {
  TreeDatabase tree;
  const size_t empty = tree.memory->mutable_memtable_memory_usage();
  for (int i = 0; i < 250; ++i) {
    REQUIRE(tree.db->Put({}, absl::StrCat(i), "v").ok());
  }
  REQUIRE(tree.db->Flush({}).ok());
  CHECK(tree.memory->mutable_memtable_memory_usage() == empty);
  CHECK(tree.Get("249") == "v");
}

// RocksDB aborts if a memtable grows while it is being set aside.
TEST_CASE("Memtable: its trees are counted when it is written, not when read") {
  constexpr size_t kKeys = 2000;
  TreeDatabase tree;
  for (const size_t between_reads : {1u, 10u, 250u}) {
    CAPTURE(between_reads);
    tree.Open();
    for (size_t i = 1; i <= kKeys; ++i) {
      REQUIRE(tree.db->Put({}, absl::StrCat(i * 7919 % 10'000), "v").ok());
      if (i % between_reads != 0) continue;
      const size_t counted = tree.memory->memory_usage();
      const RocksCursor cursor(tree.db->NewIterator({}));
      for (cursor->SeekToFirst(); cursor->Valid();) cursor->Next();
      REQUIRE(tree.memory->memory_usage() == counted);
    }
    // An entry, and its place in a node.
    CHECK(tree.memory->memory_usage() > kKeys * (15 + 32));
  }
}

TEST_CASE("Memtable: a scan beside several writers misses nothing") {
  constexpr int kWriters = 3;
  constexpr int kKeysEach = 5000;
  TreeDatabase tree;
  std::atomic<int> written = 0;
  std::vector<std::jthread> writers;
  for (int writer = 0; writer < kWriters; ++writer) {
    writers.emplace_back([&, writer] {
      for (int i = 0; i < kKeysEach; ++i, ++written) {
        CHECK(tree.db->Put({}, absl::StrCat(i * 7919, "/", writer), "").ok());
      }
    });
  }
  for (int due = 0; due < kWriters * kKeysEach;) {
    due = written;
    int found = 0;
    const RocksCursor cursor(tree.db->NewIterator({}));
    for (cursor->SeekToFirst(); cursor->Valid(); cursor->Next()) ++found;
    REQUIRE(found >= due);
  }
}

TEST_CASE("Memtable: gets and scans leave no cursor behind") {
  constexpr size_t kReads = 20'000;
  TreeDatabase tree;
  REQUIRE(tree.db->Put({}, "k", "v").ok());
  const size_t before = mallinfo2().uordblks;
  for (size_t i = 0; i < kReads; ++i) {
    REQUIRE(tree.Get("k") == "v");
    RocksCursor(tree.db->NewIterator({}))->SeekToFirst();
  }
  CHECK(mallinfo2().uordblks < before + 8 * kReads);
}

}  // namespace
}  // namespace dovetail::replica

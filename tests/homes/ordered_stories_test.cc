// Lists and sorted sets where only whole nodes can show it: their stored order,
// commands that wait, and scripts.
#include <doctest/doctest.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "replica/store/keys.h"
#include "src/redis/commands/receipts.h"
#include "tests/homes/story.h"
#include "tests/sim/workloads/queues.h"

namespace dovetail::homes {
namespace {

constexpr crdt::Type kZset = crdt::Type::kSortedSet;

void FillSorted(Story& story, int members) {
  std::string command = "zadd z";
  for (int i = 0; i < members; ++i) absl::StrAppend(&command, " ", -i, " m", i);
  REQUIRE(story.Do(0, command) == absl::StrCat(":", members));
  story.RunFor(absl::Seconds(2));
}

// Behind its back: the row with that place among those of all stored orders.
void SpoilOrder(Story& story, size_t node, size_t place,
                const std::optional<std::string>& value) {
  const std::string prefix = replica::OrderPrefix(
      replica::PartitionOf("redis:0", "z", 4, /*by_slot=*/true));
  replica::WriteBatch batch;
  const absl::Status found = story.storage(node).Scan(
      replica::Family::kMeta, prefix, replica::RangeEnd(prefix),
      [&](absl::string_view key, absl::string_view) {
        if (place-- == 0)
          batch.Add({replica::Family::kMeta, std::string(key), value});
        return batch.empty();
      });
  REQUIRE((found.ok() && !batch.empty()));
  REQUIRE(story.storage(node).Commit(batch, replica::CommitMode::kSynced).ok());
  story.Kill(node, /*power=*/false);
  story.Start(node);
}

TEST_CASE(
    "Redis: a stored order that is damaged is made anew, while others write") {
  for (const size_t place : {size_t{0}, size_t{1}, size_t{9}}) {
    for (const auto& value :
         {std::optional<std::string>(), std::optional<std::string>("junk")}) {
      CAPTURE(place);
      Story story({.small_trees = true});
      FillSorted(story, 60);
      for (size_t node = 0; node < 3; ++node)
        SpoilOrder(story, node, place, value);
      story.RunFor(absl::Seconds(5));
      const auto read = story.Begin(0, Story::Batch("zrange z 0 -1"));
      for (int i = 0; i < 20; ++i)
        story.Begin(1, Story::Batch(absl::StrCat("zincrby z 0.5 m", 3 * i)));
      CHECK(absl::StartsWith(story.Wait(read), "*60 $3 m59 $3 m58"));
      CHECK(story.Transact(2, "zrem z m59; zrank z m0") == ":1 :58");
      story.RunFor(absl::Seconds(1));
      size_t whole = 0;
      for (size_t node = 0; node < 3; ++node)
        whole += OrderDifference(story, node, "z", kZset).empty() ? 1 : 0;
      CHECK(whole > 0);
      CHECK(story.Do(0, "del z") == ":1");
      story.RunFor(absl::Seconds(1));
      CHECK(story.Differences() == "");
      for (size_t node = 0; node < 3; ++node)
        CHECK(OrderRows(story, node) == 0);
    }
  }
}

TEST_CASE(
    "Redis: a lost disk gets its order back, and a key that expires takes it "
    "along") {
  Story story({.small_trees = true});
  FillSorted(story, 300);
  story.Do(0, "expire z 200");
  story.RunFor(absl::Seconds(30));  // the logs are empty
  story.Kill(0, /*power=*/true);
  story.disk(0).Wipe();
  story.Start(0);
  story.RunFor(absl::Seconds(60));
  CHECK(OrderRows(story, 0) > 100);
  CHECK(OrderDifference(story, 0, "z", kZset) == "");
  story.RunFor(absl::Minutes(5));
  for (size_t node = 0; node < 3; ++node) CHECK(OrderRows(story, node) == 0);
}

TEST_CASE("Redis: a list that runs empty loses its time to live") {
  Story story({.small_trees = true});
  story.Do(0, "rpush q a b c d; expire q 100");
  CHECK(story.Do(0, "lmove q q left right; lpop q 3; ttl q") ==
        "$1 a *3 $1 b $1 c $1 d :100");
  CHECK(story.Do(0, "rpoplpush q q; ttl q; rpop q; rpush q x; ttl q") ==
        "$1 a :100 $1 a :1 :-1");
}

TEST_CASE(
    "Redis: who waits for members is told of a push at once, else in a "
    "second") {
  Story story;
  story.Do(0, "llen q");
  absl::Duration began = story.now();
  CHECK(story.Do(1, "dovetail.await q list") == ":0");
  CHECK(story.now() - began >= absl::Seconds(1));
  const auto told = story.Begin(1, Story::Batch("dovetail.await q list"));
  story.RunFor(absl::Milliseconds(100));
  CHECK(told->empty());
  began = story.now();
  story.Do(2, "rpush q j");
  story.Wait(told);
  CHECK(story.Do(1, "dovetail.await q list") == ":1");
  CHECK(story.now() - began < absl::Milliseconds(100));
}

TEST_CASE("Redis: with a receipt a pop loses nothing, whenever its home dies") {
  size_t in_doubt = 0;
  for (size_t home = 0; home < 3; ++home) {
    for (int64_t after_us = 0; after_us < 8'000; after_us += 250) {
      Story story;
      const size_t door = (home + 1) % 3;
      story.Do(door, "rpush a}q first second");
      replica::CommandBatch pop;
      pop.commands = {redis::WithReceipt({"lpop", "a}q"}, "sender", 7)};
      auto said = story.Begin(door, pop);
      story.RunFor(absl::Microseconds(after_us));
      story.Kill(home, /*power=*/false);
      for (; redis::IsError(story.Wait(said)); ++in_doubt) {
        REQUIRE_MESSAGE(in_doubt < 1'000, *said);
        said = story.Begin(door, pop);
      }
      CHECK(*said == "$5 first");
      story.Start(home);
      story.RunFor(absl::Seconds(5));
      CHECK(story.Do(home, "lrange a}q 0 -1") == "*1 $6 second");
      pop.commands = {redis::WithReceipt({"lpop", "a}q"}, "sender", 6)};
      CHECK(story.Wait(story.Begin(door, pop)) ==
            "-ERR the command was abandoned by the node that sent it");
      if (after_us > 0) continue;
      story.RunFor(3 * redis::kReceiptLives);
      CHECK(story.Rows() == 1);
    }
  }
  CHECK(in_doubt > 3);
}

std::string RunScript(Story& story, const std::string& script,
                      bool transaction = false) {
  replica::CommandBatch batch =
      Story::Batch(transaction ? "incr k" : "exists k");
  batch.transaction = transaction;
  batch.commands.push_back({"eval", script, "1", "k"});
  return story.Wait(story.Begin(0, std::move(batch)));
}

TEST_CASE("Redis: a script is one delta, and sees what it has written") {
  Story story({.strict = false});
  story.Do(0, "exists k");
  const uint64_t before = story.Deltas();
  CHECK(RunScript(story,
                  "for i = 1, 99 do redis.call('zadd', KEYS[1], -i, i) end "
                  "return {redis.call('zpopmin', KEYS[1]), redis.call('zcard', "
                  "KEYS[1])}") == ":0 *2 *2 $2 99 $3 -99 :98");
  story.RunFor(absl::Seconds(1));
  CHECK(story.Deltas() == before + 1);
}

TEST_CASE(
    "Redis: a script that would never end, or reach further, does nothing") {
  const std::pair<const char*, const char*> rows[] = {
      {"while true do end", "kScriptTimeMax"},
      {"while true do pcall(function() while true do end end) end",
       "kScriptTimeMax"},
      {"local t, s = {}, ('x'):rep(4e6) for i = 1, 1e5 do t[i] = s end "
       "table.sort(t)",
       "kScriptTimeMax"},
      {"local s = 'x' while true do pcall(function() s = s .. s end) end",
       "kScriptMemoryMax"},
      {"local t = {} t[1] = t return t", "the reply is too large"},
      {"local t = ('x'):rep(1e4) for i = 1, 30 do t = {t, t} end return t",
       "the reply is too large"},
      // These keys all hash as 1 does, so it takes long to find the list empty.
      {"local t = {} for i = 1, 1500 do t[1 - i / 2^21 + i / 2^53] = 0 end "
       "for i = 1, 19 do t = {t, t} end return t",
       "kScriptTimeMax"},
      {"redis.pcall('set', KEYS[1], ('x'):rep(2e6))", "kValueBytesMax"},
      {"redis.pcall('setrange', KEYS[1], 2e6, 'x')", "kValueBytesMax"},
      {"redis.pcall('setbit', KEYS[1], 2e7, 1)", "kValueBytesMax"},
      {"redis.pcall('xadd', KEYS[1], '*', 'f', 'v')", "Unknown Redis command"},
      {"redis.pcall('get', 'other')", "passed in KEYS"},
      {"redis.pcall('copy', KEYS[1], KEYS[1], 'db', 1)", "not available"},
      {"pcall(function() return struct.pack('b', 1) end)", "not supported"},
      {"coroutine.wrap(type)", "not supported"},
      {"pcall(loadstring, 'return 1')", "not supported"},
      {"load(type)", "not supported"},
      {"newproxy(true)", "not supported"},
      {"getfenv()", "not supported"},
      {"string.dump(function() end)", "not supported"},
      {"cjson.encode_sparse_array(true)", "not supported"},
      {"pcall(cjson.decode, '[1, NaN]')", "invalid JSON"},
      {"pcall(cjson.decode, '[-Infinity]')", "invalid JSON"},
      {"pcall(cjson.decode, '0x1f')", "invalid JSON"},
      {R"(pcall(cjson.decode, '"a\tb"'))", "invalid JSON"},
      {"pcall(string.rep, '', 2^30)", "could take too long"},
      {"bit.tohex(1, -2^31)", "could take too long"},
      {"local old = bit rawset(_G, 'bit', nil) bit.bnot(1) old.tohex(1, 2^31)",
       "could take too long"},
      {"local function f() while true do end end xpcall(f, f)",
       "kScriptTimeMax"},
      {"local t = {} for i = 1, 99 do t = {t, t} end cjson.encode(t)",
       "kScriptTimeMax"},
      {"local t = {} for i = 1, 99 do t[i] = t end cmsgpack.pack(t)",
       "kScriptTimeMax"},
  };
  Story story;
  for (const auto& [script, why] : rows) {
    for (const bool transaction : {false, true}) {
      const std::string said = RunScript(
          story, absl::StrCat("redis.call('set', KEYS[1], 5) ", script),
          transaction);
      CHECK_MESSAGE(absl::StrContains(said, why), said);
      CHECK(story.Do(0, "exists k") == ":0");
    }
  }
}

TEST_CASE("Redis: a script has only what computes, and only its keys") {
  const std::pair<const char*, const char*> rows[] = {
      {"return ('a'):rep(40):find(('a?'):rep(40) .. ('a'):rep(40))",
       "kScriptTimeMax"},
      {"return ('a'):rep(4e4):gsub('.-.-.-b', '')", "kScriptTimeMax"},
      {"return ('a'):rep(2e6):find(('a'):rep(1e6) .. 'b', 1, true)", "$-1"},
      {"return (''):rep(2^31 - 1)", "could take too long"},
      {"return unpack({}, 0, 2^31 - 1)", "could take too long"},
      {"table.insert({}, -2^31 + 1, 1)", "could take too long"},
      {"table.insert({}, 0/0, 1)", "could take too long"},
      {"local function f() return 1 + f() end return f()", "stack overflow"},
      {"return redis.call('get', 'other')", "only access keys passed in KEYS"},
      {"return redis.call('dovetail.await', KEYS[1], 'list')",
       "Unknown Redis command"},
      {"return redis.call('eval', 'return 1', 0)", "Unknown Redis command"},
      {"\x1bLuaQ", "must be source text"},
      {"return (", "Error compiling script"},
      {"for name in ('os io debug require dofile loadfile "
       "print'):gmatch('%a+') "
       "do assert(not pcall(function() return _G[name] end)) end return 'none'",
       "$4 none"},
      {"return ('user:17:name'):match('^(%w+):(%d+):(.*)$')", "$4 user"},
  };
  Story story;
  for (const auto& [script, why] : rows) {
    const std::string said = RunScript(story, script);
    CHECK_MESSAGE(absl::StrContains(said, why), said);
  }
}

TEST_CASE("Redis: an old order that a lost table uncovers is not used") {
  constexpr auto kMeta = replica::Family::kMeta;
  Story story({.small_trees = true});
  FillSorted(story, 60);
  const std::string prefix = replica::OrderPrefix(
      replica::PartitionOf("redis:0", "z", 4, /*by_slot=*/true));
  replica::WriteBatch old;
  for (const auto& [key, value] : story.disk(0).keys(kMeta)) {
    if (key.starts_with(prefix)) old.Put(kMeta, key, value);
  }
  REQUIRE(story.Do(0, "zadd z -100 m0") == ":0");
  story.RunFor(absl::Seconds(2));
  for (size_t node = 0; node < 3; ++node) {
    const std::string& head = old.entries().front().key;
    story.disk(node).FailTable(7, kMeta, head, old.entries().back().key);
    REQUIRE_FALSE(story.storage(node).Get(kMeta, head).ok());
    story.RunFor(absl::Seconds(5));
    REQUIRE(story.storage(node).DamagedTables().empty());
    REQUIRE(story.storage(node).Commit(old, replica::CommitMode::kSynced).ok());
    story.Kill(node, /*power=*/false);
    story.Start(node);
  }
  story.RunFor(absl::Seconds(5));
  CHECK(story.Do(0, "zrange z 0 1") == "*2 $2 m0 $3 m59");
}

TEST_CASE(
    "Redis: orders are invalid if a node dies as their table is dropped") {
  constexpr auto kMeta = replica::Family::kMeta;
  Story story({.small_trees = true});
  FillSorted(story, 60);
  const auto partition =
      replica::PartitionOf("redis:0", "z", 4, /*by_slot=*/true);
  const auto& meta = story.disk(0).keys(kMeta);
  const std::string head =
      meta.lower_bound(replica::OrderPrefix(partition))->first;
  story.disk(0).FailTable(7, kMeta, head, head);
  REQUIRE_FALSE(story.storage(0).Get(kMeta, head).ok());
  for (int i = 0; !story.storage(0).DamagedTables().empty(); ++i) {
    REQUIRE(i < 1'000);
    story.RunFor(absl::Milliseconds(10));
  }
  // What a restart would find is already the final floor.
  const std::string at_drop = meta.at(replica::OrderFloorKey(partition));
  story.RunFor(absl::Seconds(5));
  CHECK(meta.at(replica::OrderFloorKey(partition)) == at_drop);
}

}  // namespace
}  // namespace dovetail::homes

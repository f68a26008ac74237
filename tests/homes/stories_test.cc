// What docs/redis.md promises of cuts, and what only whole nodes can show.
#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/limits.h"
#include "replica/hash.h"
#include "src/redis/resp/resp.h"
#include "tests/homes/story.h"
#include "tests/sim/hooks.h"

namespace dovetail::homes {
namespace {

using crdt::Type;

struct Row {
  const char* before;
  const char* first;   // on one side
  const char* second;  // on the other, later
  const char* then;
  const char* answer;
};

TEST_CASE("Redis: what two sides of a cut have written comes together") {
  const Row rows[] = {
      {"set n 5", "set n 10", "incr n", "get n", "$2 11"},
      {"incrby n 5", "del n", "incr n", "get n", "$1 1"},
      {"set n 5", "incrby n 2", "incrby n 3", "get n", "$2 10"},
      {"set n 5", "set n word", "incr n", "get n; incr n",
       "$4 word -ERR value is not an integer or out of range"},
      {"hset h f 5", "hset h f 10", "hincrby h f 1", "hget h f", "$2 11"},
      {"del k", "set k b ex 60", "set k a", "get k; ttl k", "$1 a :-1"},
      {"del k", "set k a", "set k b exat 1900000000", "get k; expiretime k",
       "$1 b :1900000000"},
      {"set k v", "expireat k 1900000050", "expireat k 1900000010",
       "expiretime k", ":1900000050"},
      {"sadd k x; expire k 99", "persist k", "expire k 50", "ttl k", ":-1"},
      {"sadd k y", "set k v", "sadd k x",
       "get k; smembers k; type k; del k; exists k",
       "$1 v *1 $1 x +string :1 :0"},
      {"sadd k x y", "del k", "sadd k y z", "smembers k", "*2 $1 y $1 z"},
      {"del l", "set l 1 nx", "set l 2 nx", "get l", "$1 2"},
      {"set k a", "append k b", "append k c", "get k", "$2 ac"},
      {"rpush q j", "lpop q", "lpop q", "exists q", ":0"},
      {"del q", "rpush q a b", "rpush q c d", "lrange q 0 -1",
       "*4 $1 a $1 b $1 c $1 d"},
      {"rpush q a b", "lpop q", "lset q 0 x", "lrange q 0 -1", "*2 $1 x $1 b"},
      {"rpush q a", "del q", "lpush q b", "lrange q 0 -1", "*1 $1 b"},
      {"zadd z 4 m", "zrem z m", "zincrby z 2 m", "zscore z m", "$1 2"},
      {"zadd z 4 m", "zincrby z 0.5 m", "zincrby z 2 m",
       "zrange z 6.5 6.5 byscore", "*1 $1 m"},
      {"zadd z 4 m", "zadd z gt 9 m", "zadd z gt 7 m", "zscore z m", "$1 9"},
      {"zadd z 4 m", "zadd z 9 m", "zadd z 7 m", "zscore z m", "$1 7"},
  };
  for (const Row& row : rows) {
    CAPTURE(std::string(row.first));
    Story story({.strict = false, .w = 1});
    story.Do(0, row.before);
    story.SetCut(true);
    CHECK_FALSE(redis::IsError(story.Do(0, row.first)));
    CHECK_FALSE(redis::IsError(story.Do(1, row.second)));
    story.SetCut(false);
    CHECK(story.Differences() == "");
    CHECK(story.Do(2, row.then) == std::string(row.answer));
  }
}

TEST_CASE("Redis: a sloppy side with fewer nodes than W only reads") {
  Story story({.strict = false});
  CHECK(story.Do(0, "incr n") == ":1");
  story.SetCut(true);
  CHECK(absl::StartsWith(story.Do(0, "incr n"), "-NOREPLICAS"));
  CHECK(story.Do(0, "get n") == "$1 1");
  story.SetCut(false);
  CHECK(story.Do(0, "incr n") == ":2");
}

TEST_CASE("Redis: by default the smaller side is refused") {
  Story story;
  CHECK(story.Do(0, "incr n") == ":1");
  story.SetCut(true);
  CHECK(absl::StartsWith(story.Do(0, "incr n"), "-NOREPLICAS a majority"));
  CHECK(absl::StartsWith(story.Do(0, "get n"), "-NOREPLICAS a majority"));
  CHECK(story.Do(1, "incr n") == ":2");
  story.SetCut(false);
  CHECK(story.Do(0, "incr n") == ":3");
}

TEST_CASE("Redis: a home that dies is replaced within its lease") {
  for (size_t dies = 0; dies < 3; ++dies) {
    Story story;
    CHECK(story.Do(0, "incr n") == ":1");
    story.Kill(dies, /*power=*/false);
    story.RunFor(absl::Milliseconds(10));
    const absl::Duration began = story.now();
    CHECK(story.Do((dies + 1) % 3, "incr n") == ":2");
    CHECK(story.now() - began < absl::Milliseconds(650));
  }
}

TEST_CASE("Redis: a home that is asked now and then takes no new term") {
  Story story;
  const auto terms = [&] {
    return story.shard(0).stats().homes_taken +
           story.shard(1).stats().homes_taken +
           story.shard(2).stats().homes_taken;
  };
  for (size_t i = 1; i <= 9; ++i) {
    CHECK(story.Do(i % 3, "incr n") == absl::StrCat(":", i));
    story.RunFor(absl::Seconds(2));
  }
  CHECK(terms() == 1);
}

TEST_CASE("Redis: a time that is over does not end what comes after it") {
  Story story;
  CHECK(story.Transact(0, "set n 5 exat 1; incr n") == "+OK :1");
  CHECK(story.Do(0, "get n; ttl n") == "$1 1 :-1");
}

TEST_CASE("Redis: a transaction sees itself, and is one delta") {
  Story story({.strict = false});
  story.Fill("{t}s", 200);
  story.RunFor(absl::Seconds(1));
  const uint64_t before = story.Deltas();
  CHECK(
      story.Transact(0,
                     "incr {t}n; incr {t}n; del {t}s; sadd {t}s a b; srem "
                     "{t}s a; smembers {t}s; get {t}s; set {t}s x; get {t}n") ==
      ":1 :2 :1 :2 :1 *1 $1 b -WRONGTYPE Operation against a key holding the "
      "wrong kind of value +OK $1 2");
  story.RunFor(absl::Seconds(1));
  CHECK(story.Deltas() == before + 1);
  CHECK(story.Do(2, "get {t}s; get {t}n") == "$1 x $1 2");
}

TEST_CASE("Redis: a transaction that cannot be written writes nothing") {
  Story story;
  const std::string large(crdt::kValueBytesMax, 'x');
  const std::string said =
      story.Transact(0, absl::StrCat("set {t}a ", large, "; set {t}b ", large,
                                     "; set {t}c ", large));
  CHECK(absl::StartsWith(said, "-ERR the transaction writes too much"));
  CHECK(story.Rows() == 0);
}

TEST_CASE("Redis: a large key is replaced as one, while other keys go on") {
  Story story;
  story.Fill("{t}s", 30'000);
  const auto replaced = story.Begin(0, Story::Batch("set {t}s v"));
  story.RunFor(absl::Milliseconds(10));
  const auto seen = story.Begin(1, Story::Batch("type {t}s"));
  CHECK(story.Do(2, "incr {t}n") == ":1");
  CHECK(replaced->empty());
  CHECK(story.Wait(seen) == "+string");
  CHECK(story.Wait(replaced) == "+OK");
  story.RunFor(absl::Seconds(2));
  CHECK(story.Rows() == 2);
}

TEST_CASE("Redis: a few words that change much are not all run in one turn") {
  Story story;
  story.Do(0, "setbit k 8000000 1");
  std::string flips = "setbit k 0 1";
  for (int i = 0; i < 200; ++i) absl::StrAppend(&flips, "; setbit k 0 ", i % 2);
  CHECK(story.Do(0, flips) == ":0");
  CHECK(absl::StrContains(story.Transact(0, flips), "(kWorkBytesMax)"));
  CHECK(story.Do(0, "bitcount k") == ":2");
}

TEST_CASE("Redis: a rate limiter leaves nothing, also of processes that died") {
  Story story;
  for (size_t round = 0; round < 3; ++round) {
    for (int key = 0; key < 20; ++key) {
      const std::string name = absl::StrCat("ip", key);
      CHECK(story.Transact(
                round, absl::StrCat("incr ", name, "; expire ", name, " 20")) ==
            absl::StrCat(":", round + 1, " :1"));
    }
    story.Kill(round, /*power=*/false);
    story.RunFor(absl::Milliseconds(20));
    story.Start(round);
    story.RunFor(absl::Seconds(3));
  }
  story.RunFor(absl::Minutes(10));
  CHECK(story.Differences() == "");
  CHECK(story.Rows() == 0);
}

TEST_CASE("Redis: a home that stops in order leaves nobody in doubt") {
  for (size_t leaves = 0; leaves < 3; ++leaves) {
    Story story;
    int count = 0;
    const auto count_for = [&](absl::Duration time) {
      for (const absl::Duration end = story.now() + time; story.now() < end;) {
        ++count;
        REQUIRE(story.Do((leaves + 1 + count % 2) % 3, "incr n") ==
                absl::StrCat(":", count));
      }
    };
    count_for(absl::Seconds(1));
    for (int asked = 0; !story.shard(leaves).LeaveHomes(); ++asked) {
      REQUIRE(asked < 20);
      count_for(absl::Milliseconds(100));
    }
    const uint64_t ran = story.shard(leaves).stats().commands_run;
    count_for(absl::Milliseconds(100));
    CHECK(story.shard(leaves).stats().commands_run == ran);
    const auto under_way =
        story.Begin((leaves + 1) % 3, Story::Batch("incr n"));
    story.Kill(leaves, /*power=*/false);
    CHECK(story.Wait(under_way) == absl::StrCat(":", count + 1));
  }
}

TEST_CASE("Redis: a lost disk gets back what is placed by slot") {
  Story story;
  story.Fill("s", 500);
  for (int key = 0; key < 50; ++key) story.Do(0, absl::StrCat("incr k", key));
  story.RunFor(absl::Seconds(30));  // the logs are empty
  story.Kill(0, /*power=*/true);
  story.disk(0).Wipe();
  story.Start(0);
  story.RunFor(absl::Seconds(60));
  story.shard(0).ScrubAll({story.now(), 0});
  story.RunFor(absl::Seconds(5));
  CHECK(story.Differences() == "");
  CHECK(story.Rows() == 550);
}

// Nodes 3 and 4 have been owners, and so do not doubt what they have.
std::string ReadAtNewOwnersThatAreCutOff(absl::string_view planted_bug) {
  const hooks::Run run(1, /*buggify=*/false, std::string(planted_bug));
  Story story({.nodes = 5, .owners = {{1, 3, 4}}});
  REQUIRE(story.Do(1, "set k old") == "+OK");
  story.ChangeRing({{0, 1, 2}});
  story.RunFor(absl::Seconds(30));
  REQUIRE_FALSE(story.moves());
  for (const size_t next : {1U, 3U, 4U}) {
    for (const size_t before : {0U, 2U}) story.Break(before, next);
  }
  story.RunFor(absl::Seconds(4));
  REQUIRE(story.Do(0, "set k new") == "+OK");
  story.ChangeRing({{1, 3, 4}});
  story.RunFor(absl::Seconds(4));
  return story.Do(1, "get k");
}

TEST_CASE("Redis: new owners do not serve without those before") {
  CHECK(absl::StartsWith(ReadAtNewOwnersThatAreCutOff(""), "-NOREPLICAS"));
  CHECK(ReadAtNewOwnersThatAreCutOff("home: the owners before are not asked") ==
        "$3 old");
}

TEST_CASE("Redis: ordinary clients find the same objects") {
  Story story;
  const crdt::ObjectId object{replica::RedisBucket(0), "n", Type::kString};
  story.Do(0, "set n 5");
  crdt::Operation add;
  add.object = object;
  add.amount = 2;
  replica::WriteRequest write{{add}};
  CHECK(story.Ask(1, {{}, {}, write}).body.ok());
  story.RunFor(absl::Milliseconds(20));
  CHECK(story.Do(2, "incr n") == ":8");
  replica::ReadRequest read;
  read.spec.object = object;
  const replica::ClientReply reply = story.Ask(2, {{}, {}, read});
  REQUIRE(reply.body.ok());
  CHECK(ToString(std::get<replica::ReadReply>(*reply.body).result.view) ==
        "\"8\"");

  write.id = {{crdt::MakeActorId(crdt::ActorKind::kSession, 1), 1}, {}};
  CHECK(absl::StrContains(story.Ask(1, {{}, {}, write}).body.status().message(),
                          "is a Redis database"));
}

}  // namespace
}  // namespace dovetail::homes

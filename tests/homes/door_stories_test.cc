// What takes a connection several steps, with a fault at each of them.
#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/redis/commands/parcels.h"
#include "tests/homes/story.h"
#include "tests/sim/workloads/doors.h"

namespace dovetail::homes {
namespace {

using sim::Connection;
using sim::Sweeps;

// The tags {b} and {a} are of the partitions 0 and 3, whose home is node 0.
class Doors : public Story {
 public:
  using Story::Story;

  std::shared_ptr<Connection> Connect(size_t node = 1) {
    return std::make_shared<Connection>(*this, node);
  }
  // The client goes once so many batches are on their way.
  void Abandon(const std::string& command, size_t batches) {
    const auto client = Connect();
    client->batches_left = batches;
    REQUIRE(client->Do(command) == "(closed)");
    RunFor(absl::Seconds(1));
  }
  void WaitForSweep() {
    RunFor(redis::kParcelDueAfter + 2 * redis::kSweepParcelsEvery);
    CHECK(sweeps.CountParcels() == 0);
  }

  Sweeps sweeps{*this};
};

TEST_CASE("Doors: a move whose client goes is finished, or back in its place") {
  const struct {
    size_t batches;
    const char* source;
    const char* destination;
  } rows[] = {{1, "*2 $1 x $1 y", "*0"},
              {2, "*2 $1 x $1 y", "*1 $1 x"},
              {3, "*1 $1 y", "*1 $1 x"}};
  for (const auto& row : rows) {
    Doors doors;
    const auto client = doors.Connect();
    client->Do("rpush {b}q x y");
    doors.Abandon("lmove {b}q {a}q left left", row.batches);
    CHECK(client->Do("lrange {b}q 0 -1") == "*1 $1 y");
    CHECK(client->Do("keys dovetail*") == "*0");
    doors.WaitForSweep();
    CHECK(client->Do("lrange {b}q 0 -1") == row.source);
    CHECK(client->Do("lrange {a}q 0 -1") == row.destination);
    CHECK(doors.sweeps.put_back() == (row.batches < 3 ? 1 : 0));
  }
}

TEST_CASE("Doors: a move is rolled back although the clocks were set back") {
  for (const char* move : {"rename {b}q {a}q", "lmove {b}q {a}q left left"}) {
    Doors doors;
    const auto client = doors.Connect();
    client->Do("rpush {b}q x y");
    doors.Abandon(move, 1);
    for (uint32_t node = 0; node < doors.size(); ++node)
      doors.sim().node(node).clock.offset_ms -= 3'600'000;
    doors.WaitForSweep();
    CHECK(client->Do("lrange {b}q 0 -1") == "*2 $1 x $1 y");
  }
}

TEST_CASE("Doors: what comes back leaves alone what was written meanwhile") {
  const struct {
    const char* before;
    const char* meanwhile;
    const char* read;
    const char* shown;
  } rows[] = {
      {"set {b} old", "set {b} new", "get {b}", "$3 new"},
      {"set {b} old exat 4000000000", "ping", "expiretime {b}", ":4000000000"},
      {"hset {b} f 1 g 1", "hset {b} g 2", "hvals {b}", "*2 $1 1 $1 2"},
      {"zadd {b} 1 m 1 n", "zadd {b} 0 n", "zrange {b} 0 -1", "*2 $1 n $1 m"},
      {"rpush {b} x", "rpush {b} y", "lrange {b} 0 -1", "*2 $1 x $1 y"},
      {"sadd {b} x", "sadd {b} y", "scard {b}", ":2"},
      {"pfadd {b} x y", "pfadd {b} y z", "pfcount {b}", ":3"},
  };
  for (const auto& row : rows) {
    Doors doors;
    const auto client = doors.Connect();
    client->Do(row.before);
    doors.Abandon("rename {b} {a}", 1);
    CHECK(client->Do("exists {b} {a}") == ":0");
    client->Do(row.meanwhile);
    doors.WaitForSweep();
    CHECK(client->Do(row.read) == std::string(row.shown));
  }
}

TEST_CASE("Doors: a move that is answered leaves no row of its own") {
  Doors doors;
  const auto client = doors.Connect();
  client->Do("rpush {b}q x");
  client->Do("set {a}text v");
  CHECK(absl::StartsWith(client->Do("rpoplpush {b}q {a}text"), "-WRONGTYPE"));
  CHECK(client->Do("rpoplpush {b}q {a}q") == "$1 x");
  CHECK(client->Do("rename {a}q {b}q") == "+OK");
  doors.RunFor(absl::Seconds(1));
  CHECK(doors.Rows() == 2);
}

TEST_CASE("Doors: no client can make a parcel") {
  Doors doors;
  const std::string key = redis::ParcelKey("victim", 1);
  CHECK(
      absl::StrContains(doors.Connect()->Do("sadd " + key + " x"), "reserved"));
  crdt::Operation label;
  label.object = {"redis:0", key, crdt::Type::kRegister};
  label.verb = crdt::Verb::kWrite;
  CHECK(absl::IsInvalidArgument(
      doors.Ask(0, {{}, {}, replica::WriteRequest{{label}}}).body.status()));
}

TEST_CASE("Doors: a large key is in one place or two, whenever its home dies" *
          doctest::test_suite("full")) {
  constexpr int kMembers = 6'000;
  for (const char* destination : {"{b}to", "{a}to"}) {
    for (int ms = 1; ms < 30; ms += 4) {
      Doors doors;
      doors.Fill("{b}from", kMembers);
      doors.RunFor(absl::Seconds(2));
      const auto client = doors.Connect();
      client->Say(absl::StrCat("rename {b}from ", destination), [](auto) {});
      doors.RunFor(absl::Milliseconds(ms));
      doors.Kill(0, /*power=*/false);
      doors.RunFor(absl::Seconds(10));
      doors.Start(0);
      doors.RunFor(absl::Seconds(10));
      doors.WaitForSweep();
      CHECK(client->Do(absl::StrCat("sunionstore all {b}from ", destination)) ==
            absl::StrCat(":", kMembers));
    }
  }
}

TEST_CASE("Doors: what could not be put back is not taken") {
  Doors doors;
  const auto client = doors.Connect();
  const std::string key = "{b}" + std::string(4'000, 'k');
  for (int part = 0; part < 34; ++part) {
    std::string set = "hset " + key;
    for (int i = 0; i < 500; ++i)
      absl::StrAppend(&set, " ", part, ".", i, " v");
    REQUIRE(client->Do(set) == ":500");
  }
  CHECK(absl::StrContains(client->Do("rename " + key + " {a}" + key),
                          "(kWorkBytesMax); nothing was done"));
  CHECK(client->Do("hlen " + key) == ":17000");
}

TEST_CASE("Doors: a long removal outlasts its home") {
  Doors doors;
  const auto client = doors.Connect();
  for (int part = 0; part < 10; ++part) {
    std::string push = "rpush {b}q";
    for (int i = 0; i < 1'000; ++i) absl::StrAppend(&push, " ", part);
    client->Do(push);
  }
  std::string said;
  const uint64_t before = doors.Deltas();
  client->Say("ltrim {b}q -2 -1", [&](const std::string& it) { said = it; });
  while (doors.Deltas() == before) doors.RunFor(absl::Microseconds(100));
  doors.Kill(0, /*power=*/false);
  doors.RunFor(absl::Seconds(10));
  CHECK(said == "+OK");
  CHECK(client->Do("lrange {b}q 0 -1") == "*2 $1 9 $1 9");
}

TEST_CASE("Doors: blocked clients are served before the push is answered") {
  for (const char* push :
       {"rpush {a}1 x", "lmove {b}0 {a}1 left left", "rename {b}0 {a}1",
        R"lua(eval "return redis.call('rpush', KEYS[1], 'x')" 1 {a}1)lua"}) {
    for (const std::string second : {"{a}2", "{b}2"}) {
      INFO(std::string(push), " through ", second);
      Doors doors;
      const auto client = doors.Connect();
      const auto movers = {doors.Connect(), doors.Connect()};
      for (const auto& mover : movers) mover->ShareWaitersOf(*client);
      movers.begin()[0]->Say("brpoplpush {a}1 " + second + " 0", [](auto) {});
      movers.begin()[1]->Say("brpoplpush " + second + " {a}3 0", [](auto) {});
      client->Do("rpush {b}0 x");
      doors.RunFor(absl::Milliseconds(100));
      const absl::Duration began = doors.now();
      client->Do(push);
      CHECK(doors.now() - began < absl::Milliseconds(200));
      for (const auto& mover : movers) CHECK_FALSE(mover->is_busy());
      CHECK(client->Do("lrange {a}3 0 -1") == "*1 $1 x");
    }
  }
}

TEST_CASE("Doors: storing a result loses no concurrent addition") {
  const struct {
    const char* store;
    const char* add;
    const char* size;
  } rows[] = {{"sunionstore {a} {a} {a}2", "sadd {a} ", "scard {a}"},
              {"sdiffstore {a} {a} {b}", "sadd {a} ", "scard {a}"},
              {"zunionstore {a} 2 {b} {a}", "zadd {a} 1 ", "zcard {a}"}};
  for (const auto& row : rows) {
    INFO(std::string(row.store));
    Doors doors;
    const auto storer = doors.Connect();
    const auto adder = doors.Connect(2);
    for (int i = 0; i < 60; ++i) {
      if (!storer->is_busy()) {
        storer->Say(row.store, [](const auto& said) { CHECK(said[0] == ':'); });
      }
      REQUIRE(adder->Do(absl::StrCat(row.add, i)) == ":1");
    }
    doors.RunFor(absl::Seconds(1));
    CHECK(adder->Do(row.size) == ":60");
  }
}

TEST_CASE("Doors: a large set is updated in place") {
  Doors doors;
  const auto client = doors.Connect();
  doors.Fill("{a}", 1'500);
  client->Do("expire {a} 99");
  client->Do("sadd {b} m1 new");
  CHECK(client->Do("sunionstore {a} {b} {a}") == ":1501");
  CHECK(client->Do("ttl {a}") == ":-1");
  client->Do("sadd {b} other");
  client->Do("zunionstore {a}z 1 {a}");
  client->Do("expire {a}z 99");
  CHECK(client->Do("zinterstore {a}z 2 {b} {a}z") == ":2");
  CHECK(client->Do("zrange {a}z 0 -1 withscores") ==
        "*4 $2 m1 $1 2 $3 new $1 2");
  CHECK(client->Do("ttl {a}z") == ":-1");
  CHECK(client->Do("sdiffstore {a} {b} {a}") == ":1");
  CHECK(client->Do("smembers {a}") == "*1 $5 other");
}

TEST_CASE("Doors: WAIT counts the owners that have the writes") {
  Doors doors;
  const auto client = doors.Connect();
  CHECK(client->Do("wait 2 0") == ":2");
  client->Do("mset {a} 1 {b} 1");
  CHECK(client->Do("wait 2 0") == ":2");
  doors.Pause(2, absl::Seconds(6));
  doors.RunFor(absl::Milliseconds(50));
  client->Do("set {b} 2");
  CHECK(client->Do("wait 1 0") == ":1");
  const absl::Duration began = doors.now();
  CHECK(client->Do("wait 2 300") == ":1");
  CHECK(doors.now() - began >= absl::Milliseconds(300));
  CHECK(client->Do("wait 2 0") == ":2");
  CHECK(doors.now() - began >= absl::Seconds(5));
  CHECK(client->Do("wait 3 10") == ":2");
}

TEST_CASE("Doors: a busy home wins back an owner with a greater term") {
  Doors doors({.strict = false});
  size_t answered = 0;
  const std::function<void()> write = [&] {
    doors.Send(0, Story::Batch("incr {b}n"), [&](const auto& answers) {
      REQUIRE_MESSAGE(answers->at(0).ok(), answers->at(0).status());
      ++answered;
      doors.After(doors.Between(0, 1), write);
    });
  };
  for (int i = 0; i < 4; ++i) write();
  doors.RunFor(absl::Milliseconds(100));
  // Alone, node 2 grants itself a term.
  for (const size_t peer : {size_t{0}, size_t{1}}) doors.Break(peer, 2);
  doors.RunFor(absl::Seconds(4));
  REQUIRE(doors.Do(2, "get {b}") == "$-1");
  for (const size_t peer : {size_t{0}, size_t{1}}) doors.Mend(peer, 2);

  const auto client = doors.Connect();
  std::string copies;
  REQUIRE(client->Do("set {b} together") == "+OK");
  client->Say("wait 2 5000", [&](const std::string& said) { copies = said; });
  while (copies.empty()) {
    answered = 0;
    doors.RunFor(absl::Milliseconds(50));
    REQUIRE(answered > 0);
  }
  CHECK(copies == ":2");
}

TEST_CASE("Doors: a connection is told once that a home lacks its write") {
  Doors doors({.strict = false});
  const auto client = doors.Connect(2);
  client->Do("set {b} old");
  // Node 2 reaches the home through node 1, and hears of no write.
  doors.Break(0, 2);
  doors.Break(2, 0);
  doors.RunFor(absl::Seconds(4));
  REQUIRE(client->Do("set {b} new") == "+OK");
  doors.Kill(0, /*power=*/false);
  doors.Kill(1, /*power=*/false);
  doors.RunFor(absl::Seconds(3));
  REQUIRE(doors.Connect(2)->Do("get {b}") == "$3 old");
  CHECK(
      absl::StrContains(client->Do("get {b}"), "is missing an earlier write"));
  CHECK(client->Do("get {b}") == "$3 old");
  CHECK(client->Do("wait 1 0") == ":0");
}

}  // namespace
}  // namespace dovetail::homes

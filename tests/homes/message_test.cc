#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/commands/command_message.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

std::vector<CommandWord> Examples() {
  crdt::EventSet events;
  events.InsertRun({crdt::ActorId{5}, 1, 9});
  const Term term{7, NodeId{3}, crdt::ActorId{4}};
  const HomeCall call{
      term, {2, {8, 9}}, crdt::ActorId{6}, 11, absl::Seconds(12), true, events};
  const CommandBatch batch{
      "redis:3", {{"set", "k", ""}, {"get", "k"}}, 3, 99, true, 17, false};
  const CommandAnswers answers = {
      std::string("+OK\r\n"), MarkMaybe(absl::UnavailableError("lost")),
      WithRetryAfter(absl::ResourceExhaustedError("full"), absl::Seconds(1))};
  HomeCall extended = call;
  extended.extension = absl::Seconds(2);
  return {extended,
          HomeAnswer{call, HomeAnswer::Kind::kFilling, term, events, true},
          PassedCommands{{crdt::ActorId{1}, 2},
                         3,
                         crdt::ActorId{4},
                         2,
                         absl::Seconds(1),
                         batch},
          CommandsDone{{crdt::ActorId{1}, 2}, true, NodeId{9}, answers},
          Attestation{crdt::ActorId{1}, crdt::ActorId{2}, {3, {4, 5}}}};
}

TEST_CASE(
    "CommandMessage: each comes back as it was, and no part of one does") {
  for (const CommandWord& word : Examples()) {
    const CommandMessage message = Encode(word);
    const absl::StatusOr<CommandWord> decoded = Decode(message);
    REQUIRE(decoded.ok());
    CHECK((*decoded == word));
    CHECK(IsAnswer(message) == (word.index() % 2 == 1));
    for (size_t size = 0; size < message.bytes.size(); ++size) {
      CHECK_FALSE(Decode({message.bytes.substr(0, size)}).ok());
    }
    CHECK_FALSE(Decode({message.bytes + '\0'}).ok());
  }
}

TEST_CASE("CommandMessage: a grant keeps its standing") {
  auto answer = std::get<HomeAnswer>(Examples()[1]);
  for (const Standing standing :
       {Standing::kComplete, Standing::kBefore, Standing::kPartial}) {
    answer.standing = standing;
    answer.doubts = !answer.doubts;
    CHECK((std::get<HomeAnswer>(Decode(Encode(answer)).value()) == answer));
  }
}

TEST_CASE("CommandMessage: own writes stand behind what all releases know") {
  const crdt::DotRun run{crdt::ActorId{5}, 1, 9};
  std::vector<CommandWord> words = Examples();
  std::get<PassedCommands>(words[2]).batch.own_writes = {run, run};
  std::get<CommandsDone>(words[3]).own_writes.made = run;
  for (const size_t i : {size_t{2}, size_t{3}}) {
    CHECK(Encode(words[i]).bytes.starts_with(Encode(Examples()[i]).bytes));
    CHECK((Decode(Encode(words[i])).value() == words[i]));
  }
  auto& own_writes = std::get<PassedCommands>(words[2]).batch.own_writes;
  own_writes.assign(kOwnWritesMax + 1, run);
  CHECK_FALSE(Decode(Encode(words[2])).ok());
  own_writes = {{run.actor, 0, 1}};
  CHECK_FALSE(Decode(Encode(words[2])).ok());
}

TEST_CASE("CommandMessage: many empty words are refused before they are made") {
  PassedCommands passed = std::get<PassedCommands>(Examples()[2]);
  passed.batch.commands = {crdt::Words(kCommandBatchBytesMax / kWordBytes + 1)};
  CHECK_FALSE(Decode(Encode(passed)).ok());
}

// The numbers are those of CLUSTER KEYSLOT at redis-server 7.0.15.
TEST_CASE(
    "Slots: they are those of Redis Cluster, and partitions ranges of them") {
  CHECK(SlotOf("123456789") == 12739);
  CHECK(SlotOf("foo") == 12182);
  CHECK(SlotOf("{foo}bar") == 12182);
  CHECK(SlotOf("foo{}{bar}") == 8363);
  CHECK(SlotOf("foo{{bar}}zap") == 4015);
  CHECK(SlotOf("foo{bar}{zap}") == 5061);
  CHECK(Index(PartitionOf("redis:0", "foo", 256, true)) == 12182 / 64);
  CHECK(Index(PartitionOf("redis:15", "foo", 4096, true)) == 12182 / 4);
}

TEST_CASE("slots: keys of any length and bytes have the CRC taken bit by bit") {
  std::string key;
  uint32_t crc = 0;
  for (uint32_t i = 0; i < 2'000; ++i) {
    const uint32_t byte = i * 37 % 256;
    if (byte == '{') continue;
    key += static_cast<char>(byte);
    crc ^= byte << 8;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
    }
    REQUIRE(SlotOf(key) == crc % 16'384);
  }
}

TEST_CASE(
    "Slots: sixteen buckets go by them, and only in a cluster that is opened") {
  for (int database = 0; database < kRedisDatabases; ++database) {
    CHECK(IsRedisBucket(RedisBucket(database)));
  }
  for (const char* other : {"redis:", "redis:16", "redis:00", "redis:-1",
                            "redis:1x", "Redis:0", "redis:100", "redis:a"}) {
    CHECK_FALSE(IsRedisBucket(other));
  }
  for (int i = 0; i < 200; ++i) {
    const std::string key = absl::StrCat("k", i);
    CHECK(PartitionOf("redis:16", key, 8, true) ==
          PartitionOf("redis:16", key, 8));
    const PartitionId released = PartitionOf("redis:0", key, 8);
    CHECK(PartitionOf("redis:0", key, 8, false) == released);
    // Rows of the first release lie where they lay.
    CHECK(HashKeyIn("redis:0", key, released, 8) == HashKey("redis:0", key));
    const PartitionId opened = PartitionOf("redis:0", key, 8, true);
    CHECK(PartitionOfHash(HashKeyIn("redis:0", key, opened, 8), 8) == opened);
  }
}

}  // namespace
}  // namespace dovetail::replica

// When a client's read must prove that it includes the client's own writes.
#include "src/client/dispatch/own_writes.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "replica/requests/redis_buckets.h"
#include "tests/client/submitting.h"

namespace dovetail::internal::own_writes {
namespace {

using replica::NodeId;

constexpr NodeId kCoordinator{1};
constexpr crdt::ActorId kActor{7};

replica::Receipt ReceiptOf(bool is_sloppy) {
  replica::Receipt receipt;
  receipt.required = 2;
  receipt.nodes = {kCoordinator, NodeId{2}};
  if (is_sloppy) receipt.stand_ins = {NodeId{2}};
  return receipt;
}

struct OneClient {
  void Write(const std::string& key, bool is_sloppy) {
    Pending write;
    write.operation = AddOne(key);
    replica::WriteReply reply;
    reply.receipt = ReceiptOf(is_sloppy);
    reply.events = {kActor, ++events, 1};
    Result result = std::move(reply);
    REQUIRE_FALSE(own.OnResult(write, result, 1, now));
  }
  // Returns the read as it was last sent.
  Pending Read(const std::string& key, bool is_sloppy) {
    Pending read;
    read.operation = ReadCounter(key);
    own.Prepare(read, now);
    for (int sent = 1;; ++sent) {
      REQUIRE(sent <= 2);
      replica::ReadReply reply;
      reply.receipt = ReceiptOf(is_sloppy);
      Result result = std::move(reply);
      if (!own.OnResult(read, result, 1, now)) return read;
    }
  }
  void TimeOut(const std::string& key) {
    Pending read;
    read.operation = ReadCounter(key);
    own.Prepare(read, now);
    Result result = absl::DeadlineExceededError("");
    REQUIRE_FALSE(own.OnResult(read, result, 1, now));
    CHECK(absl::IsUnavailable(result.status()));
  }
  Pending Change(const std::string& key, crdt::Verb verb) const {
    Pending change;
    change.operation = ChangeCounter(key, verb);
    own.Prepare(change, now);
    return change;
  }
  void WriteManyKeys() {
    for (size_t i = 0; i < 3 * OwnWrites::kRecentKeys; ++i)
      Write(absl::StrCat(i), false);
  }

  OwnWrites own;
  absl::Duration now;
  uint64_t events = 0;
};

bool RequiresFirstWrite(const Pending& pending) {
  const auto session = std::visit(
      [](const auto& request) { return request.session; }, pending.operation);
  return session && session->events.Contains({kActor, 1}) &&
         pending.coordinator == kCoordinator;
}

TEST_CASE(
    "Own writes: a sloppy one does not fail later requests on Redis data") {
  const auto in_database = [](Operation operation) {
    std::get<replica::WriteRequest>(operation).operations[0].object.bucket =
        "redis:0";
    Pending pending;
    pending.operation = std::move(operation);
    return pending;
  };
  OwnWrites own;
  Pending first = in_database(AddOne("k"));
  replica::WriteReply reply;
  reply.receipt = ReceiptOf(/*is_sloppy=*/true);
  reply.events = {kActor, 1, 1};
  Result result = std::move(reply);
  REQUIRE_FALSE(own.OnResult(first, result, 1, {}));
  Pending second = in_database(AddOne("k"));
  own.Prepare(second, {});
  CHECK(replica::CheckRedisBuckets(std::get<replica::WriteRequest>(
            second.operation)) == absl::OkStatus());
}

TEST_CASE("Own writes: a read names them if it or the write was sloppy") {
  for (const bool sloppy_write : {false, true}) {
    for (const bool sloppy_read : {false, true}) {
      INFO("sloppy write: ", sloppy_write, ", sloppy read: ", sloppy_read);
      OneClient client;
      client.Write("k", sloppy_write);
      CHECK(RequiresFirstWrite(client.Read("k", sloppy_read)) ==
            (sloppy_write || sloppy_read));
      CHECK_FALSE(RequiresFirstWrite(client.Read("other", sloppy_read)));
    }
  }
}

TEST_CASE("Own writes: a write names only the sloppy ones") {
  using enum crdt::Verb;
  for (const crdt::Verb verb : {kAdd, kWrite, kWriteBlind, kRemove, kClear,
                                kReset, kDelete, kPatch, kExpireIn, kPersist}) {
    INFO(std::string(crdt::TraitsOf(verb).name));
    const bool stores = verb == kAdd || verb == kWrite || verb == kWriteBlind;
    for (const bool is_sloppy : {false, true}) {
      OneClient client;
      client.Write("k", is_sloppy);
      CHECK(RequiresFirstWrite(client.Change("k", verb)) == is_sloppy);
      client.now += OwnWrites::kSettleTime;
      CHECK(RequiresFirstWrite(client.Change("k", verb)) ==
            (is_sloppy && !stores));
    }
  }
}

TEST_CASE("Own writes: a removal with a full reply settles a sloppy one") {
  for (const bool is_sloppy : {false, true}) {
    OneClient client;
    client.Write("k", true);
    Pending reset = client.Change("k", crdt::Verb::kReset);
    replica::WriteReply reply;
    reply.receipt = ReceiptOf(is_sloppy);
    Result result = std::move(reply);
    REQUIRE_FALSE(client.own.OnResult(reset, result, 1, client.now));
    client.now += OwnWrites::kSettleTime;
    CHECK(RequiresFirstWrite(client.Change("k", crdt::Verb::kReset)) ==
          is_sloppy);
  }
}

TEST_CASE("Own writes: full reads name a sloppy one only until it settles") {
  for (const bool is_merged : {false, true}) {
    CAPTURE(is_merged);
    OneClient client;
    client.Write("k", true);
    if (is_merged) client.WriteManyKeys();
    // Neither says anything about the owners.
    client.Read("k", true);
    client.TimeOut("k");
    client.now += absl::Hours(24);
    for (int half = 0; half < 2; ++half) {
      CHECK(RequiresFirstWrite(client.Read("k", false)));
      client.now += OwnWrites::kSettleTime / 2;
    }
    const Pending settled = client.Read("k", false);
    CHECK_FALSE(RequiresFirstWrite(settled));
    CHECK_FALSE(settled.coordinator);
    CHECK(RequiresFirstWrite(client.Read("k", true)));
    client.Write("k", true);
    CHECK(client.Read("k", false).coordinator == kCoordinator);
  }
}

TEST_CASE("Own writes: they are remembered until their coordinator leaves") {
  OneClient client;
  client.Write("k", true);
  client.WriteManyKeys();
  CHECK(RequiresFirstWrite(client.Read("k", false)));
  client.own.KeepCoordinators([](NodeId node) { return node != kCoordinator; });
  CHECK_FALSE(RequiresFirstWrite(client.Read("k", true)));
}

}  // namespace
}  // namespace dovetail::internal::own_writes

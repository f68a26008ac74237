// When a client's read must prove that it includes the client's own writes.
#include "src/client/dispatch/own_writes.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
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
    REQUIRE_FALSE(own.OnResult(write, result, {kCoordinator, 1}, now));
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
      if (!own.OnResult(read, result, {kCoordinator, 1}, now)) return read;
    }
  }
  void TimeOut(const std::string& key, NodeId at) {
    Pending read;
    read.operation = ReadCounter(key);
    own.Prepare(read, now);
    Result result = absl::DeadlineExceededError("");
    REQUIRE_FALSE(own.OnResult(read, result, {at, 1}, now));
    CHECK(absl::IsUnavailable(result.status()));
  }
  Pending Reset(const std::string& key) const {
    Pending reset;
    reset.operation = ResetCounter(key);
    own.Prepare(reset, now);
    return reset;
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
  for (const bool is_sloppy : {false, true}) {
    OneClient client;
    client.Write("k", is_sloppy);
    CHECK(RequiresFirstWrite(client.Reset("k")) == is_sloppy);
    client.now += OwnWrites::kSettleTime;
    CHECK_FALSE(RequiresFirstWrite(client.Reset("k")));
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
    client.TimeOut("k", NodeId{3});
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

TEST_CASE("Own writes: one that its coordinator has lost is given up") {
  OneClient client;
  client.Write("k", true);
  client.TimeOut("k", kCoordinator);
  client.now += OwnWrites::kSettleTime;
  CHECK_FALSE(RequiresFirstWrite(client.Read("k", false)));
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

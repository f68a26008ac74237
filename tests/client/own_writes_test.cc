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
    REQUIRE_FALSE(own.OnResult(write, result, 1));
  }
  // Returns the read as it was last sent.
  Pending Read(const std::string& key, bool is_sloppy) {
    Pending read;
    read.operation = ReadCounter(key);
    own.Prepare(read);
    for (int sent = 1;; ++sent) {
      REQUIRE(sent <= 2);
      replica::ReadReply reply;
      reply.receipt = ReceiptOf(is_sloppy);
      Result result = std::move(reply);
      if (!own.OnResult(read, result, 1)) return read;
    }
  }

  OwnWrites own;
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
    Pending reset;
    reset.operation = ResetCounter("k");
    client.own.Prepare(reset);
    CHECK(RequiresFirstWrite(reset) == is_sloppy);
  }
}

TEST_CASE("Own writes: they are remembered until their coordinator leaves") {
  OneClient client;
  client.Write("k", true);
  for (size_t i = 0; i < 3 * OwnWrites::kRecentKeys; ++i)
    client.Write(absl::StrCat(i), false);
  CHECK(RequiresFirstWrite(client.Read("k", false)));
  client.own.KeepCoordinators([](NodeId node) { return node != kCoordinator; });
  CHECK_FALSE(RequiresFirstWrite(client.Read("k", true)));
}

}  // namespace
}  // namespace dovetail::internal::own_writes

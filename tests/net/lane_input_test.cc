// What a request weighs in the queue of its shard: all that its client sent.
#include "net/host/lane_input.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "replica/causality/session_token.h"

namespace dovetail::net {
namespace {

constexpr size_t kMany = 10'000;

replica::SessionToken LargeSession() {
  replica::SessionToken token;
  token.partitions = 1;
  for (uint64_t i = 1; i <= kMany; ++i) {
    token.events.Insert({crdt::ActorId{i}, 2 * i});
  }
  return token;
}

template <class Body>
size_t Weight(Body body) {
  replica::ClientRequest request;
  request.body = std::move(body);
  return BytesOf(request);
}

TEST_CASE("LaneInput: a session weighs what it holds, whatever it comes with") {
  const size_t least = kMany * (sizeof(crdt::Dot) + sizeof(crdt::ActorId));
  replica::WriteRequest write;
  write.session = LargeSession();
  CHECK(Weight(write) > least);
  replica::ReadRequest read;
  read.session = LargeSession();
  CHECK(Weight(read) > least);
  replica::ListRequest list;
  list.session = {LargeSession(), LargeSession()};
  CHECK(Weight(list) > 2 * least);
}

TEST_CASE("LaneInput: each part of a request weighs at least its bytes") {
  const std::string large(kMany, 'x');
  crdt::Operation operation;
  SUBCASE("value") { operation.value = large; }
  SUBCASE("element") { operation.elements = {large}; }
  SUBCASE("key") { operation.object.key = large; }
  SUBCASE("field") { operation.fields = {{large, crdt::Type::kMap}}; }
  SUBCASE("field to remove") { operation.child.name = large; }
  SUBCASE("token") {
    operation.observed.emplace();
    operation.observed->leaves[crdt::Path()].dots.resize(kMany);
  }
  replica::WriteRequest write;
  write.operations = {operation};
  CHECK(Weight(write) > kMany);
}

TEST_CASE("LaneInput: each part of a read weighs at least its bytes") {
  const std::string large(kMany, 'x');
  replica::ReadRequest read;
  SUBCASE("element") { read.spec.element = large; }
  SUBCASE("place in a set") { read.spec.after_element = large; }
  SUBCASE("place in a map") {
    read.spec.after_field = {large, crdt::Type::kSet};
  }
  SUBCASE("nodes to ask") { read.only.resize(kMany); }
  CHECK(Weight(read) > kMany);
  replica::ListRequest list;
  list.after = {"b", large, crdt::Type::kSet};
  CHECK(Weight(list) > kMany);
}

TEST_CASE("LaneInput: a write costs what it changes, here and at a peer") {
  crdt::Operation add;
  add.object = {"b", "k", crdt::Type::kSet};
  add.verb = crdt::Verb::kAdd;
  for (int i = 0; i < 300; ++i) add.elements.push_back(std::to_string(i));
  replica::WriteRequest write;
  write.operations = {add, crdt::Operation()};
  replica::ClientRequest request;
  request.body = std::move(write);
  CHECK(CostOf(request) == 301);
  request.body = replica::ReadRequest();
  CHECK(CostOf(request) == 1);

  crdt::Delta delta;
  delta.events = {crdt::ActorId{1}, 1, 2};
  for (const char* element : {"x", "y"}) {
    crdt::DeltaLeaf leaf;
    leaf.object = add.object;
    leaf.path = crdt::Path().Element(element);
    leaf.store = crdt::Leaf(
        crdt::Dot{crdt::ActorId{1}, delta.leaves.size() + 1}, crdt::Unit{});
    delta.leaves.push_back(std::move(leaf));
  }
  PeerInput peer;
  peer.message.body = replica::Replicate{delta.Encode(), false};
  CHECK(CostOf(peer) == 2);
  peer.message.body =
      replica::SyncDeltas{{delta.Encode(), delta.Encode()}, false, {}};
  CHECK(CostOf(peer) == 4);
  peer.message.body = replica::Ack();
  CHECK(CostOf(peer) == 1);
}

// As one element each, 64 MiB of them were a single turn.
TEST_CASE("LaneInput: a large value costs as much as many small ones") {
  replica::WriteRequest write;
  write.operations.emplace_back().value.assign(1 << 20, 'x');
  CHECK(CostOf(replica::ClientRequest{{}, {}, write}) == 65);
  PeerInput peer;
  peer.message.body = replica::Forward{{}, 1, {}, {}, write};
  CHECK(CostOf(peer) == 65);
}

}  // namespace
}  // namespace dovetail::net

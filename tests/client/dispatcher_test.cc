// Which calls the client sends while others are unanswered.
#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

#include "src/client/client.h"
#include "tests/client/fake_node.h"
#include "tests/client/submitting.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

TEST_CASE("Client: a plain write is sent while a conditional one waits") {
  FakeNode node;
  auto db =
      Client::Connect({node.address()}, {.calls_in_flight_max = 1}).value();
  Operation conditional = AddOne("c");
  auto& operations = std::get<replica::WriteRequest>(conditional).operations;
  operations.push_back(operations.front());
  operations.back().verb = crdt::Verb::kRequireAtLeast;
  node.Hold();
  auto first = Start(*db, conditional);
  auto second = Start(*db, AddOne("plain"));
  Await([&] { return node.call_sizes().size() == 2; });
  CHECK(node.keys() == std::vector<std::string>{"c", "plain"});
  node.Release();
  CHECK(second.get().ok());
}

TEST_CASE("Client: a read that a silent node kept gets time at the next") {
  FakeNode node;
  FakeNode other;
  auto db = Client::Connect({node.address(), other.address()}).value();
  node.SetBehaviour(Behaviour::kSilent);
  other.SetDelay(absl::Milliseconds(100));
  const auto read =
      db->bucket("b").counter("c").Read({.timeout = absl::Milliseconds(200)});
  CHECK_MESSAGE(read.ok(), read.status().ToString());
}

}  // namespace
}  // namespace dovetail

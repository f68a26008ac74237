// A node is the one that its certificate names, whatever its hello says.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "net/peer/peer_link.h"
#include "replica/hash.h"
#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

PeerHello HelloOf(const std::string& name) {
  PeerHello hello;
  hello.cluster = "shop";
  hello.node = replica::NodeIdOf("shop", name);
  hello.name = name;
  hello.partitions = 16;
  hello.incarnation = crdt::ActorId{1};
  return hello;
}

void CheckFalseHellos(int count) {
  const Town town;
  Door bystander(nullptr);  // whose address the false hellos give
  EventLoop& loop = bystander.loop;
  int ups = 0, downs = 0;
  const auto open = [&](const std::string& name) {
    PeerLinks::Events events;
    events.on_up = [&](replica::NodeId) { ++ups; };
    events.on_down = [&](replica::NodeId) { ++downs; };
    events.log = [](absl::string_view) {};
    auto links = PeerLinks::Open(
        loop,
        {HelloOf(name), {"127.0.0.1", 0}, {}, town.Issue(Role::kNode, name)},
        events);
    REQUIRE(links.ok());
    return *std::move(links);
  };
  const auto a = open("a");
  const auto b = open("b");
  a->AddPeer(HelloOf("b").node, "b", b->endpoint());
  RunUntil(loop, [&] { return ups == 2; });
  const auto liar = town.Issue(Role::kNode, "c")->context();
  for (int i = 0; i < count; ++i) {
    PeerHello hello = HelloOf(i == 0 ? "b" : absl::StrCat("n", i));
    hello.peer_address = ToString(bystander.listener->endpoint());
    auto channel = Visit(loop, a->endpoint(), liar);
    REQUIRE(channel.ok());
    Say(loop, *channel, EncodeHello(hello));
    const std::string answer = Hear(loop, *channel);
    REQUIRE_MESSAGE(absl::StrContains(answer, "node/c"), answer);
  }
  CHECK(ups == 2);
  CHECK(downs == 0);
  CHECK(bystander.inside.empty());
}

TEST_CASE("False node: a hello in another's name gets no link and no call") {
  CheckFalseHellos(50);
}

TEST_CASE("False node: thousands of false hellos displace no peer" *
          doctest::test_suite("full")) {
  CheckFalseHellos(5000);
}

}  // namespace
}  // namespace dovetail::net

// Who may speak plain, and who says nothing.
#include "net/io/entrance.h"

#include <doctest/doctest.h>

#include <boost/asio/write.hpp>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

// A plain connection that begins with `words`.
std::unique_ptr<Socket> Plain(Door& door, const std::string& words) {
  std::unique_ptr<Socket> there;
  Dial(door.loop, door.listener->endpoint(), absl::Seconds(10),
       [&](absl::StatusOr<Socket> socket) {
         there = std::make_unique<Socket>(*std::move(socket));
         boost::system::error_code ignored;
         boost::asio::write(*there, boost::asio::buffer(words), ignored);
       });
  RunUntil(door.loop, [&] { return there != nullptr; });
  return there;
}

TEST_CASE("Entrance: plain connections are taken from where the node says") {
  const Town town;
  const auto trust = town.Issue(Role::kNode, "a");
  Door door(trust);
  for (const PlainFrom plain :
       {PlainFrom::kLoopback, PlainFrom::kAnywhere, PlainFrom::kNowhere}) {
    trust->SetPlain(plain);
    const auto socket = Plain(door, "hello");
    if (plain == PlainFrom::kNowhere) {
      RunUntil(door.loop, [&] { return !door.refused.empty(); });
      CHECK(absl::StrContains(door.refused[0], "TLS is required"));
      CHECK(door.inside.empty());
    } else {
      RunUntil(door.loop, [&] { return !door.inside.empty(); });
      CHECK(door.inside[0].peer() == nullptr);
      CHECK(Hear(door.loop, door.inside[0]) == "hello");
      door.inside.clear();
    }
  }
  CHECK_FALSE(trust->MayBePlain(/*over_loopback=*/true));
  trust->SetPlain(PlainFrom::kLoopback);
  CHECK_FALSE(trust->MayBePlain(/*over_loopback=*/false));
}

TEST_CASE("Entrance: who says nothing, or not enough, is let go") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"), {},
            {.patience = absl::Milliseconds(50)});
  const auto silent = Plain(door, "");
  const auto half = Plain(door, std::string("\x16\x03\x01\x02\x00\x01", 6));
  RunUntil(door.loop, [&] {
    return door.refused.size() >= 2 && door.entrance->waiting() == 0;
  });
  CHECK(door.refused ==
        std::vector<std::string>(2, "handshake timed out (from 127.0.0.1)"));
  CHECK(door.inside.empty());
}

TEST_CASE("Entrance: idle sockets keep nobody out") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"), {}, {.waiting_max = 8});
  std::vector<std::unique_ptr<Socket>> idle;
  for (int i = 0; i < 50; ++i) idle.push_back(Plain(door, ""));
  CHECK(door.Knock(town.Issue(Role::kClient, "web")->context()).ok());
  RunUntil(door.loop, [&] { return !door.inside.empty(); });
  CHECK(door.entrance->waiting() <= 8);
}

TEST_CASE("Entrance: closing it closes who waits there") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"));
  const auto silent = Plain(door, "");
  RunUntil(door.loop, [&] { return door.entrance->waiting() == 1; });
  door.entrance.reset();
  boost::system::error_code error;
  char byte = 0;
  silent->non_blocking(false, error);
  silent->read_some(boost::asio::buffer(&byte, 1), error);
  CHECK(error);
}

}  // namespace
}  // namespace dovetail::net

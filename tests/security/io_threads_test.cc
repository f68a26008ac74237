// Channels on I/O threads, with and without TLS.
#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

struct OffloadedPair {
  explicit OffloadedPair(bool tls)
      : trust(tls ? town.Issue(Role::kNode, "a") : nullptr),
        door(trust, {}, {}, /*io_threads=*/2),
        client(door.Knock(tls ? town.Issue(Role::kClient, "web")->context()
                              : nullptr)
                   .value()) {
    client.Offload(door.loop);
    Say(door.loop, client, "hello");
    RunUntil(door.loop, [&] { return !door.inside.empty(); });
    server().Offload(door.loop);
    REQUIRE(Hear(door.loop, server()) == "hello");
  }
  Channel& server() { return door.inside.at(0); }

  const Town town;
  const std::shared_ptr<Trust> trust;
  Door door;
  Channel client;
};

TEST_CASE("I/O threads: bytes arrive in order, and the peer stays known") {
  for (const bool tls : {false, true}) {
    std::string sent;
    for (int i = 0; i < 500'000; ++i) sent += std::to_string(i);
    OffloadedPair pair(tls);
    pair.client.Write(boost::asio::buffer(sent),
                      [&](const auto& error, size_t) {
                        CHECK_FALSE(error);
                        pair.client.EndWriting();
                      });
    CHECK(pair.server().from() == "127.0.0.1");
    if (tls) {
      REQUIRE(pair.trust->Reload().ok());
      CHECK(pair.server().Objection(*pair.trust, absl::Now()) == "");
      CHECK(ToString(*pair.server().peer()) == "client/web");
    }
    std::string heard;
    while (heard.size() < sent.size())
      heard += Hear(pair.door.loop, pair.server());
    CHECK((heard == sent));
    CHECK(Hear(pair.door.loop, pair.server()) == "End of file");
  }
}

TEST_CASE("I/O threads: they decode, but handlers end on the loop") {
  for (const bool tls : {false, true}) {
    for (const std::string end : {"read", "close", "shutdown"}) {
      CAPTURE(end);
      char byte = 0;
      const std::thread::id here = std::this_thread::get_id();
      std::optional<std::thread::id> decoded, ran, destroyed;
      std::optional<OffloadedPair> pair(std::in_place, tls);
      std::shared_ptr<void> owner(
          nullptr, [&](void*) { destroyed = std::this_thread::get_id(); });
      pair->server().ReadAndDecode(
          {&byte, 1}, [&](size_t) { decoded = std::this_thread::get_id(); },
          [&, kept = std::move(owner)](const auto&, size_t) {
            ran = std::this_thread::get_id();
          });
      if (end == "read") Say(pair->door.loop, pair->client, "x");
      if (end == "close") pair->server().Close();
      if (end != "shutdown")
        RunUntil(pair->door.loop, [&] { return destroyed.has_value(); });
      pair.reset();
      CHECK((destroyed == here));
      CHECK((end == "read" ? ran == here && decoded.value() != here : !ran));
    }
  }
}

}  // namespace
}  // namespace dovetail::net

#include "net/peer/peer_connection.h"

#include <doctest/doctest.h>

#include <boost/asio/read.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "tests/net/support.h"

namespace dovetail::net {
namespace {

TEST_CASE("PeerConnection: sending from on_drained keeps the stream intact") {
  namespace asio = boost::asio;
  EventLoop loop;
  asio::ip::tcp::acceptor acceptor(loop.context(),
                                   {asio::ip::address_v4::loopback(), 0});
  Socket dialed(loop.context());
  dialed.connect(acceptor.local_endpoint());
  Socket accepted = acceptor.accept();
  const auto connection = std::make_shared<PeerConnection>(
      loop, Channel(std::move(dialed)), 16 << 20);
  const std::string large(4 << 20, 'b');
  bool has_drained = false;
  const auto on_drained = [&] {
    if (std::exchange(has_drained, true)) return;
    loop.Post([&] { CHECK(connection->Send("c")); });
    CHECK(connection->Send(large));
  };
  connection->Start(
      1, absl::Minutes(1),
      {nullptr, [](const absl::Status& why) { FAIL_CHECK(why.ToString()); },
       on_drained});
  REQUIRE(connection->Send("a"));

  std::string received(large.size() + 2, ' ');
  bool is_done = false;
  asio::async_read(accepted, asio::buffer(received),
                   [&](auto, size_t) { is_done = true; });
  RunUntil(loop, [&] { return is_done; });
  CHECK((received == "a" + large + "c"));
  connection->Close();
}

}  // namespace
}  // namespace dovetail::net

#include "net/peer/peer_link.h"

#include <doctest/doctest.h>

#include <boost/asio/write.hpp>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "net/io/socket.h"
#include "net/wire/compression.h"
#include "replica/hash.h"
#include "tests/net/peer_links.h"
#include "tests/net/support.h"

namespace dovetail::net {
namespace {

using namespace link_testing;

std::string Frame(const std::string& delta) {
  const replica::Message message{replica::PartitionId{3},
                                 replica::Replicate{delta}};
  const replica::Message* pointer = &message;
  auto frame = EncodeMessages({&pointer, 1});
  REQUIRE(frame.ok());
  return *std::move(frame);
}

TEST_CASE("PeerLinks: what a node carries goes out with its keepalives") {
  EventLoop loop;
  End a, b;
  Open(loop, a, ConfigOf(0));
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  replica::NodeLoad load;
  load.entries = 1;
  a.links->SetLoad(load);
  RunUntil(loop, [&] { return b.loads.size() >= 2; });
  CHECK(b.loads[1] == load);
  load.entries = 2;
  a.links->SetLoad(load);
  RunUntil(loop, [&] { return b.loads.back() == load; });
  // Who has not said what it carries says nothing of it.
  CHECK(a.loads.empty());
}

TEST_CASE("PeerLinks: two nodes find each other, and frames keep their order") {
  EventLoop loop;
  End a, b;
  Open(loop, a, ConfigOf(0));
  Open(loop, b, ConfigOf(1));
  CHECK_FALSE(a.links->up(Id(1)));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  CHECK(a.events == std::vector<std::string>{"up b"});
  CHECK(a.links->client_address(Id(1)) == "client-of-b");
  for (int i = 0; i < 1000; ++i) {
    a.links->Send(Id(1), Frame(std::to_string(i)));
    b.links->Send(Id(0), Frame(std::to_string(-i)));
  }
  RunUntil(loop,
           [&] { return a.deltas.size() == 1000 && b.deltas.size() == 1000; });
  for (int i = 0; i < 1000; ++i) {
    CHECK(b.deltas[static_cast<size_t>(i)] == std::to_string(i));
  }
}

TEST_CASE("PeerLinks: between regions frames leave compressed, in order") {
  EventLoop loop;
  End a, b;
  auto config = ConfigOf(0);
  config.self.region = "east";
  Open(loop, a, std::move(config));
  config = ConfigOf(1);
  config.self.region = "west";
  Open(loop, b, std::move(config));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  // Together they are cut into several batches.
  const auto delta = [](int i) {
    return std::to_string(i) + "/" + std::string(5'000, 'x');
  };
  for (int i = 0; i < 1000; ++i) {
    a.links->Send(Id(1), Frame(delta(i)));
    if (i == 999) {
      auto gossip =
          EncodeGossip({replica::ClusterEnvelope::Kind::kGossip, "news"});
      REQUIRE(gossip.ok());
      a.links->SendFirst(Id(1), *std::move(gossip));
    }
  }
  RunUntil(loop,
           [&] { return b.deltas.size() == 1000 && b.gossip.size() == 1; });
  for (int i = 0; i < 1000; ++i) {
    REQUIRE(b.deltas[static_cast<size_t>(i)] == delta(i));
  }
  const PeerLinkStats stats = a.links->stats(Id(1));
  CHECK(stats.bytes_queued > 3 * kBatchContentBytesMax);
  CHECK(stats.bytes_sent * 5 < stats.bytes_queued);
  // A link that broke begins a stream anew.
  b.links.reset();
  b.deltas.clear();
  RunUntil(loop, [&] { return !a.links->up(Id(1)); });
  config = ConfigOf(1);
  config.self.region = "west";
  Open(loop, b, std::move(config));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  a.links->Send(Id(1), Frame("again"));
  RunUntil(loop, [&] { return b.deltas.size() == 1; });
  CHECK(b.deltas[0] == "again");
}

TEST_CASE("PeerLinks: in one region, nothing waits") {
  EventLoop loop;
  End a, b;
  auto config = ConfigOf(0);
  config.self.region = "east";
  config.options.region_batch_delay = absl::InfiniteDuration();
  Open(loop, a, std::move(config));
  config = ConfigOf(1);
  config.self.region = "east";
  Open(loop, b, std::move(config));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  a.links->Send(Id(1), Frame("one"));
  RunUntil(loop, [&] { return b.deltas.size() == 1; });
  CHECK(a.links->stats(Id(1)).bytes_sent >= a.links->stats(Id(1)).bytes_queued);
}

TEST_CASE("PeerLinks: a node that restarts is down, then up again") {
  EventLoop loop;
  End a, b;
  Open(loop, a, ConfigOf(0));
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)); });
  const Endpoint place = b.links->endpoint();
  b.links.reset();
  RunUntil(loop, [&] { return !a.links->up(Id(1)); });
  a.links->Send(Id(1), Frame("nobody"));
  CHECK(a.links->stats(Id(1)).frames_dropped == 1);

  PeerLinks::Config again = ConfigOf(1);
  again.listen = place;
  Open(loop, b, again);
  RunUntil(loop, [&] { return a.links->up(Id(1)); });
  CHECK(a.events == std::vector<std::string>{"up b", "down b", "up b"});
  CHECK(a.links->stats(Id(1)).times_up == 2);
}

TEST_CASE("PeerLinks: members that do not fit are refused, with the reason") {
  const auto refused_for = [](absl::string_view reason,
                              const std::function<void(PeerHello&)>& change) {
    EventLoop loop;
    End a, b;
    Open(loop, a, ConfigOf(0));
    PeerLinks::Config other = ConfigOf(1);
    change(other.self);
    Open(loop, b, other);
    b.links->AddPeer(Id(2), "c", a.links->endpoint());
    RunUntil(loop, [&] { return a.Logged(reason) && b.Logged(reason); });
    CHECK_FALSE(a.links->up(Id(1)));
    CHECK_FALSE(b.links->up(Id(2)));
  };
  refused_for("the cluster is", [](PeerHello& hello) {
    hello.cluster = "another";
    hello.node = replica::NodeIdOf("another", hello.name);
  });
  refused_for("number of partitions",
              [](PeerHello& hello) { hello.partitions = 2 * kLinkPartitions; });
  refused_for("the protocol is", [](PeerHello& hello) { ++hello.protocol; });
  refused_for("two nodes have the name a", [](PeerHello& hello) {
    hello.name = "a";
    hello.node = Id(0);
  });
}

TEST_CASE(
    "PeerLinks: an id that is not that of its name is refused, once told") {
  EventLoop loop;
  End a;
  Open(loop, a, ConfigOf(0));
  PeerHello liar = ConfigOf(1).self;
  liar.node = Id(2);
  for (int i = 0; i < 3; ++i) {
    bool closed = false;
    std::unique_ptr<Socket> stranger;
    char buffer[1024];
    std::function<void()> read = [&] {
      stranger->async_read_some(
          boost::asio::buffer(buffer),
          [&](const boost::system::error_code& error, size_t) {
            if (!error) return read();
            closed = true;
          });
    };
    Dial(loop, a.links->endpoint(), absl::Seconds(5),
         [&](absl::StatusOr<Socket> socket) {
           REQUIRE(socket.ok());
           stranger = std::make_unique<Socket>(*std::move(socket));
           boost::asio::write(*stranger,
                              boost::asio::buffer(EncodeHello(liar)));
           read();
         });
    RunUntil(loop, [&] { return closed; });
  }
  CHECK(a.Logged("does not match its name b"));
  CHECK(a.log.size() == 1);
  CHECK_FALSE(a.links->up(Id(2)));
}

TEST_CASE("PeerLinks: a node that dials itself says so") {
  EventLoop loop;
  End a;
  Open(loop, a, ConfigOf(0));
  a.links->AddPeer(Id(1), "b", a.links->endpoint());
  RunUntil(loop,
           [&] { return a.Logged("this is the address of the node itself"); });
}

TEST_CASE("PeerLinks: a stranger becomes a peer, the same one elsewhere") {
  EventLoop loop;
  End a, b, c;
  Open(loop, a, ConfigOf(0));
  Open(loop, b, ConfigOf(1));
  b.links->AddPeer(Id(0), "a", a.links->endpoint());
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  b.links.reset();
  RunUntil(loop, [&] { return !a.links->up(Id(1)); });
  // At another port, and a does not know.
  Open(loop, c, ConfigOf(1));
  c.links->AddPeer(Id(0), "a", a.links->endpoint());
  RunUntil(loop, [&] { return a.links->up(Id(1)) && c.links->up(Id(0)); });
  CHECK(a.events == std::vector<std::string>{"up b", "down b", "up b"});
}

// a keeps looking for b. Each attempt used to reach c, which then closed the
// connection that a already had to it.
TEST_CASE("PeerLinks: a node at the address of a former peer stays up") {
  EventLoop loop;
  End a, b, c;
  Open(loop, a, ConfigOf(0));
  Open(loop, c, ConfigOf(2));
  const Endpoint address = c.links->endpoint();
  Introduce(a, c, 2);
  RunUntil(loop, [&] { return a.links->up(Id(2)) && c.links->up(Id(0)); });
  a.links->AddPeer(Id(1), "b", address);
  a.links->SetLoad({});
  RunUntil(loop, [&] { return c.loads.size() >= 10; });
  CHECK(a.Logged("a different node is listening at this address: c"));
  CHECK(a.events == std::vector<std::string>{"up c"});
  CHECK(c.events == std::vector<std::string>{"up a"});
  // b returns there, and does not know a.
  c.links.reset();
  auto config = ConfigOf(1);
  config.listen = address;
  Open(loop, b, std::move(config));
  RunUntil(loop, [&] { return a.links->up(Id(1)); });
}

TEST_CASE("PeerLinks: of two nodes of one name the later is refused") {
  EventLoop loop;
  End a, b, twin;
  Open(loop, a, ConfigOf(0));
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  PeerLinks::Config other = ConfigOf(1);
  other.self.incarnation = crdt::ActorId{77};
  Open(loop, twin, other);
  twin.links->AddPeer(Id(0), "a", a.links->endpoint());
  const std::string both = "two nodes have the name b, at " +
                           ToString(b.links->endpoint()) + " and at " +
                           ToString(twin.links->endpoint());
  RunUntil(loop, [&] { return a.Logged(both) && twin.Logged(both); });
  CHECK(a.events == std::vector<std::string>{"up b"});
  // It takes over once the other has gone.
  b.links.reset();
  RunUntil(loop, [&] { return twin.links->up(Id(0)) && a.links->up(Id(1)); });
  CHECK(a.events == std::vector<std::string>{"up b", "down b", "up b"});
}

TEST_CASE("PeerLinks: gossip overtakes what waits, bad gossip ends a link") {
  EventLoop loop;
  End a, b;
  PeerLinks::Config small = ConfigOf(0);
  small.options.queue_bytes_max = 100'000;
  Open(loop, a, small);
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  using Kind = replica::ClusterEnvelope::Kind;
  for (int i = 0; i < 100; ++i) {
    a.links->Send(Id(1), Frame(std::string(10'000, 'x')));
  }
  const uint64_t dropped = a.links->stats(Id(1)).frames_dropped;
  CHECK(dropped > 0);
  a.links->SendFirst(Id(1), *EncodeGossip({Kind::kGossip, "news"}));
  CHECK(a.links->stats(Id(1)).frames_dropped == dropped);
  RunUntil(loop, [&] { return !b.gossip.empty(); });
  CHECK(b.deltas_before_gossip == 0);
  CHECK(b.gossip[0] == "news");
  a.links->SendFirst(Id(1), *EncodeGossip({Kind::kConfig, "bad"}));
  RunUntil(loop, [&] { return b.Logged("down: bad gossip"); });
  RunUntil(loop, [&] { return b.links->up(Id(0)); });  // and it comes back
}

TEST_CASE("PeerLinks: a link that only one side can dial is not up") {
  EventLoop loop;
  End a, b;
  PeerLinks::Config hidden = ConfigOf(0);
  hidden.self.peer_address = "127.0.0.1:1";  // nobody is there
  Open(loop, a, hidden);
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  // a's frames arrive, so a is greeted; but b has no way to answer.
  RunUntil(loop, [&] {
    a.links->Send(Id(1), Frame("x"));
    return !b.deltas.empty();
  });
  CHECK(a.events.empty());
  CHECK(b.events.empty());
}

// A peer whose part a test plays: it greets who dials it, and says nothing
// more; all its connections stay open.
class PeerByHand {
 public:
  PeerByHand(EventLoop& loop, uint32_t id)
      : loop_(loop), hello_(ConfigOf(id).self) {
    auto listener = Listener::Open(loop, {"127.0.0.1", 0}, [&](Socket socket) {
      Greet(std::move(socket), greeting_);
    });
    REQUIRE(listener.ok());
    listener_ = *std::move(listener);
    hello_.peer_address = ToString(listener_->endpoint());
    greeting_ = EncodeHello(hello_);
  }

  // As this process of the peer.
  void DialAs(crdt::ActorId process, const End& end) {
    PeerHello hello = hello_;
    hello.incarnation = process;
    Dial(loop_, end.links->endpoint(), absl::Seconds(5),
         [this, said = EncodeHello(hello)](absl::StatusOr<Socket> socket) {
           REQUIRE(socket.ok());
           Greet(*std::move(socket), said);
         });
  }

  Endpoint endpoint() const { return listener_->endpoint(); }

 private:
  void Greet(Socket socket, const std::string& hello) {
    sockets_.push_back(std::make_unique<Socket>(std::move(socket)));
    boost::asio::write(*sockets_.back(), boost::asio::buffer(hello));
  }

  EventLoop& loop_;
  PeerHello hello_;
  std::string greeting_;
  std::unique_ptr<Listener> listener_;
  std::vector<std::unique_ptr<Socket>> sockets_;
};

TEST_CASE("PeerLinks: a peer that falls silent is down") {
  EventLoop loop;
  End a;
  Open(loop, a, ConfigOf(0));
  PeerByHand b(loop, 1);
  b.DialAs(ConfigOf(1).self.incarnation, a);
  a.links->AddPeer(Id(1), "b", b.endpoint());
  RunUntil(loop, [&] { return a.links->up(Id(1)); });
  RunUntil(loop, [&] { return !a.links->up(Id(1)); });
  CHECK(a.Logged("down: heartbeat timed out"));
}

TEST_CASE("PeerLinks: a full queue drops frames, and reports up when drained") {
  EventLoop loop;
  End a, b;
  PeerLinks::Config small = ConfigOf(0);
  small.options.queue_bytes_max = 100'000;
  Open(loop, a, small);
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  // All in one turn of the loop, so nothing leaves in between.
  for (int i = 0; i < 100; ++i) {
    a.links->Send(Id(1), Frame(std::string(10'000, 'x')));
  }
  const PeerLinkStats stats = a.links->stats(Id(1));
  CHECK(stats.frames_dropped >= 90);
  CHECK(stats.frames_dropped <= 92);
  RunUntil(loop, [&] { return a.events.size() == 2; });
  CHECK(a.events == std::vector<std::string>{"up b", "up b"});
  RunUntil(loop, [&] { return b.deltas.size() == 100 - stats.frames_dropped; });
}

// Dials `end` and says `hello`, if anything.
std::unique_ptr<Socket> Knock(EventLoop& loop, const End& end,
                              const std::string& hello = "") {
  std::unique_ptr<Socket> stranger;
  Dial(loop, end.links->endpoint(), absl::Seconds(5),
       [&](absl::StatusOr<Socket> socket) {
         REQUIRE(socket.ok());
         stranger = std::make_unique<Socket>(*std::move(socket));
         boost::asio::write(*stranger, boost::asio::buffer(hello));
       });
  RunUntil(loop, [&] { return stranger != nullptr; });
  return stranger;
}

TEST_CASE("PeerLinks: idle sockets, however many, keep no node out") {
  EventLoop loop;
  End a, b;
  PeerLinks::Config config = ConfigOf(0);
  config.options.silence_max = absl::Hours(1);
  Open(loop, a, config);
  std::vector<std::unique_ptr<Socket>> idle;
  for (size_t i = 0; i < 2 * config.options.strangers_max; ++i) {
    idle.push_back(Knock(loop, a));
  }
  Open(loop, b, ConfigOf(1));
  b.links->AddPeer(Id(0), "a", a.links->endpoint());
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
}

TEST_CASE("PeerLinks: strangers decide neither what is logged nor how much" *
          doctest::test_suite("full")) {
  EventLoop loop;
  End a;
  Open(loop, a, ConfigOf(0));
  std::vector<std::unique_ptr<Socket>> strangers;
  for (int i = 0; i < 100; ++i) {
    PeerHello hello = ConfigOf(1).self;
    hello.name = "b\n2026-01-01T00:00:00.000 info " + std::to_string(i);
    hello.cluster = "c\nd";
    strangers.push_back(Knock(loop, a, EncodeHello(hello)));
  }
  RunUntil(loop, [&] { return a.Logged("more like it within a second"); });
  CHECK(a.log.size() < 20);
  for (const std::string& line : a.log) {
    CHECK(line.find('\n') == std::string::npos);
  }
  CHECK(a.Logged("refused a connection from node \"b\\n2026"));
}

TEST_CASE("PeerLinks: a node that lacks an enabled feature is told so") {
  EventLoop loop;
  End a, b;
  Open(loop, a, ConfigOf(0));
  PeerLinks::Config old = ConfigOf(1);
  old.self.features = {};
  Open(loop, b, std::move(old));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)) && b.links->up(Id(0)); });
  a.links->Require({replica::Feature::kProtocol5});
  b.links.reset();
  RunUntil(loop, [&] { return !a.links->up(Id(1)); });
  old = ConfigOf(1);
  old.self.features = {};
  Open(loop, b, std::move(old));
  b.links->AddPeer(Id(0), "a", a.links->endpoint());
  for (const End* const end : {&a, &b}) {
    RunUntil(loop, [&] { return end->Logged("earlier release"); });
  }
  CHECK_FALSE(a.links->up(Id(1)));
}

TEST_CASE(
    "PeerLinks: a node before release 0.4.0 is refused, with the remedy") {
  EventLoop loop;
  End a, b;
  Open(loop, a, ConfigOf(0));
  PeerLinks::Config old = ConfigOf(1);
  old.self.is_too_old = true;
  Open(loop, b, std::move(old));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.Logged("stop all nodes, then upgrade"); });
  CHECK_FALSE(a.links->up(Id(1)));
}

// The connection of the peer's last process has not ended, and may hold frames
// still.
TEST_CASE("PeerLinks: a peer is up once both connections are to one process") {
  EventLoop loop;
  End a;
  Open(loop, a, ConfigOf(0));
  PeerByHand b(loop, 1);
  b.DialAs(crdt::ActorId{77}, a);
  RunUntil(loop, [&] {
    a.links->Send(Id(1), Frame("x"));
    return a.links->stats(Id(1)).frames_sent > 0;  // it is greeted
  });
  CHECK_FALSE(a.links->up(Id(1)));
  b.DialAs(crdt::ActorId{2}, a);
  RunUntil(loop, [&] { return a.links->up(Id(1)); });
  CHECK(a.links->incarnation(Id(1)) == crdt::ActorId{2});
  CHECK(a.events == std::vector<std::string>{"up b"});
}

TEST_CASE("PeerLinks: strangers who send junk change nothing") {
  EventLoop loop;
  End a, b;
  Open(loop, a, ConfigOf(0));
  Open(loop, b, ConfigOf(1));
  Introduce(a, b, 1);
  RunUntil(loop, [&] { return a.links->up(Id(1)); });
  std::string batch;
  Compressor().Compress(EncodeHello(ConfigOf(2).self), batch);
  for (const std::string& junk :
       {std::string("GET / HTTP/1.1\r\n\r\n"), std::string(100, '\xff'),
        EncodeKeepalive({}), Frame("not introduced"), EncodeCompressed(batch),
        std::string("\0\0\0\0\0\0\1\0", 8)}) {
    bool closed = false;
    std::unique_ptr<Socket> stranger;
    char byte = 0;
    Dial(loop, a.links->endpoint(), absl::Seconds(5),
         [&](absl::StatusOr<Socket> socket) {
           REQUIRE(socket.ok());
           stranger = std::make_unique<Socket>(*std::move(socket));
           boost::asio::write(*stranger, boost::asio::buffer(junk));
           stranger->async_read_some(
               boost::asio::buffer(&byte, 1),
               [&](const boost::system::error_code& error, size_t) {
                 closed = static_cast<bool>(error);
               });
         });
    RunUntil(loop, [&] { return closed; });
  }
  CHECK(a.events == std::vector<std::string>{"up b"});
  CHECK(a.deltas.empty());
}

}  // namespace
}  // namespace dovetail::net

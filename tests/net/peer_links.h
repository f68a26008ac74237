// PeerLinks of the nodes a, b and c on loopback, and what each has reported.
#ifndef DOVETAIL_TESTS_NET_PEER_LINKS_H_
#define DOVETAIL_TESTS_NET_PEER_LINKS_H_

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "net/peer/peer_link.h"
#include "tests/net/nodes.h"

namespace dovetail::net::link_testing {

inline constexpr uint32_t kLinkPartitions = 16;

// One end: its links and everything they reported.
struct End {
  std::vector<std::string> events;  // "up b", "down b"
  std::vector<std::string> log;
  std::vector<std::string> deltas;  // what Replicate messages carried
  std::vector<std::string> gossip;
  std::vector<replica::NodeLoad> loads;
  size_t deltas_before_gossip = 0;
  std::vector<uint64_t> epochs;  // of the rings that placed them
  std::unique_ptr<PeerLinks> links;

  bool Logged(absl::string_view text) const {
    for (const std::string& line : log) {
      if (line.find(std::string(text)) != std::string::npos) return true;
    }
    return false;
  }
};

inline PeerLinkOptions QuickOptions() {
  PeerLinkOptions options;
  options.backoff_min = absl::Milliseconds(1);
  options.backoff_max = absl::Milliseconds(20);
  options.keepalive_period = absl::Milliseconds(20);
  options.silence_max = absl::Milliseconds(400);
  return options;
}

inline PeerLinks::Config ConfigOf(uint32_t self) {
  PeerLinks::Config config;
  config.self.cluster = "test";
  config.self.node = Id(self);
  config.self.name = NameOf(self);
  config.self.partitions = kLinkPartitions;
  config.self.incarnation = crdt::ActorId{self + 1};
  config.self.client_address = "client-of-" + NameOf(self);
  config.listen = {"127.0.0.1", 0};
  config.options = QuickOptions();
  return config;
}

inline void Open(EventLoop& loop, End& end, PeerLinks::Config config) {
  PeerLinks::Events events;
  const auto name = [](NodeId peer) {
    for (uint32_t i = 0; i < 3; ++i) {
      if (Id(i) == peer) return NameOf(i);
    }
    return std::string("?");
  };
  events.on_up = [&end, name](NodeId peer) {
    end.events.push_back("up " + name(peer));
  };
  events.on_down = [&end, name](NodeId peer) {
    end.events.push_back("down " + name(peer));
  };
  events.on_gossip = [&end](NodeId, PeerGossip gossip) {
    if (end.gossip.empty()) end.deltas_before_gossip = end.deltas.size();
    end.gossip.push_back(gossip.bytes);
    return gossip.bytes == "bad" ? absl::InvalidArgumentError("bad gossip")
                                 : absl::OkStatus();
  };
  events.on_load = [&end](NodeId, replica::NodeLoad load) {
    end.loads.push_back(load);
  };
  events.log = [&end](absl::string_view line) {
    end.log.push_back(std::string(line));
  };
  events.on_messages = [&end](NodeId, PeerMessages messages) {
    end.epochs.push_back(messages.ring.epoch);
    for (auto& message : messages.messages) {
      end.deltas.push_back(std::get<replica::Replicate>(message.body).delta);
    }
  };
  auto links = PeerLinks::Open(loop, std::move(config), std::move(events));
  REQUIRE(links.ok());
  end.links = *std::move(links);
}

// Lets a dial b, which dials back.
inline void Introduce(End& a, End& b, uint32_t b_id) {
  a.links->AddPeer(Id(b_id), NameOf(b_id), b.links->endpoint());
}

}  // namespace dovetail::net::link_testing

#endif  // DOVETAIL_TESTS_NET_PEER_LINKS_H_

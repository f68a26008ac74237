// Refuses a second process under the name of a connected peer.
//
// Usually the node has moved, and its old connection times out soon. But if the
// first process keeps talking and both have the same disk ID, the second runs
// on a copy of its volume. That one stays refused and is told so, because
// whatever is done to a test copy must not reach the cluster when the original
// restarts.
#ifndef DOVETAIL_NET_PEER_DUPLICATE_GUARD_H_
#define DOVETAIL_NET_PEER_DUPLICATE_GUARD_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "net/peer/peer_state.h"
#include "net/wire/peer_codec.h"

namespace dovetail::net {

// Begins the refusal of a copy, which recognizes it by this text.
inline constexpr char kSeenBesideOriginal[] =
    "its data directory is a copy of a running node";

class DuplicateGuard {
 public:
  // `peer`: what is known under that name, or null. Time is in the ticks of
  // PeerLinks. Errors: FailedPrecondition.
  absl::Status Check(const PeerHello& hello, const Peer* peer, uint64_t now);
  // Call at each tick for each admitted peer.
  void Observe(const Peer& peer);

  // The addresses of the copies that were refused in the last minute.
  std::map<replica::NodeId, std::string> Recent(uint64_t now) const;

 private:
  // A second process with the name and disk ID of a connected peer.
  struct Suspect {
    crdt::ActorId process{};
    crdt::ActorId original{};
    std::string address;
    uint64_t since = 0;
    bool is_copy = false;
    std::optional<uint64_t> refused_at = std::nullopt;  // as a copy
    uint64_t refusals = 0;
  };

  std::map<replica::NodeId, std::vector<Suspect>> suspects_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_PEER_DUPLICATE_GUARD_H_

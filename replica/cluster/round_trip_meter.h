// Measures the network round trip to each peer, with the pings of the
// membership protocol. Every release answers them, and they bypass the queues
// of links and shards.
//
// The estimate is the least of the last three samples, so a pause does not
// count as distance. While estimates hold, a node sends at most one ping a
// second on average, whatever the size of the cluster.
#ifndef DOVETAIL_REPLICA_CLUSTER_ROUND_TRIP_METER_H_
#define DOVETAIL_REPLICA_CLUSTER_ROUND_TRIP_METER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/cluster/gossip_message.h"
#include "replica/ids.h"

namespace dovetail::replica {

class RoundTripMeter {
 public:
  void OnReachable(NodeId peer, absl::Duration now) { Schedule(peer, now); }
  void OnUnreachable(NodeId peer);

  absl::Duration next_deadline() const {
    return due_.empty() ? absl::InfiniteDuration() : due_.begin()->first;
  }
  // The caller sends each to its target at once.
  std::vector<Ping> TakePings(absl::Duration now);

  // Returns the peer's round trip if this message changes it noticeably. It is
  // zero on a LAN.
  std::optional<absl::Duration> OnGossip(NodeId from, absl::string_view bytes,
                                         absl::Duration now);

 private:
  struct Peer {
    absl::Duration due_at = absl::InfiniteDuration();
    uint64_t awaited = 0;  // the sequence number of a ping; 0: none
    absl::Duration sent_at;
    std::vector<absl::Duration> samples;  // the last few
    std::optional<absl::Duration> reported;
  };

  void Schedule(NodeId peer, absl::Duration at);

  std::map<NodeId, Peer> peers_;
  std::set<std::pair<absl::Duration, NodeId>> due_;  // the reachable peers
  uint64_t next_sequence_ = uint64_t{1} << 48;  // beyond those of Membership
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_ROUND_TRIP_METER_H_

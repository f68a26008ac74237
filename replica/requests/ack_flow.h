// Tells a busy link to another region from a silent peer. A burst of writes
// takes several round trips in TCP's slow start, but acknowledgements keep
// coming.
#ifndef DOVETAIL_REPLICA_REQUESTS_ACK_FLOW_H_
#define DOVETAIL_REPLICA_REQUESTS_ACK_FLOW_H_

#include <algorithm>
#include <map>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "replica/ids.h"

namespace dovetail::replica {

class AckFlow {
 public:
  // How often one write may put off its hedge: it may also have been lost.
  static constexpr int kWaitsMax = 4;

  void OnAck(NodeId from, absl::Duration now) { last_ack_[from] = now; }
  void OnPeerDown(NodeId peer) { last_ack_.erase(peer); }
  bool AllAckedSince(absl::Span<const NodeId> peers,
                     absl::Duration time) const {
    return !peers.empty() && std::ranges::all_of(peers, [&](NodeId peer) {
      const auto last = last_ack_.find(peer);
      return last != last_ack_.end() && last->second > time;
    });
  }

 private:
  std::map<NodeId, absl::Duration> last_ack_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_ACK_FLOW_H_

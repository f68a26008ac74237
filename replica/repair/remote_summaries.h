// Spaces out periodic summaries between regions. Two regions with three owners
// each form nine pairs, whose summaries would cost more than the writes. So
// each pair waits nine periods, and the regions still exchange one summary a
// period on average. A pair in which one side is behind does not wait.
#ifndef DOVETAIL_REPLICA_REPAIR_REMOTE_SUMMARIES_H_
#define DOVETAIL_REPLICA_REPAIR_REMOTE_SUMMARIES_H_

#include <map>
#include <utility>

#include "absl/time/time.h"
#include "replica/ids.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class RemoteSummaries {
 public:
  // `core` must outlive it.
  explicit RemoteSummaries(const ShardCore& core) : core_(core) {}

  // Whether a periodic summary may go to `peer` now. If so it counts as sent.
  bool TakeTurn(NodeId peer, PartitionId partition);
  // Whether `peer` lacked only writes in flight at its last summary, and its
  // next one is not overdue.
  bool KeepsUp(NodeId peer, PartitionId partition) const;

  void OnSummary(NodeId from, const Partition& partition,
                 const Coverage& theirs);
  // This node was behind, and its peers should soon learn that it no longer is.
  void OnRepaired(PartitionId partition);
  void OnPeerDown(NodeId peer);
  void OnPlacement() { links_.clear(); }

 private:
  struct Link {
    absl::Duration next_turn = -absl::InfiniteDuration();
    absl::Duration keeps_up_until = -absl::InfiniteDuration();
  };

  // What is added to the usual period.
  absl::Duration PauseFor(NodeId peer, PartitionId partition) const;

  const ShardCore& core_;
  std::map<std::pair<PartitionId, NodeId>, Link> links_;
  absl::Duration alert_until_ = -absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_REMOTE_SUMMARIES_H_

// Partitions whose edges or watches keep asking for a write that this node has
// not received from any other owner. It feeds a health finding.
#ifndef DOVETAIL_REPLICA_REQUESTS_STUCK_FOLLOWS_H_
#define DOVETAIL_REPLICA_REQUESTS_STUCK_FOLLOWS_H_

#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class StuckFollows {
 public:
  explicit StuckFollows(const ShardCore& core) : core_(core) {}

  // A follower has seen `lacking`, which is not empty.
  void OnBehind(PartitionId partition, const crdt::EventSet& lacking);
  // 0 unless a node is out.
  uint32_t CountPartitions() const;

 private:
  struct Wait {
    crdt::Dot event;  // one of those that are lacking
    absl::Duration since;
    absl::Duration asked;
  };

  bool GoesOn(PartitionId partition, const Wait& wait) const;

  const ShardCore& core_;
  std::map<PartitionId, Wait> waits_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_STUCK_FOLLOWS_H_

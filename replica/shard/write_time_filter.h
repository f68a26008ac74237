// Keeps write times out of a cluster that has not enabled them.
//
// A node with an empty disk accepts writes before it knows whether its cluster
// has Feature::kWriteTimes. Without a write time, an expiry time that has
// passed elsewhere would delete them, so the node presumes the feature
// (Cluster::PresumesWriteTimes). If the cluster then turns out to lack it, the
// node's log and rows hold what earlier releases cannot decode.
#ifndef DOVETAIL_REPLICA_SHARD_WRITE_TIME_FILTER_H_
#define DOVETAIL_REPLICA_SHARD_WRITE_TIME_FILTER_H_

#include <vector>

#include "replica/protocol/message.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class WriteTimeFilter {
 public:
  // `core` must outlive it.
  explicit WriteTimeFilter(const ShardCore& core) : core_(core) {}

  void SetPresumed(bool presumed) { presumed_ = presumed; }
  // For the messages of a turn.
  void Apply(std::vector<Envelope>& messages) const;

 private:
  const ShardCore& core_;
  bool presumed_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_WRITE_TIME_FILTER_H_

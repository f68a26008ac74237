// What happens to a shard, as its parts hear of it. Every event goes to all of
// them, in the order of Shard::State::parts; each overrides what concerns it.
#ifndef DOVETAIL_REPLICA_SHARD_SHARD_PART_H_
#define DOVETAIL_REPLICA_SHARD_SHARD_PART_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/ids.h"
#include "replica/measure/transfer_pace.h"

namespace dovetail::replica {

class ShardPart {
 public:
  // `peer` can be reached from now on, or no longer: what it was asked it will
  // not answer.
  virtual void OnPeerUp(NodeId /*peer*/, Now /*now*/) {}
  virtual void OnPeerDown(NodeId /*peer*/, Now /*now*/) {}
  // Others may own partitions now, by the placement that ShardCore has; and if
  // that follows another ring, requests have to be asked of others.
  virtual void OnPlacement(Now /*now*/) {}
  virtual void OnRing(Now /*now*/) {}

  // Once a second: what nobody waits for.
  virtual void Round(Now /*now*/) {}
  // When next_deadline() has come, or earlier.
  virtual void OnTimers(Now /*now*/) {}
  virtual absl::Duration next_deadline() const {
    return absl::InfiniteDuration();
  }

  // The turn's commit has failed, and what it touched is as it is on disk. What
  // to say to those who wait for a write of this turn, and for a read.
  struct FailedTurn {
    absl::Status of_writes;
    absl::Status of_reads;
  };
  virtual void OnTurnFailed(const FailedTurn& /*why*/) {}

  // How long requests took of late: who moves data yields to them.
  virtual void OnRequestTimes(const RequestTimes& /*times*/) {}
  // Requests that have no answer yet.
  virtual size_t in_flight() const { return 0; }

 protected:
  ~ShardPart() = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_SHARD_PART_H_

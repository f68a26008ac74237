// Acknowledgements that promise stable storage. They wait here for the driver's
// next fsync, while the shard serves other requests.
#ifndef DOVETAIL_REPLICA_REQUESTS_DEFERRED_ACKS_H_
#define DOVETAIL_REPLICA_REQUESTS_DEFERRED_ACKS_H_

#include <map>
#include <tuple>
#include <vector>

#include "absl/time/time.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class DeferredAcks final : public ShardPart {
 public:
  explicit DeferredAcks(ShardCore& core) : core_(core) {}

  // True: `to`, which may be this node, gets an Ack once `events` are durable.
  // False: the caller acknowledges; the turn is fsynced if that is needed.
  bool Defer(NodeId to, PartitionId partition, const crdt::DotRun& events,
             const std::vector<crdt::ObservedToken>& conflicts = {});
  // Whether Defer would leave this turn without an fsync.
  bool HasRoom() const {
    return core_.options.deferred_acks &&
           waiting_.size() < core_.options.requests_in_flight_max;
  }
  void OnFsynced() { due_ = !waiting_.empty(); }
  bool WaitsForFsync() const { return !waiting_.empty() && !due_; }
  void SendDurable();

  void OnTimers(Now /*now*/) override {
    if (due_) SendDurable();
  }
  absl::Duration next_deadline() const override {
    return due_ ? absl::ZeroDuration() : absl::InfiniteDuration();
  }

 private:
  ShardCore& core_;
  // With Ack::conflicts.
  std::map<std::tuple<NodeId, PartitionId, crdt::DotRun>,
           std::vector<crdt::ObservedToken>>
      waiting_;
  bool due_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_DEFERRED_ACKS_H_

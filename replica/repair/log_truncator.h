// Decides when the delta logs of a shard are truncated, and how far. Truncation
// needs a checkpoint, so it waits until a log is full or its partition is idle.
#ifndef DOVETAIL_REPLICA_REPAIR_LOG_TRUNCATOR_H_
#define DOVETAIL_REPLICA_REPAIR_LOG_TRUNCATOR_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "replica/repair/sync.h"
#include "replica/shard/round_slices.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class LogTruncator {
 public:
  // The references must outlive it.
  LogTruncator(ShardCore& core, const Sync& sync)
      : core_(core),
        sync_(sync),
        logs_(core.placement.partitions() / core.identity.shards + 1) {}

  void BeginRound(Now now);
  // Handles the slice of the round that is due, if any.
  void LookAtLogs(Now now);
  // Removes more, if an earlier turn ran out of its budget.
  void Continue(Now now);
  void OnTurnCommitted(Now now);
  absl::Duration next_deadline() const {
    return std::min(next_truncation_, log_slices_.due());
  }

  // Returns its cost in entries, which is at most about `max`.
  size_t Truncate(Partition& partition, size_t max);

 private:
  struct Log {
    // Since when an owner has been missing settled events.
    absl::Duration lacking_since = absl::InfiniteDuration();
    // No checkpoint is written for being idle before this.
    std::optional<absl::Duration> next_checkpoint;
    uint64_t sequence = 0;  // at the last round
    uint64_t quiet_rounds = 0;
    bool idle = false;  // and not yet truncated
    // It was full. If it stayed nearly so, it would need its next checkpoint,
    // of up to 70 KB, after a few hundred deltas.
    bool emptied_in_part = false;
  };
  struct Removable {
    crdt::EventSet events;
    crdt::EventSet given_up;  // those that an owner may be missing
  };

  Log& LogOf(PartitionId id) {
    return logs_[Index(id) / core_.identity.shards];
  }
  Removable RemovableOf(const Partition& partition);
  void UpdateIdle(const Partition& partition);
  // `regular`: as part of a round. Returns whether the budget ran out.
  bool TruncateIdleOrFull(SomePartitions partitions, bool regular);
  void TruncateSome(SomePartitions partitions, bool regular, Now now);

  ShardCore& core_;
  const Sync& sync_;
  std::vector<Log> logs_;
  RoundSlices log_slices_{core_};
  absl::Duration next_truncation_ = absl::InfiniteDuration();
  uint64_t applied_at_truncation_ = 0;  // ShardStats::deltas_applied
  bool disk_was_short_ = false;         // after the previous turn
  // The owned partitions and the size of their logs, at the last round.
  size_t owned_ = 1;
  uint64_t log_bytes_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_LOG_TRUNCATOR_H_

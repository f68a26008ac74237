// Finds out whether an input would make the shard wait for the disk, by a dry
// run against the caches. If so, the same dry run against the disk is its
// Prefetch. Nothing that a dry run reads is used, so it cannot be stale.
#ifndef DOVETAIL_REPLICA_SHARD_PREFETCH_PLANNER_H_
#define DOVETAIL_REPLICA_SHARD_PREFETCH_PLANNER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "replica/shard/shard_core.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {

class PrefetchPlanner {
 public:
  explicit PrefetchPlanner(ShardCore& core)
      : core_(core), cached_(core.storage.View(ReadMode::kCachedOnly)) {}

  // As Shard::PrefetchFor. Inputs need not be valid.
  Prefetch Plan(const ClientRequest& request);
  Prefetch Plan(const CommandRequest& request);
  Prefetch Plan(const FollowAsk& ask);
  Prefetch Plan(const Message& message);

 private:
  template <class Work>
  Prefetch Probe(PartitionId partition, const Work& work, ReadMode mode);
  bool Holds(PartitionId partition) const;
  Prefetch PlanRead(const crdt::ReadSpec& read);
  Prefetch PlanBody(const ReadRequest& read) { return PlanRead(read.spec); }
  Prefetch PlanBody(const WriteRequest& write);
  Prefetch PlanBody(const ListRequest& list);
  Prefetch PlanCommands(PartitionId partition, const CommandBatch& batch);
  Prefetch PlanDeltas(PartitionId partition,
                      absl::Span<const std::string> deltas);
  Prefetch PlanLeaves(PartitionId partition,
                      const std::vector<crdt::DeltaLeaf>& leaves);
  Prefetch PlanRanges(PartitionId partition, const RangeQuery& query);

  ShardCore& core_;
  const std::unique_ptr<Storage> cached_;
  // Rows that were read for range queries recently.
  KeyRanges scanned_;
  absl::Duration scanned_since_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_PREFETCH_PLANNER_H_

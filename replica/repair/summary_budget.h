// Limits the periodic summaries of a shard, so that their cost does not grow
// with the number of partitions. Changed partitions take turns, round robin.
// Rebalancing and hinted handoff wait for summaries, so they are exempt.
#ifndef DOVETAIL_REPLICA_REPAIR_SUMMARY_BUDGET_H_
#define DOVETAIL_REPLICA_REPAIR_SUMMARY_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class SummaryBudget {
 public:
  void BeginRound(const ShardCore& core);
  // Whether `core.partitions[index]` is left for a later round.
  bool Defers(size_t index) const { return slots_[index].deferred; }

 private:
  struct Slot {
    uint64_t sequence = 0;  // of its log, at its last turn
    bool deferred = false;
  };
  std::vector<Slot> slots_;
  size_t next_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_SUMMARY_BUDGET_H_

#include "replica/repair/summary_budget.h"

#include "crdt/hooks.h"

namespace dovetail::replica {

void SummaryBudget::BeginRound(const ShardCore& core) {
  slots_.resize(core.partitions.size());
  size_t budget = DOVETAIL_BUGGIFY("sync: one partition a round")
                      ? 1
                      : core.options.summaries_per_round;
  for (size_t i = 0, first = next_; i < slots_.size(); ++i) {
    const size_t index = (first + i) % slots_.size();
    const Partition& partition = *core.partitions[index];
    Slot& slot = slots_[index];
    const bool counts =
        slot.sequence != partition.log().sequence() &&
        !core.placement.moves() &&
        core.quorum.StandingOf(partition.id()) == Standing::kComplete;
    slot.deferred = counts && budget == 0;
    DOVETAIL_MARK_IF("sync: a summary waits for a later round", slot.deferred);
    if (slot.deferred) continue;
    slot.sequence = partition.log().sequence();
    if (counts && --budget == 0) next_ = index + 1;
  }
}

}  // namespace dovetail::replica

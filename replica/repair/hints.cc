#include "replica/repair/hints.h"

#include <algorithm>
#include <utility>

#include "crdt/hooks.h"

namespace dovetail::replica {

bool Hints::MayForget(const Partition& partition, Now now) {
  if (partition.empty()) return true;  // it had only fetched the fold table
  const PartitionId id = partition.id();
  const auto since = since_.try_emplace(id, now.steady).first->second;
  const size_t owners = core_.placement.Owners(id).size();
  // What it took as an owner is acknowledged on the strength of it.
  if (partition.tenure() &&
      !DOVETAIL_MUTANT("moves: what a former owner holds are hints")) {
    return owners > 0 && owners == sync_.CompleteOwnersThatHave(
                                       id, partition.applied().compact());
  }
  const uint32_t have = sync_.OwnersThatHave(id, partition.applied().compact());
  if (DOVETAIL_MUTANT("hints: dropped when one owner has them") && have > 0) {
    return true;
  }
  if (have == owners) return owners > 0;
  const bool old = now.steady - since >= core_.options.hint_age_max ||
                   DOVETAIL_BUGGIFY("hints: old already");
  DOVETAIL_MARK_IF("hints: an owner that stays away is given up",
                   old && have > owners / 2);
  return old && have > owners / 2;
}

void Hints::Round(Now now) {
  size_t budget = core_.options.empty_rows_per_turn;
  if (DOVETAIL_BUGGIFY("hints: emptied row by row")) budget = 1;
  next_slice_ = absl::InfiniteDuration();
  for (const auto& partition : core_.partitions) {
    if (budget == 0) break;
    const PartitionId id = partition->id();
    if (partition->state().emptying()) {
      DOVETAIL_MARK("hints: emptied in several turns");
    } else if (core_.IsOwner(id) ||
               (partition->empty() && partition->folds().empty()) ||
               partition->state().quarantined()) {
      since_.erase(id);
      continue;
    } else if (std::count(core_.touched.begin(), core_.touched.end(), id) > 0 ||
               !MayForget(*partition, now)) {
      // What this turn wrote is not on disk yet, where it would be removed.
      continue;
    } else {
      DOVETAIL_MARK("hints: forgotten");
      ++core_.stats.handed_over;
      since_.erase(id);
      partition->BeginEmptying();
    }
    core_.touched.push_back(id);  // even if it fails half-way
    const absl::StatusOr<size_t> removed = partition->EmptySome(budget);
    if (!removed.ok()) {
      ++core_.stats.corruptions;
      continue;
    }
    budget -= std::min(budget, *removed);
    if (core_.background_reads && partition->state().emptying() &&
        !std::exchange(reading_, true)) {
      core_.ReadInBackground(
          partition->NextToEmpty(core_.options.empty_rows_per_turn),
          [this](bool, Now) { reading_ = false; });
    }
  }
  // More of this one, or of those behind it.
  if (budget == 0)
    next_slice_ = now.steady + core_.options.empty_again_after / speedup_;
}

void Hints::OnRequestTimes(const RequestTimes& times) {
  constexpr int kSpeedupMax = 16;
  const bool slow =
      times.requests > 0 && times.p99 > core_.options.transfer_yield_floor;
  const bool emptying = next_slice_ != absl::InfiniteDuration();
  speedup_ = emptying && !slow ? std::min(speedup_ + 1, kSpeedupMax)
                               : std::max(speedup_ / 2, 1);
}

void Hints::OnTimers(Now now) {
  if (now.steady >= next_deadline()) Round(now);
}

}  // namespace dovetail::replica

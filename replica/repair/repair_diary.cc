#include "replica/repair/repair_diary.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::replica {

std::vector<std::string> RepairDiary::EndTurn() {
  told_.resize(core_.partitions.size());
  if (std::exchange(all_, false)) {
    for (const auto& partition : core_.partitions) Look(*partition);
  } else {
    for (const PartitionId id : core_.touched) Look(core_.Get(id));
  }
  return std::exchange(lines_, {});
}

void RepairDiary::Tell(const Partition& partition, const std::string& what) {
  lines_.push_back(
      absl::StrCat("partition ", Index(partition.id()), ": ", what));
}

std::string RepairDiary::RangesBegin(const Partition& partition) const {
  const std::optional<NodeId> source =
      ranges_.ProgressOf(partition.id()).source;
  return absl::StrCat(
      "too far behind for delta sync; starting hash-tree repair from ",
      source ? core_.placement.NameOf(*source) : "another owner",
      partition.repair().progress().filling
          ? " and rejecting reads until it completes"
          : "");
}

void RepairDiary::Look(const Partition& partition) {
  Told& told = told_[Index(partition.id()) / core_.identity.shards];
  const RangeProgress& progress = partition.repair().progress();
  // A loss is logged once, when the repair ends.
  const uint64_t losses =
      progress.mending ? told.states.losses : partition.repair().losses();
  const States now{.quarantined = partition.state().quarantined(),
                   .quarantines = partition.state().quarantines(),
                   .mending = progress.mending,
                   .ranges = progress.active,
                   .losses = losses};
  const States before = std::exchange(told.states, now);
  if (now == before) return;
  // A read that meets damage changes nothing in its turn.
  const bool again = now.quarantines > before.quarantines;
  if (again && !before.quarantined) {
    Tell(partition, absl::StrCat("quarantined, rejecting all requests: ",
                                 partition.state().quarantine_reason()));
  }
  if ((again || before.quarantined) && !now.quarantined) {
    Tell(partition,
         partition.state().emptying()
             ? "left quarantine because this node no longer stores it"
             : "left quarantine after all rows were verified");
  }
  if (now.mending && !before.mending) {
    told.restored = partition.repair().restored();
    Tell(partition,
         "rows are missing or corrupt; restoring them from other owners");
  }
  if (now.losses > before.losses) {
    Tell(partition,
         "gave up the rows that no owner could supply (--accept-loss); "
         "recover the lost data from a backup");
  } else if (!now.mending && before.mending && !partition.state().emptying()) {
    Tell(partition, absl::StrCat("repaired, with ",
                                 partition.repair().restored() - told.restored,
                                 " values restored"));
  }
  if (now.ranges && !before.ranges) Tell(partition, RangesBegin(partition));
  if (!now.ranges && before.ranges && !partition.state().emptying()) {
    Tell(partition, "hash-tree repair finished");
  }
}

}  // namespace dovetail::replica

#include "replica/repair/log_truncator.h"

#include <utility>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

// A checkpoint has all of E. So many of its intervals cost as much as removing
// an entry from the log; and with so many, one for being idle waits a round
// more: it writes 1 KB a second then, however many have written to a partition.
constexpr size_t kCheckpointIntervalsPerEntry = 32;
constexpr size_t kCheckpointIntervalsPerRound = 100;
// With more partitions than this, the same load leaves each of them quiet for
// longer, so it takes more rounds to tell that one is idle.
constexpr size_t kPartitionsPerQuietRound = 256;

absl::Duration CheckpointPause(const ShardCore& core,
                               const Partition& partition) {
  const size_t intervals = partition.applied().compact().interval_count();
  return core.options.sync_period_min *
         static_cast<int64_t>(intervals / kCheckpointIntervalsPerRound);
}

}  // namespace

void LogTruncator::BeginRound(Now now) {
  log_bytes_ = 0;
  size_t owned = 0;
  for (const auto& partition : core_.partitions) {
    if (!core_.IsOwner(partition->id())) continue;
    log_bytes_ += partition->log().bytes();
    ++owned;
  }
  owned_ = std::max<size_t>(owned, 1);
  log_slices_.Begin();
  LookAtLogs(now);
}

void LogTruncator::OnTurnCommitted(Now now) {
  // A disk at its reserve is full only for moments, because each flush frees a
  // little. The next round would miss them.
  const bool is_short = core_.disk.is_short();
  if (!std::exchange(disk_was_short_, is_short) && is_short)
    next_truncation_ = std::min(next_truncation_, now.steady);
  // By the clock alone, a log would grow without end under faster writes.
  if (next_truncation_ != absl::InfiniteDuration() &&
      2 * (core_.stats.deltas_applied - applied_at_truncation_) >=
          core_.options.truncate_entries_per_turn &&
      !DOVETAIL_MUTANT("truncate: by the clock alone")) {
    next_truncation_ = std::min(next_truncation_, now.steady);
  }
}

void LogTruncator::Continue(Now now) {
  if (now.steady >= next_truncation_)
    TruncateSome(core_.partitions, /*regular=*/false, now);
}

void LogTruncator::LookAtLogs(Now now) {
  const SomePartitions slice = log_slices_.Take();
  if (slice.empty()) return;
  for (const auto& partition : slice) {
    const PartitionId id = partition->id();
    absl::Duration& since = LogOf(id).lacking_since;
    if (partition->log().entries() == 0 && since > now.steady) continue;
    const bool lacking =
        core_.IsOwner(id) &&
        !partition->log().settled().IsSubsetOf(sync_.StableEvents(id));
    since = lacking ? std::min(since, now.steady) : absl::InfiniteDuration();
  }
  TruncateSome(slice, /*regular=*/true, now);
}

LogTruncator::Removable LogTruncator::RemovableOf(const Partition& partition) {
  using KeptFor = Sync::KeptFor;
  Removable removable{sync_.StableEvents(partition.id()), {}};
  if (!core_.IsOwner(partition.id())) return removable;
  const bool old = core_.steady - LogOf(partition.id()).lacking_since >=
                   core_.options.log_age_max;
  crdt::EventSet more;
  if (log_bytes_ > 2 * core_.options.log_bytes_max) {
    more = partition.log().DurableEvents();
  } else if (old ||
             core_.disk.AdmittedAt(core_.identity.self) != SpaceUse::kNewData ||
             log_bytes_ > core_.options.log_bytes_max) {
    more = sync_.StableEvents(partition.id(), KeptFor::kReachable);
  }
  removable.given_up = more.Minus(removable.events);
  DOVETAIL_MARK_IF("truncate: an owner is given up",
                   !removable.given_up.empty());
  removable.events.UnionWith(more);
  return removable;
}

void LogTruncator::TruncateSome(SomePartitions partitions, bool regular,
                                Now now) {
  if (TruncateIdleOrFull(partitions, regular)) {
    next_truncation_ = now.steady + core_.options.truncate_again_after;
    applied_at_truncation_ = core_.stats.deltas_applied;
  } else if (partitions.size() == core_.partitions.size()) {
    next_truncation_ = absl::InfiniteDuration();
  }
}

void LogTruncator::UpdateIdle(const Partition& partition) {
  Log& log = LogOf(partition.id());
  const uint32_t partitions = core_.placement.partitions();
  const uint64_t sequence = partition.log().sequence();
  const bool quiet = std::exchange(log.sequence, sequence) == sequence;
  log.quiet_rounds = quiet ? log.quiet_rounds + 1 : 0;
  // After a start they are not all due at once.
  if (!log.next_checkpoint) {
    log.next_checkpoint = core_.steady + CheckpointPause(core_, partition) *
                                             Index(partition.id()) / partitions;
  }
  const uint64_t unchecked = partition.log().since_checkpoint();
  const bool pays = unchecked * kCheckpointIntervalsPerEntry >=
                    partition.applied().compact().interval_count();
  log.idle = log.quiet_rounds * kPartitionsPerQuietRound >= partitions &&
             (unchecked == 0 || pays || core_.steady >= *log.next_checkpoint);
}

bool LogTruncator::TruncateIdleOrFull(SomePartitions partitions, bool regular) {
  if (DOVETAIL_BUGGIFY("truncate: nothing in this round")) return false;
  size_t budget = core_.options.truncate_entries_per_turn;
  if (DOVETAIL_BUGGIFY("truncate: one entry at the most")) {
    budget = std::min<size_t>(budget, 1);
  }
  const bool may_remove = budget > 0;
  for (const auto& partition : partitions) {
    Log& log = LogOf(partition->id());
    if (regular) UpdateIdle(*partition);
    const bool full =
        partition->log().entries() >= core_.options.checkpoint_deltas ||
        partition->log().bytes() > core_.options.log_bytes_max / owned_ ||
        log_bytes_ > core_.options.log_bytes_max || core_.disk.is_short() ||
        DOVETAIL_BUGGIFY("truncate: neither idle nor full");
    DOVETAIL_MARK_IF("truncate: full and never idle", full && !log.idle);
    if (budget == 0 || !(log.idle || full || log.emptied_in_part)) {
      continue;
    }
    budget -= std::min(budget, Truncate(*partition, budget));
    if (budget > 0) {
      log.idle = log.emptied_in_part = false;
    } else if (full &&
               !DOVETAIL_MUTANT("truncate: only until it is not full")) {
      log.emptied_in_part = true;
    }
  }
  return may_remove && budget == 0;
}

size_t LogTruncator::Truncate(Partition& partition, size_t max) {
  if (partition.log().entries() == 0 || partition.state().quarantined())
    return 0;
  const Removable removable = RemovableOf(partition);
  if (removable.events.empty()) return 0;
  core_.touched.push_back(partition.id());  // even if it fails half-way
  const uint64_t kept_before =
      partition.log().events().Intersect(removable.given_up).dot_count();
  const uint64_t bytes_before = partition.log().bytes();
  const uint64_t unchecked = partition.log().since_checkpoint();
  absl::StatusOr<size_t> removed = partition.Truncate(removable.events, max);
  if (!removed.ok()) {
    DOVETAIL_MARK("truncate: the log cannot be read");
    ++core_.stats.corruptions;
    return 0;
  }
  log_bytes_ -= std::min(log_bytes_, bytes_before - partition.log().bytes());
  core_.stats.log_given_up +=
      kept_before -
      partition.log().events().Intersect(removable.given_up).dot_count();
  if (partition.log().since_checkpoint() == unchecked) return *removed;
  const size_t intervals = partition.applied().compact().interval_count();
  LogOf(partition.id()).next_checkpoint =
      core_.steady + CheckpointPause(core_, partition);
  return *removed + intervals / kCheckpointIntervalsPerEntry;
}

}  // namespace dovetail::replica

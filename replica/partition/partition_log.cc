#include "replica/partition/partition_log.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/partition/partition_rows.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// From so many intervals on, one scan over all of them is cheaper than one for
// each, though it passes over what was removed in between.
constexpr size_t kOneScanIntervalsMin = 256;

using VisitEntry = absl::FunctionRef<bool(const LogEntry&, size_t value_bytes)>;

// Visits the log entries from `first` to `last`, with the size of their values,
// until `visit` returns false. Returns whether it has not.
absl::StatusOr<bool> ScanEntries(Storage& storage, PartitionId partition,
                                 crdt::Dot first, crdt::Dot last,
                                 VisitEntry visit) {
  absl::Status damage;
  bool go_on = true;
  const absl::Status scanned =
      storage.View(ReadMode::kBackground)
          ->Scan(Family::kLog, LogKey(partition, first),
                 LogKey(partition, last) + '\0',
                 [&](absl::string_view key, absl::string_view value) {
                   const absl::StatusOr<LogEntry> entry =
                       DecodeLogEntry(key, value);
                   damage = entry.status();
                   return go_on = entry.ok() && visit(*entry, value.size());
                 });
  damage.Update(scanned);
  DOVETAIL_RETURN_IF_ERROR(damage);
  return go_on;
}

// The same for those that begin at an event of `wanted`, in (actor, counter)
// order. `logged` are the events of the log.
absl::Status ScanLog(Storage& storage, PartitionId partition,
                     const crdt::EventSet& wanted, const crdt::EventSet& logged,
                     VisitEntry visit) {
  const size_t intervals = wanted.interval_count();
  const bool at_once = (intervals >= kOneScanIntervalsMin &&
                        2 * wanted.dot_count() >= logged.dot_count()) ||
                       DOVETAIL_BUGGIFY("log: one scan for all that is wanted");
  std::optional<crdt::Dot> first;
  size_t seen = 0;
  absl::StatusOr<bool> goes_on = true;
  wanted.ForEachRun([&](const crdt::DotRun& run) {
    if (!at_once || !first) first = {run.actor, run.first};
    if (at_once && ++seen < intervals) return true;
    goes_on = ScanEntries(
        storage, partition, *first, {run.actor, run.last()},
        [&](const LogEntry& entry, size_t value_bytes) {
          return !wanted.Contains({entry.events.actor, entry.events.first}) ||
                 visit(entry, value_bytes);
        });
    return goes_on.value_or(false);
  });
  return goes_on.status();
}

}  // namespace

void PartitionLog::Append(const crdt::DotRun& events, const SumChanges& changes,
                          absl::string_view encoded) {
  std::string value = EncodeLogValue(events, sequence_ + 1, changes, encoded);
  ++sequence_;
  Note(events, value.size());
  rows_.PutOther(Family::kLog, LogKey(id_, {events.actor, events.first}),
                 std::move(value));
}

void PartitionLog::Note(const crdt::DotRun& events, size_t value_bytes) {
  events_.InsertRun(events);
  ++entries_;
  bytes_ += value_bytes;
  blocks_.Add(events, value_bytes);
}

absl::StatusOr<size_t> PartitionLog::Truncate(const crdt::EventSet& stable,
                                              size_t max) {
  DOVETAIL_CHECK(since_checkpoint() == 0 ||
                 DOVETAIL_MUTANT("truncate: without a checkpoint"));
  const size_t unread = RemoveUnread(stable, max);
  if (unread == 0) return RemoveByReading(stable, max);
  if (unread == max) return unread;
  DOVETAIL_ASSIGN_OR_RETURN(
      const size_t read,
      RemoveByReading(stable.Intersect(events_), max - unread));
  return unread + read;
}

size_t PartitionLog::RemoveUnread(const crdt::EventSet& stable, size_t max) {
  crdt::DotRun gone{{}, 1, 0};  // adjacent entries are erased together
  const auto remove = [&](const crdt::DotRun& events, size_t bytes) {
    rows_.DeleteOther(Family::kLog, LogKey(id_, {events.actor, events.first}));
    bytes_ -= bytes;
    if (events.actor == gone.actor && events.first == gone.first + gone.count) {
      gone.count += events.count;
      return;
    }
    if (gone.count > 0) events_.EraseRun(gone);
    gone = events;
  };
  const size_t removed = blocks_.Take(stable, max, remove);
  if (gone.count > 0) events_.EraseRun(gone);
  entries_ -= removed;
  return removed;
}

absl::StatusOr<size_t> PartitionLog::RemoveByReading(
    const crdt::EventSet& stable, size_t max) {
  std::vector<crdt::DotRun> gone;
  uint64_t bytes = 0;
  const absl::Status scanned = ScanLog(
      storage_, id_, stable, events_,
      [&](const LogEntry& entry, size_t value_bytes) {
        DOVETAIL_MARK_IF("truncate: no more in this turn", gone.size() >= max);
        if (gone.size() >= max) return false;
        if (!stable.ContainsRun(entry.events)) return true;
        rows_.DeleteOther(Family::kLog, LogKey(id_, {entry.events.actor,
                                                     entry.events.first}));
        gone.push_back(entry.events);
        bytes += value_bytes;
        return true;
      });
  // What was deleted before the disk failed is gone with this turn.
  for (const crdt::DotRun& events : gone) events_.EraseRun(events);
  entries_ -= gone.size();
  bytes_ -= bytes;
  DOVETAIL_MARK_IF("truncate: somebody still needs some", entries_ > 0);
  DOVETAIL_RETURN_IF_ERROR(scanned);
  return gone.size();
}

absl::Status PartitionLog::Read(
    const crdt::EventSet& wanted,
    absl::FunctionRef<bool(const crdt::DotRun&, absl::string_view)> visit)
    const {
  return ScanLog(storage_, id_, wanted, events_,
                 [&](const LogEntry& entry, size_t) {
                   return visit(entry.events, entry.delta);
                 });
}

void PartitionLog::Checkpoint(PartitionRows& rows) {
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Varint(sequence_);
  known_.applied().compact().AppendTo(out);
  rows_.PutOther(Family::kMeta, CheckpointKey(id_), value);
  rows.sums().ForEachDirtyBlock([&](uint8_t block, const std::string& bytes) {
    if (DOVETAIL_MUTANT("checkpoint: without the sums")) return;
    rows_.PutOther(Family::kMeta, SumsKey(id_, block), bytes);
  });
  if (DOVETAIL_MUTANT("pieces: written at checkpoints alone")) {
    rows.WritePieces();
  }
  // If the turn fails, Load() takes all three back.
  rows.sums().ClearDirty();
  checkpoint_ = sequence_;
}

void PartitionLog::MarkSyncing() {
  if (durable_ == known_.applied().compact()) return syncing_.reset();
  syncing_ = known_.applied().compact();
}

void PartitionLog::MarkedSynced() {
  if (DOVETAIL_MUTANT("durable: what came while the fsync ran")) MarkSyncing();
  // A later fsync may have overtaken the one that was marked.
  if (!syncing_) return;
  DOVETAIL_CHECK(!known_.folds().empty() || known_.applied().Covers(*syncing_));
  if (!(durable_ == *syncing_)) {
    durable_ = *std::move(syncing_);
    ++durable_changes_;
  }
  syncing_.reset();
}

crdt::EventSet PartitionLog::DurableEvents() const {
  crdt::EventSet events = durable_;
  if (known_.folds().empty()) return events;
  events.UnionWith(durable().Covered(events_));
  events.UnionWith(durable().Covered(settled_before_));
  return events;
}

void PartitionLog::MarkSettled() {
  std::swap(settled_before_, settled_);
  if (!(settled_ == known_.applied().compact()))
    settled_ = known_.applied().compact();
}

void PartitionLog::Reset(uint64_t checkpoint) {
  events_ = settled_ = settled_before_ = {};
  entries_ = bytes_ = 0;
  blocks_.Clear();
  sequence_ = checkpoint_ = checkpoint;
}

absl::Status PartitionLog::Count(
    absl::FunctionRef<bool(const LogEntry&)> counts) {
  events_ = {};
  entries_ = bytes_ = 0;
  blocks_.Clear();
  const std::string prefix = LogPrefix(id_);
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(
      storage_.View(ReadMode::kBackground)
          ->Scan(Family::kLog, prefix, RangeEnd(prefix),
                 [&](absl::string_view key, absl::string_view value) {
                   const absl::StatusOr<LogEntry> entry =
                       DecodeLogEntry(key, value);
                   damage = entry.status();
                   if (!damage.ok()) return false;
                   if (!counts(*entry)) return true;
                   Note(entry->events, value.size());
                   sequence_ = std::max(sequence_, entry->sequence);
                   return true;
                 }));
  return damage;
}

absl::Status PartitionLog::Recount() {
  return Count([&](const LogEntry& entry) {
    if (known_.applied().Covers(entry.events)) return true;
    // Of a time before this replica gave up what it held.
    rows_.DeleteOther(Family::kLog,
                      LogKey(id_, {entry.events.actor, entry.events.first}));
    return false;
  });
}

void PartitionLog::Forget() {
  Reset(sequence_);
  durable_ = {};
  syncing_.reset();
}

}  // namespace dovetail::replica

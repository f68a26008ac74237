// The deltas that a partition replica keeps for others, and how much of what it
// has applied survives a power loss.
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_LOG_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_LOG_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/partition/log_blocks.h"
#include "replica/partition/partition_context.h"
#include "replica/store/log_entry.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

class PartitionRows;

class PartitionLog {
 public:
  // `known` has the events that are applied. The references must outlive this.
  PartitionLog(PartitionId id, const PartitionContext& known, RowStore& rows,
               Storage& storage, uint64_t block_events)
      : id_(id),
        known_(known),
        rows_(rows),
        storage_(storage),
        blocks_(block_events) {}

  // --- Deltas; changes become part of the turn ---

  // One that is being applied, and what it does to the sums.
  void Append(const crdt::DotRun& events, const SumChanges& changes,
              absl::string_view encoded);
  // Removes the entries whose events are all in `stable`, at most `max` of
  // them; returns how many. Requires: since_checkpoint() == 0, for entries
  // after a checkpoint are all that restores their sums.
  absl::StatusOr<size_t> Truncate(const crdt::EventSet& stable, size_t max);
  // Visits encoded deltas that begin in `wanted`, in (actor, counter) order,
  // until `visit` returns false.
  absl::Status Read(const crdt::EventSet& wanted,
                    absl::FunctionRef<bool(const crdt::DotRun& events,
                                           absl::string_view delta)>
                        visit) const;

  const crdt::EventSet& events() const { return events_; }
  uint64_t entries() const { return entries_; }
  uint64_t bytes() const { return bytes_; }

  // --- Checkpoints ---
  // Deltas ever applied here, and those that the last checkpoint lacks.
  uint64_t sequence() const { return sequence_; }
  uint64_t since_checkpoint() const { return sequence_ - checkpoint_; }
  // Writes what is applied and its sums into the turn: no entry up to here is
  // needed for them any more.
  void Checkpoint(PartitionRows& rows);

  // --- What survives ---
  // All that was committed so far does.
  void AllSynced() {
    MarkSyncing();
    MarkedSynced();
  }
  // The same in two steps, around an fsync during which more is committed.
  void MarkSyncing();
  void MarkedSynced();
  // The part of the applied events that survives a power loss, and how often it
  // has changed.
  Coverage durable() const { return {durable_, known_.folds()}; }
  uint64_t durable_changes() const { return durable_changes_; }
  // The same, and it lists what its folds cover of events() and settled().
  crdt::EventSet DurableEvents() const;

  // The applied events as they were at the last and at the second last
  // MarkSettled.
  const crdt::EventSet& settled() const { return settled_before_; }
  void MarkSettled();

  // --- Loading ---
  // Nothing is known of it but where the last checkpoint was.
  void Reset(uint64_t checkpoint);
  // Visits every entry on disk; those of which `counts` says so are in the log.
  absl::Status Count(absl::FunctionRef<bool(const LogEntry&)> counts);
  // After entries may have gone, or come back: what is applied stays so.
  absl::Status Recount();
  // All that was applied is given up.
  void Forget();

 private:
  void Note(const crdt::DotRun& events, size_t value_bytes);
  // Both return how many entries they have removed.
  size_t RemoveUnread(const crdt::EventSet& stable, size_t max);
  absl::StatusOr<size_t> RemoveByReading(const crdt::EventSet& stable,
                                         size_t max);

  const PartitionId id_;
  const PartitionContext& known_;
  RowStore& rows_;
  Storage& storage_;
  crdt::EventSet events_;
  uint64_t entries_ = 0;
  uint64_t bytes_ = 0;
  LogBlocks blocks_;
  uint64_t sequence_ = 0;
  uint64_t checkpoint_ = 0;  // sequence_ at the last one
  crdt::EventSet durable_;
  uint64_t durable_changes_ = 0;
  std::optional<crdt::EventSet> syncing_;  // as they were at MarkSyncing
  crdt::EventSet settled_;
  crdt::EventSet settled_before_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_LOG_H_

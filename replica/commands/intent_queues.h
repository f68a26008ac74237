// For each partition, the batches of commands that wait for an intent or depend
// on the pending one, and whether the rows can be read meanwhile.
#ifndef DOVETAIL_REPLICA_COMMANDS_INTENT_QUEUES_H_
#define DOVETAIL_REPLICA_COMMANDS_INTENT_QUEUES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/commands/homes.h"
#include "replica/partition/mutation.h"
#include "replica/request.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// The intent that is being planned. The partition's rows show its deltas.
class IntentBuilder {
 public:
  virtual ~IntentBuilder() = default;

  // nullopt: it must wait for the next intent.
  virtual absl::StatusOr<std::optional<MutateOutcome>> Plan(
      const WriteRequest& write) = 0;
  // If not, it takes no more, and the rows may show what it has not taken.
  virtual bool is_open() const = 0;
  virtual bool is_empty() const = 0;
};

// Otherwise the intent would wait for a majority that cannot store the write.
// Errors: ResourceExhausted, which names the full disks.
absl::Status CheckRoomAtMajority(const ShardCore& core, PartitionId partition,
                                 const WriteRequest& write);

class IntentQueues {
 public:
  // The references must outlive it.
  IntentQueues(ShardCore& core, const Homes& homes)
      : core_(core), homes_(homes) {}

  void Add(PartitionId partition, uint64_t job) {
    waiting(partition).insert(job);
    newly_waiting_.insert(partition);
  }
  std::set<PartitionId> TakeNewlyWaiting() {
    return std::exchange(newly_waiting_, {});
  }
  std::set<uint64_t>& waiting(PartitionId partition) {
    return queues_[partition].waiting;
  }
  // Those with answers that hold only if the pending intent is confirmed.
  std::set<uint64_t>& proposed(PartitionId partition) {
    return queues_[partition].proposed;
  }
  // Whether an intent is under way that may have deltas of commands.
  bool IsPending(PartitionId partition) {
    return queues_[partition].is_pending;
  }

  // These three require that this node has been the home.
  // Whether an intent of this term was applied, and none is in doubt since.
  bool IsRecovered(PartitionId partition);
  // Whether no intent of commands is pending, here or at a predecessor.
  bool IsSettled(PartitionId partition) {
    return IsRecovered(partition) && !IsPending(partition);
  }
  // Whether the rows have all that a predecessor may have shown.
  bool IsReadable(PartitionId partition);

  void OnPlanned(PartitionId partition, const IntentBuilder& intent) {
    queues_[partition].is_pending = !intent.is_empty();
  }
  void OnApplied(PartitionId partition, const Term& term);
  // `in_doubt`: it may still be completed.
  void OnAborted(PartitionId partition, bool in_doubt);
  void OnTurnFailed();

 private:
  struct Queue {
    Term recovered_in;
    Term readable_in;
    bool is_pending = false;
    std::set<uint64_t> waiting;
    std::set<uint64_t> proposed;
  };

  ShardCore& core_;
  const Homes& homes_;
  std::map<PartitionId, Queue> queues_;
  std::set<PartitionId> newly_waiting_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_INTENT_QUEUES_H_

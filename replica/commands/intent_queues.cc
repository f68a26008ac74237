#include "replica/commands/intent_queues.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/hooks.h"
#include "replica/commands/intent.h"
#include "replica/store/removals.h"

namespace dovetail::replica {

absl::Status CheckRoomAtMajority(const ShardCore& core, PartitionId partition,
                                 const WriteRequest& write) {
  const SpaceUse use = SpaceUseOf(write.operations);
  const absl::Span<const NodeId> owners = core.placement.Owners(partition);
  std::vector<std::string> full;
  for (const NodeId owner : owners) {
    // Only of this node is it known whether even removals are refused.
    if (owner == core.identity.self ? !core.RoomOnDisk(use).ok()
                                    : core.disk.AdmittedAt(owner) > use)
      full.push_back(core.placement.NameOf(owner));
  }
  if (2 * full.size() < owners.size()) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat(write.IsConditional() ? "a conditional batch"
                                         : "a write to a strict database",
                   " needs a majority of replicas, but the disk is full on ",
                   absl::StrJoin(full, ", "), "; nothing was written"));
}

bool IntentQueues::IsRecovered(PartitionId partition) {
  const Term& term = queues_[partition].recovered_in;
  return term.number > 0 && term == homes_.TermOf(partition);
}

bool IntentQueues::IsReadable(PartitionId partition) {
  Term& readable_in = queues_[partition].readable_in;
  if (readable_in == homes_.TermOf(partition) ||
      DOVETAIL_MUTANT("commands: reads ignore a predecessor's intent"))
    return true;
  // The proposer meets an error again, and reports it.
  Partition& here = core_.Get(partition);
  const auto stored =
      ReadIntents(here.rows().objects(),
                  IntentObjectOf(partition, core_.placement.partitions()));
  if (!stored.ok()) return false;
  const auto pending = PendingObjects(*stored, here.applied());
  if (!pending.ok() || !pending->empty()) return false;
  readable_in = homes_.TermOf(partition);
  return true;
}

void IntentQueues::OnApplied(PartitionId partition, const Term& term) {
  Queue& queue = queues_[partition];
  queue.recovered_in = queue.readable_in = term;
  queue.is_pending = false;
}

void IntentQueues::OnAborted(PartitionId partition, bool in_doubt) {
  Queue& queue = queues_[partition];
  if (in_doubt) queue.recovered_in = queue.readable_in = {};
  queue.is_pending = false;
}

// A predecessor's deltas may have come in that turn.
void IntentQueues::OnTurnFailed() {
  for (auto& [partition, queue] : queues_)
    queue.readable_in = queue.recovered_in;
}

}  // namespace dovetail::replica

#include "replica/requests/deferred_acks.h"

#include <utility>

namespace dovetail::replica {

bool DeferredAcks::Defer(NodeId to, PartitionId partition,
                         const crdt::DotRun& events,
                         const std::vector<crdt::ObservedToken>& conflicts) {
  // Fsyncs for resent deltas would keep a slow replica from catching up.
  if (core_.Get(partition).log().durable().Covers(events)) return false;
  if (!HasRoom()) {
    core_.turn_synced = true;
    return false;
  }
  waiting_.insert_or_assign({to, partition, events}, conflicts);
  return true;
}

void DeferredAcks::SendDurable() {
  due_ = false;
  std::erase_if(waiting_, [this](const auto& ack) {
    const auto& [to, id, events] = ack.first;
    const Partition& partition = core_.Get(id);
    if (partition.log().durable().Covers(events)) {
      core_.Send(to, id,
                 Ack{events, true, core_.quorum.AnswerStamp(), ack.second});
      return true;
    }
    // If its turn failed or its partition was dropped, it is sent again.
    return !partition.applied().Covers(events);
  });
}

}  // namespace dovetail::replica

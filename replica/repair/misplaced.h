// Values that this cluster places in another partition than their sender does,
// because only one of the two has Redis enabled. They are refused from nodes
// outside the ring, such as one that restores a backup: nobody could read them.
#ifndef DOVETAIL_REPLICA_REPAIR_MISPLACED_H_
#define DOVETAIL_REPLICA_REPAIR_MISPLACED_H_

#include "crdt/delta.h"
#include "replica/protocol/message.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

bool IsMisplaced(const ShardCore& core, NodeId from, PartitionId partition,
                 const crdt::Delta& delta);
bool IsMisplaced(const ShardCore& core, NodeId from, PartitionId partition,
                 const RangeAnswer& answer);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_MISPLACED_H_

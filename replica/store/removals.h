// Which writes only remove data. Neither a full disk nor a quota refuses those.
#ifndef DOVETAIL_REPLICA_STORE_REMOVALS_H_
#define DOVETAIL_REPLICA_STORE_REMOVALS_H_

#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/operation.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Whether it stores no new value. Setting or clearing an expiry time counts as
// a removal.
bool IsRemoval(const crdt::Operation& operation);

// kRemoval, or otherwise kNewData.
SpaceUse SpaceUseOf(absl::Span<const crdt::Operation> operations);
SpaceUse SpaceUseOf(const crdt::Delta& delta);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_REMOVALS_H_

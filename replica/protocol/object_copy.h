// One replica's state of an object, for `dovetail explain`.
#ifndef DOVETAIL_REPLICA_PROTOCOL_OBJECT_COPY_H_
#define DOVETAIL_REPLICA_PROTOCOL_OBJECT_COPY_H_

#include <cstdint>

#include "crdt/query.h"
#include "crdt/token.h"

namespace dovetail::replica {

// Of a set or map, so many elements or fields are returned.
inline constexpr uint64_t kInspectedUnitsMax = 1'000;

struct ObjectCopy {
  crdt::LeafPage page;
  // The dots of the request that are in this replica's causal context.
  crdt::ObservedToken seen;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_OBJECT_COPY_H_

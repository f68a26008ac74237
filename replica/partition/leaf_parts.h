// The leaves of an object between two bounds of `follow`
// (protocol/follow_message.h), in parts after which a cut or a page may end.
// Owners and devices walk their rows alike.
#ifndef DOVETAIL_REPLICA_PARTITION_LEAF_PARTS_H_
#define DOVETAIL_REPLICA_PARTITION_LEAF_PARTS_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "replica/partition/object_rows.h"

namespace dovetail::replica {

// What a wide leaf (crdt/wide_leaf.h) is visited as.
enum class WideLeaves : uint8_t {
  kEntries,  // its base, then a few dozen entries at a time
  kTotals,   // its base, then its Total; but as kEntries if `after` lies in it
};

struct LeafPart {
  const crdt::Path& path;
  const crdt::Leaf& leaf;
  // The bound after it. Empty: there is none, so a cut cannot end here.
  const crdt::Path& end;
};

// An empty path is no bound. Stops when `visit` returns false.
absl::Status ForEachLeafPart(ObjectRows& rows, const crdt::ObjectId& object,
                             const crdt::Path& after, const crdt::Path& last,
                             WideLeaves wide,
                             absl::FunctionRef<bool(const LeafPart&)> visit);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_LEAF_PARTS_H_

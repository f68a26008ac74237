#include "replica/repair/misplaced.h"

#include <algorithm>

#include "replica/hash.h"

namespace dovetail::replica {
namespace {

bool BelongsElsewhere(const ShardCore& core, PartitionId partition,
                      const crdt::ObjectId& object, const crdt::Path& path,
                      const crdt::Leaf& leaf) {
  return IsRedisBucket(object.bucket) &&
         core.PartitionOf(object.bucket, object.key) != partition &&
         crdt::IsVisible(crdt::LeafTypeOf(object.type, path.bytes()), leaf);
}

}  // namespace

bool IsMisplaced(const ShardCore& core, NodeId from, PartitionId partition,
                 const crdt::Delta& delta) {
  return core.placement.Find(from) == nullptr &&
         std::ranges::any_of(delta.leaves, [&](const crdt::DeltaLeaf& leaf) {
           return BelongsElsewhere(core, partition, leaf.object, leaf.path,
                                   leaf.store);
         });
}

bool IsMisplaced(const ShardCore& core, NodeId from, PartitionId partition,
                 const RangeAnswer& answer) {
  if (core.placement.Find(from) != nullptr) return false;
  return std::ranges::any_of(answer.parts, [&](const RangePart& part) {
    return std::ranges::any_of(part.rows, [&](const RangeRow& row) {
      return BelongsElsewhere(core, partition, row.object, row.path, row.leaf);
    });
  });
}

}  // namespace dovetail::replica

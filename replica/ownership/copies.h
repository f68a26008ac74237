// Which nodes hold a complete copy of each partition.
//
// The ring says who should have a partition, not who has it. Whatever calls
// data safe therefore counts here: health, `--can-stop`, metrics, probes and
// backups.
#ifndef DOVETAIL_REPLICA_OWNERSHIP_COPIES_H_
#define DOVETAIL_REPLICA_OWNERSHIP_COPIES_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "replica/ids.h"

namespace dovetail::replica {

// What one node has of a partition. The numbers are sent between nodes.
enum class CopyState : uint8_t {
  kNone = 0,  // nothing, a part, or corrupt data
  // It is a complete owner, or a previous owner that still hands the partition
  // off.
  kComplete = 1,
  // It started empty, and has caught up only with the owners that it can reach.
  kUnconfirmed = 2,
  kUnknown = 3,  // the node has not said
};
// By partition.
using CopyStates = std::vector<CopyState>;

// Adds the partitions of another shard of the same node.
void AddShardCopies(const CopyStates& shard, CopyStates& node);

// Two bits for each partition, starting with the low bits of the first byte.
std::string EncodeCopyStates(const CopyStates& states);
// Partitions beyond `bytes` are kUnknown.
CopyStates DecodeCopyStates(absl::string_view bytes, uint32_t partitions);

struct PartitionCopies {
  std::vector<NodeId> complete;  // ascending
  uint32_t unknown = 0;          // further nodes that may be complete

  bool IsCompleteAt(NodeId node) const {
    return std::ranges::binary_search(complete, node);
  }
};
// The complete copies of each partition among `nodes`. An unconfirmed copy
// does not count: the owner that it cannot reach may have the only copy of a
// write.
std::vector<PartitionCopies> FindCompleteCopies(
    uint32_t partitions, const std::map<NodeId, CopyStates>& nodes);
std::vector<PartitionId> PartitionsWithoutCopy(
    const std::vector<PartitionCopies>& copies);

// "partition 3", "40 partitions (0-15, 20, 22, ...)". Requires: ascending, not
// empty.
std::string PartitionsText(const std::vector<PartitionId>& partitions);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_OWNERSHIP_COPIES_H_

// A previous owner that may have the only copies of local_quorum writes.
//
// When a region loses most of its replicas of a partition, they are rebuilt
// from the other regions, which have every write of a global majority. The
// voted ring records the gap, and strict regional quorums fail there until that
// owner has handed off its data, or an operator gives it up.
#ifndef DOVETAIL_REPLICA_OWNERSHIP_REGIONAL_GAP_H_
#define DOVETAIL_REPLICA_OWNERSHIP_REGIONAL_GAP_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "crdt/codec.h"
#include "replica/ids.h"

namespace dovetail::replica {

struct RegionalGap {
  NodeId node{};
  std::string name;
  std::string region;
  uint64_t disk = 0;  // that it had
  // It has come back without that disk, so only an operator can close the gap.
  bool disk_lost = false;
  std::set<PartitionId> partitions;
  friend bool operator==(const RegionalGap&, const RegionalGap&) = default;
};

// Unavailable, for a strict request that needs a majority in its region.
absl::Status GapError(const RegionalGap& gap);

// Grammar: docs/formats.md, "Cluster configuration". There is at least one.
void AppendGaps(crdt::Writer& out, const std::vector<RegionalGap>& gaps);
std::vector<RegionalGap> ReadGaps(crdt::Reader& in);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_OWNERSHIP_REGIONAL_GAP_H_

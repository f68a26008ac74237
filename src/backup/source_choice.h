// Which nodes a backup of the cluster must hear from, and which it copies.
#ifndef DOVETAIL_SRC_BACKUP_SOURCE_CHOICE_H_
#define DOVETAIL_SRC_BACKUP_SOURCE_CHOICE_H_

#include <map>
#include <set>
#include <vector>

#include "replica/ownership/copies.h"
#include "replica/ownership/placement.h"

namespace dovetail::backup {

// Of the nodes that have answered.
using CopiesByNode = std::map<replica::NodeId, replica::CopyStates>;

// The partitions in which a majority may have acknowledged a write that none of
// these nodes has.
std::vector<replica::PartitionId> PartitionsWithoutQuorum(
    const replica::Placement& placement, const CopiesByNode& nodes);

// A node with a complete copy for each partition: as few as a greedy choice
// finds, and `preferred` ones first, whose files the repository has. Requires:
// each has a copy.
std::vector<replica::NodeId> ChooseSources(
    const std::vector<replica::PartitionCopies>& copies,
    const std::set<replica::NodeId>& preferred);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_SOURCE_CHOICE_H_

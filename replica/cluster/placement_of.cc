#include "replica/cluster/placement_of.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"

namespace dovetail::replica {

Placement PlacementOf(const Ring& ring, const RingLineage& lineage,
                      const Ring* before, const std::vector<NodeId>& gone,
                      const std::optional<VotedRing>& voted) {
  DOVETAIL_CHECK(lineage.ring.epoch == ring.epoch());
  std::vector<Placement::Member> members;
  const auto add = [&](const RingMember& member) {
    members.push_back({member.id, member.name, member.zone, member.region,
                       voted ? voted->DiskOf(member.id) : 0,
                       ring.Find(member.id) == nullptr});
  };
  for (const RingMember& member : ring.spec().members) add(member);
  if (before != nullptr) {
    DOVETAIL_CHECK(before->partitions() == ring.partitions());
    for (const RingMember& member : before->spec().members) {
      if (ring.Find(member.id) == nullptr) add(member);
    }
  }
  std::vector<Placement::Row> rows;
  rows.reserve(ring.partitions());
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const PartitionId partition{static_cast<uint16_t>(p)};
    Placement::Row row;
    row.owners = static_cast<uint32_t>(ring.Owners(partition).size());
    row.nodes = ring.Preference(partition);
    row.nodes.resize(std::min(row.nodes.size(), row.owners + kStandInsMax));
    row.nodes.shrink_to_fit();
    if (before != nullptr) {
      for (const NodeId node : before->Owners(partition)) {
        ++row.owners_before;
        const bool lost =
            std::find(gone.begin(), gone.end(), node) != gone.end() ||
            (voted && voted->new_disks.contains(node));
        (lost ? row.lost : row.before).push_back(node);
      }
    }
    rows.push_back(std::move(row));
  }
  using Commit = Placement::Commit;
  const Commit commit = !voted          ? Commit::kWithoutVotes
                        : voted->forced ? Commit::kVotedForced
                        : gone.empty()  ? Commit::kVoted
                                        : Commit::kVotedRemoval;
  Placement placement(lineage, members, std::move(rows),
                      before != nullptr ? Placement::Transfers::kUnderWay
                                        : Placement::Transfers::kDone,
                      commit);
  if (!voted) return placement;
  std::set<std::string> awaited;
  for (const RingMember& member : voted->out) awaited.insert(member.name);
  for (const RegionalGap& gap : voted->gaps) {
    if (!gap.disk_lost) awaited.insert(gap.name);
  }
  placement.SetAbsent(std::move(awaited), voted->gaps);
  return placement;
}

absl::StatusOr<Placement> PlacementOf(const CommittedRing& committed) {
  DOVETAIL_ASSIGN_OR_RETURN(const Ring ring, Ring::Compute(committed.ring()));
  const std::optional<RingBefore>& moves_from = committed.before();
  if (!moves_from) return PlacementOf(ring, committed.lineage());
  DOVETAIL_ASSIGN_OR_RETURN(const Ring before, Ring::Compute(moves_from->ring));
  return PlacementOf(ring, committed.lineage(), &before, moves_from->gone,
                     committed.voted());
}

}  // namespace dovetail::replica

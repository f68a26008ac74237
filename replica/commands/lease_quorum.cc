#include "replica/commands/lease_quorum.h"

#include <algorithm>
#include <cstddef>

#include "absl/types/span.h"
#include "crdt/hooks.h"

namespace dovetail::replica {

bool LeaseQuorum::IsMajority(PartitionId partition, Test counts) const {
  const absl::Span<const NodeId> owners = placement_.Owners(partition);
  return 2 * std::ranges::count_if(owners, counts) > std::ssize(owners);
}

bool LeaseQuorum::AreMajorities(PartitionId partition, Test counts) const {
  // Without those whose disks are lost.
  const absl::Span<const NodeId> before = placement_.Before(partition);
  const size_t needed = std::min<size_t>(
      before.size(), placement_.replicas_before(partition) / 2 + 1);
  return IsMajority(partition, counts) &&
         (static_cast<size_t>(std::ranges::count_if(before, counts)) >=
              needed ||
          DOVETAIL_MUTANT("home: the owners before are not asked"));
}

bool LeaseQuorum::HaveEveryWrite(PartitionId partition, Test trusted,
                                 StandingOf standing_of) const {
  if (!placement_.voted()) return AreMajorities(partition, trusted);
  const auto standing = [&](NodeId node) {
    return trusted(node) ? standing_of(node) : std::nullopt;
  };
  const auto is_complete = [&](NodeId node) {
    return standing(node) == Standing::kComplete;
  };
  // A new owner has to have only what was written under this ring.
  const auto has_its_part = [&](NodeId node) {
    return standing(node) && (standing(node) != Standing::kPartial ||
                              !placement_.OwnedBefore(node, partition));
  };
  return IsMajority(partition, is_complete) ||
         (placement_.moves() && AreMajorities(partition, has_its_part));
}

}  // namespace dovetail::replica

#include "src/backup/source_choice.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "crdt/check.h"

namespace dovetail::backup {

std::vector<replica::PartitionId> PartitionsWithoutQuorum(
    const replica::Placement& placement, const CopiesByNode& nodes) {
  using replica::NodeId;
  std::vector<replica::PartitionId> lacking;
  for (uint32_t p = 0; p < placement.partitions(); ++p) {
    const auto partition = static_cast<replica::PartitionId>(p);
    const auto answered = [&](NodeId id) { return nodes.contains(id); };
    const auto complete = [&](NodeId id) {
      return answered(id) && nodes.at(id)[p] == replica::CopyState::kComplete;
    };
    // An incomplete owner may have lost what it acknowledged, but if all have
    // answered there is no more to be had.
    const auto meet_every_majority = [&](absl::Span<const NodeId> owners,
                                         uint32_t replicas) {
      return std::ranges::count_if(owners, complete) >=
                 replica::HalfOf(replicas) ||
             std::ranges::all_of(owners, answered);
    };
    const absl::Span<const NodeId> owners = placement.Owners(partition);
    // Such an owner has the data of enough previous ones.
    const bool bootstrapped = std::ranges::any_of(owners, [&](NodeId id) {
      return complete(id) && !placement.OwnedBefore(id, partition);
    });
    if (!meet_every_majority(owners, placement.replicas(partition)) ||
        !(bootstrapped ||
          meet_every_majority(placement.Before(partition),
                              placement.replicas_before(partition))))
      lacking.push_back(partition);
  }
  return lacking;
}

std::vector<replica::NodeId> ChooseSources(
    const std::vector<replica::PartitionCopies>& copies,
    const std::set<replica::NodeId>& preferred) {
  std::vector<replica::NodeId> sources(copies.size());
  std::set<size_t> open;
  for (size_t p = 0; p < copies.size(); ++p) open.insert(p);
  while (!open.empty()) {
    std::map<replica::NodeId, size_t> covered;
    for (const size_t p : open) {
      for (const replica::NodeId node : copies[p].complete) ++covered[node];
    }
    DOVETAIL_CHECK(!covered.empty());
    const replica::NodeId best =
        std::ranges::max_element(covered, {}, [&](const auto& it) {
          return std::pair(preferred.contains(it.first), it.second);
        })->first;
    for (const size_t p : open) sources[p] = best;
    std::erase_if(open, [&](size_t p) { return copies[p].IsCompleteAt(best); });
  }
  return sources;
}

}  // namespace dovetail::backup

#include "replica/cluster/awaited_owners.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace dovetail::replica {

std::string AwaitedOwners::Describe() const {
  std::set<std::string> sorted;
  for (const auto& [id, name] : names) sorted.insert(name);
  return absl::StrCat("transfers wait for previous owners that are down: ",
                      absl::StrJoin(sorted, ", "),
                      "; start them, or if their disks are lost, run `dovetail "
                      "cluster remove NODE` for each and commit");
}

AwaitedOwners FindAwaitedOwners(const Ring& before, const Ring& after,
                                const std::vector<NodeId>& gone,
                                absl::FunctionRef<bool(NodeId)> is_up) {
  AwaitedOwners awaited;
  for (uint32_t p = 0; p < after.partitions(); ++p) {
    const auto partition = static_cast<PartitionId>(p);
    std::vector<NodeId> down;
    uint32_t up = 0;
    for (const NodeId owner : before.Owners(partition)) {
      if (std::ranges::count(gone, owner) > 0) continue;
      if (is_up(owner)) {
        ++up;
      } else {
        down.push_back(owner);
      }
    }
    awaited.without_copy += up == 0 && down.empty() ? 1 : 0;
    if (down.empty()) continue;
    for (const NodeId owner : after.Owners(partition)) {
      const bool stays = before.Owns(owner, partition);
      if (stays && after.replicas() >= before.replicas()) continue;
      const uint32_t others_up = up - (stays && is_up(owner) ? 1 : 0);
      if (others_up > before.replicas() / 2) continue;
      ++awaited.blocked[owner];
      for (const NodeId id : down) awaited.names[id] = before.Find(id)->name;
    }
  }
  return awaited;
}

}  // namespace dovetail::replica

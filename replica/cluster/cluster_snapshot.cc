#include "replica/cluster/cluster_snapshot.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/text.h"

namespace dovetail::replica {

bool ClusterSnapshot::IsExcluded(NodeId node) const {
  const NodeReport& report = nodes.at(node);
  // A drain continues on a new disk.
  return config.autopilot.Excludes(node, report.disk, report.in_ring) ||
         (report.new_disk &&
          config.autopilot.Excludes(node, config.ring->voted()->DiskOf(node),
                                    report.in_ring));
}

std::string ClusterSnapshot::Names(const std::vector<NodeId>& ids) const {
  constexpr size_t kShownMax = 5;
  std::vector<std::string> names;
  names.reserve(ids.size());
  for (const NodeId id : ids)
    names.push_back(crdt::Word(nodes.at(id).member.name));
  std::ranges::sort(names);
  if (names.size() <= kShownMax) return absl::StrJoin(names, ", ");
  names.resize(kShownMax);
  return absl::StrCat(absl::StrJoin(names, ", "), " and ",
                      ids.size() - kShownMax, " more");
}

}  // namespace dovetail::replica

// Previous owners that are down and hold up a change of the ring: a new owner
// needs to hear from a majority of the previous ones (repair/filling.h).
#ifndef DOVETAIL_REPLICA_CLUSTER_AWAITED_OWNERS_H_
#define DOVETAIL_REPLICA_CLUSTER_AWAITED_OWNERS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "replica/cluster/ring.h"
#include "replica/ids.h"

namespace dovetail::replica {

struct AwaitedOwners {
  std::map<NodeId, std::string> names;
  // By new owner, how many of its partitions cannot become complete.
  std::map<NodeId, uint32_t> blocked;
  // Partitions of which every previous owner is in `gone`.
  uint32_t without_copy = 0;

  // For operators, with the remedy. Requires: `names` is not empty.
  std::string Describe() const;
};

// `gone`: previous owners whose disks were declared lost.
AwaitedOwners FindAwaitedOwners(const Ring& before, const Ring& after,
                                const std::vector<NodeId>& gone,
                                absl::FunctionRef<bool(NodeId)> is_up);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_AWAITED_OWNERS_H_

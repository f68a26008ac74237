// In whose name a change of the cluster's configuration is stamped.
//
// A stamp claims that its table has seen all earlier ones of its author
// (seen_stamps.h). A node cannot claim that: its disk may be new, or from a
// backup, or have missed the last change. In the node's name, a change would
// delete everywhere what the node has forgotten, or count as deleted itself.
// So the author is the process, which forgets nothing.
#ifndef DOVETAIL_REPLICA_CLUSTER_STAMP_AUTHOR_H_
#define DOVETAIL_REPLICA_CLUSTER_STAMP_AUTHOR_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "replica/ids.h"
#include "replica/splitmix.h"

namespace dovetail::replica {

// A table keeps its authors for ever, kMembersMax at most. From so many on, a
// node that every member has reminded of its past stamps in its own name.
inline constexpr size_t kStampAuthorsMany = kMembersMax / 4;

struct StampAuthor {
  // The node itself.
  StampAuthor(NodeId at) : node(at), id(at) {}
  // The process of the node that drew `seed`. Ids of nodes are hashes of 64
  // bits, so it is close enough to its node's to keep their order.
  StampAuthor(NodeId at, uint64_t seed)
      : node(at),
        id{Index(at) + std::min(~Index(at), SplitMix(seed).Next() >> 24)} {}

  NodeId node;
  NodeId id;  // in its stamps; never less than `node`
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_STAMP_AUTHOR_H_

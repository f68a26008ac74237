// What a node's control plane tells each of its shards.
#ifndef DOVETAIL_REPLICA_SHARD_CONTROL_INPUT_H_
#define DOVETAIL_REPLICA_SHARD_CONTROL_INPUT_H_

#include <memory>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "replica/bucket_properties.h"
#include "replica/cluster_flags.h"
#include "replica/ownership/placement.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/query/index_definition.h"

namespace dovetail::replica {

struct ShardControl {
  struct PeerChange {
    NodeId peer{};
    bool up = false;
    crdt::ActorId incarnation{};
  };
  struct NewPlacement {
    std::shared_ptr<const Placement> placement;
    RingStamp ring;
  };
  struct NewBuckets {
    std::shared_ptr<const BucketDefaults> buckets;
  };
  struct NewIndexes {
    std::vector<IndexDefinition> indexes;
  };
  struct NewFlags {
    ClusterFlags flags;
  };
  struct PauseTransfers {
    bool paused = false;
  };
  struct Restoring {
    bool restoring = false;
  };
  struct RoundTrip {
    NodeId peer{};
    absl::Duration time;
  };
  using Any = std::variant<PeerChange, NewPlacement, NewBuckets, NewFlags,
                           PauseTransfers, RoundTrip, NewIndexes, Restoring>;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_CONTROL_INPUT_H_

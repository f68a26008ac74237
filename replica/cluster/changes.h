// What an operator wants changed, by the names that a client knows, and what a
// change would move. cluster_config.h has the same by ids and stamps.
#ifndef DOVETAIL_REPLICA_CLUSTER_CHANGES_H_
#define DOVETAIL_REPLICA_CLUSTER_CHANGES_H_

#include <cstdint>
#include <string>

#include "replica/bucket_properties.h"
#include "replica/cluster/cluster_config.h"
#include "replica/ids.h"

namespace dovetail::replica {

// What an operator wants of the properties of a bucket.
struct BucketChange {
  enum class Kind : uint8_t { kCreate, kUpdate, kDelete };
  Kind kind = Kind::kCreate;
  std::string bucket;
  BucketSettings settings;  // not of kDelete; others stay as they are
  friend bool operator==(const BucketChange&, const BucketChange&) = default;
};

// What an operator wants of a member.
struct NamedChange {
  ChangeKind kind = ChangeKind::kLeave;  // never kJoin
  std::string name;     // the member; of kReplicas: a region, or none
  std::string by;       // of kReplace: who takes its place
  uint32_t weight = 0;  // of kWeight; of kReplicas: N
  friend bool operator==(const NamedChange&, const NamedChange&) = default;
};

// What a change of the ring means for one node, in partitions.
struct NodeChange {
  NodeId id{};
  std::string name;
  uint32_t before = 0;
  uint32_t after = 0;
  uint32_t gained = 0;
  uint32_t lost = 0;
  friend bool operator==(const NodeChange&, const NodeChange&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CHANGES_H_

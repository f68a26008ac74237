// What this node and its peers have announced in their hellos: the features
// they support, and whether they are founders. Stored, so that a member that is
// down does not block a feature that it is known to support.
//
// A founder is a node that started on an empty disk and does not know of an
// existing cluster. A cluster is new if all its members are founders. A wiped
// node starts as a founder too, and resigns when it meets a member that is not
// one.
#ifndef DOVETAIL_REPLICA_CLUSTER_ANNOUNCEMENTS_H_
#define DOVETAIL_REPLICA_CLUSTER_ANNOUNCEMENTS_H_

#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "crdt/codec.h"
#include "replica/cluster/cluster_config.h"
#include "replica/features.h"
#include "replica/ids.h"

namespace dovetail::replica {

struct Announcement {
  FeatureSet features = FeatureSet::All();
  bool founder = false;
  uint64_t nonce = 0;  // its DiskId; 0: none
  // Of this node alone, and not sent: ClusterOrigin::replicas_goal.
  uint8_t replicas_goal = 0;
  friend bool operator==(const Announcement&, const Announcement&) = default;
};

class Announcements {
 public:
  // Replaces what `node` has announced before.
  void Record(NodeId node, Announcement announcement) {
    by_node_[node] = announcement;
  }
  // Forgets the nodes that are not present, previous or staged members.
  void KeepMembersOf(const ClusterConfig& config);

  // Nullopt: it has never been heard from.
  std::optional<Announcement> Of(NodeId node) const;
  // Those of `features` that `node` is known not to support.
  FeatureSet MissingAt(NodeId node, FeatureSet features) const;
  // Whether all `nodes`, given with their names, have announced `features`.
  // Errors: FailedPrecondition, which names those that have not.
  absl::Status CheckSupported(FeatureSet features,
                              const std::map<NodeId, std::string>& nodes) const;

  // Whether `ring` is known to belong to a cluster that existed before.
  bool IsExistingCluster(const RingSpec& ring) const;
  // Whether all its members have announced their disks.
  bool KnowsDisksOf(const RingSpec& ring) const;
  // The nonces of the first few members.
  OriginIds OriginIdsOf(const RingSpec& ring) const;

  // Grammar: docs/formats.md, "FEATURES".
  void AppendTo(crdt::Writer& out) const;
  static Announcements ReadFrom(crdt::Reader& in);

  friend bool operator==(const Announcements&, const Announcements&) = default;

 private:
  std::map<NodeId, Announcement> by_node_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_ANNOUNCEMENTS_H_

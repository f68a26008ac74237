// What the cluster state machine (cluster.h) tells the rest of its node.
#ifndef DOVETAIL_REPLICA_CLUSTER_CLUSTER_EVENTS_H_
#define DOVETAIL_REPLICA_CLUSTER_CLUSTER_EVENTS_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "crdt/json/schema.h"
#include "replica/access/rights.h"
#include "replica/bucket_properties.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/ring.h"
#include "replica/features.h"
#include "replica/ids.h"

namespace dovetail::replica {

struct ClusterEvent {
  // Who owns what has changed; also once at the start, and once more when all
  // owners have said that they are complete.
  struct NewRing {
    std::shared_ptr<const Ring> ring;
    RingLineage lineage;
    // The ring before, while partitions may be on their way from its owners;
    // and who of these have lost their disks.
    std::shared_ptr<const Ring> before;
    std::vector<NodeId> gone;
    std::optional<VotedRing> voted = std::nullopt;
  };
  // The properties of buckets have changed.
  struct NewBuckets {
    std::shared_ptr<const BucketDefaults> buckets;
  };
  // The secondary indexes have changed; at the start, if there ever were any.
  struct NewIndexes {
    std::vector<IndexDefinition> indexes;
  };
  // Who may do what has changed.
  struct NewRights {
    std::vector<RightsRule> rules;
  };
  // Transfers are to rest, or to go on; not said at the start unless they rest.
  struct PauseTransfers {
    bool paused = false;
  };
  // Whether any restore is unfinished has changed; at the start, if one is.
  struct Restoring {
    bool restoring = false;
  };
  // Also at the start, unless none is set.
  struct NewFlags {
    ClusterFlags flags;
  };
  // Repeated when a link comes up again.
  struct Reachable {
    NodeId node{};
  };
  struct Unreachable {
    NodeId node{};
  };
  // There is such a node, or it is at another address.
  struct KnownPeer {
    NodeId node{};
    std::string name;
    std::string peer_address;
  };
  // This node was meant to be in that cluster (ShouldAdopt). If it has no data,
  // it should start again on a new database with this configuration.
  struct Adopt {
    std::shared_ptr<const ClusterConfig> config;
    bool founder = false;
  };
  struct LogLine {
    std::string text;
  };
  using Any = std::variant<NewRing, NewBuckets, NewRights, PauseTransfers,
                           Reachable, Unreachable, KnownPeer, LogLine, NewFlags,
                           Adopt, NewIndexes, Restoring>;
};

// Turns changes of a configuration's settings into events.
class SettingsNotifier {
 public:
  // Appends an event for each that differs from the last call.
  void Notify(const ClusterConfig& config,
              std::vector<ClusterEvent::Any>& events);
  const std::string& schema_fault() const { return schema_fault_; }

 private:
  // Compiles those that are new.
  void SetSchemas(std::vector<SchemaDefinition> all,
                  std::vector<ClusterEvent::Any>& events);

  std::shared_ptr<const BucketDefaults> buckets_ =
      std::make_shared<const BucketDefaults>();
  std::vector<SchemaDefinition> schema_definitions_;
  std::map<std::string, std::shared_ptr<const BucketSchemas>> schemas_;
  std::map<std::string, crdt::JsonSchema> compiled_;  // by their text
  std::string schema_fault_;
  std::optional<std::vector<IndexDefinition>> indexes_;
  std::vector<RightsRule> rights_;
  bool paused_ = false;
  bool restoring_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CLUSTER_EVENTS_H_

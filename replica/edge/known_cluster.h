// What an edge remembers of its cluster and of its syncs.
// Grammar: docs/formats.md, "Edge replica".
#ifndef DOVETAIL_REPLICA_EDGE_KNOWN_CLUSTER_H_
#define DOVETAIL_REPLICA_EDGE_KNOWN_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/type.h"
#include "replica/origin/origin.h"
#include "replica/protocol/offline_info.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

struct KnownCluster {
  static constexpr size_t kTooLateListedMax = 100;

  std::string name;  // empty: not known
  OriginIds origin;  // likewise
  // During a move, until the edge has learnt the origin of its new cluster.
  OriginIds former_origin;
  DefaultTtls default_ttls;
  uint64_t last_sync_ms = 0;
  // Objects that the cluster expired before the write that kept them alive
  // arrived, until the program has been told: the first ones, and how many.
  std::set<crdt::ObjectId> too_late;
  uint64_t too_late_count = 0;

  // Learns the cluster of a node, if it is the edge's own or was restored from
  // that. Errors: FailedPrecondition; Unavailable if it cannot tell yet.
  absl::Status Accept(const std::string& its_name,
                      const std::optional<ClusterOrigin>& its_origin,
                      bool provisional);
  // Makes Accept take the next cluster, if it has that name or that is empty.
  void BeginMove(const std::string& new_name);
  void AddTooLate(const crdt::ObjectId& object);

  // Errors: of the storage; DataLoss.
  static absl::StatusOr<KnownCluster> Load(Storage& storage);
  absl::Status Save(Storage& storage) const;
  friend bool operator==(const KnownCluster&, const KnownCluster&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_KNOWN_CLUSTER_H_

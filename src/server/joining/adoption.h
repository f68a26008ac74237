// A node that founded a cluster by accident, as after a reinstall, moves to the
// one that it was meant for if it has no data (replica/cluster/admission.h).
#ifndef DOVETAIL_SRC_SERVER_JOINING_ADOPTION_H_
#define DOVETAIL_SRC_SERVER_JOINING_ADOPTION_H_

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/cluster/announcements.h"
#include "src/server/data/cluster_file.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

struct Adoption {
  replica::ClusterConfig config;
  bool founder = false;
  std::vector<replica::MemberRecord> peers = {};  // empty: keep the known ones
};

// For a node that has a cluster and also a `join` setting. Returns the cluster
// of those nodes if this one should move there. A node with other members stays
// with them, and so does any if `join` does not answer.
// Errors: FailedPrecondition if it is alone, and cannot move.
absl::StatusOr<std::optional<Adoption>> CheckJoinSetting(
    Config config, const ClusterState& state, bool founder, bool has_data);

// Removes the database, which must be closed and hold nothing: it has recorded
// its partitions as complete. Then replaces `state` and `announced`.
absl::Status Adopt(const Config& config, Adoption adoption, ClusterState& state,
                   replica::Announcements& announced);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_JOINING_ADOPTION_H_

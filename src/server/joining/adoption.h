// A node that founded a cluster by accident, as after a reinstall, moves to the
// one that it was meant for if it has no data (replica/cluster/admission.h).
#ifndef DOVETAIL_SRC_SERVER_JOINING_ADOPTION_H_
#define DOVETAIL_SRC_SERVER_JOINING_ADOPTION_H_

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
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
// with them. Errors: FailedPrecondition if it is alone, and cannot move;
// Unavailable if it is alone and empty, and `join` does not answer.
absl::StatusOr<std::optional<Adoption>> CheckJoinSetting(
    Config config, const ClusterState& state, bool founder, bool has_data);

// Longer than peers pause between two dials (PeerLinkOptions::backoff_max).
inline constexpr absl::Duration kFormerPeersWait = absl::Seconds(10);

// Whether a node without data may be the first node of a cluster that others
// have joined. They dial it, so it listens for them before it serves clients.
bool MayHaveFormerPeers(const Config& config, const ClusterState& state);
// The settings for that wait, with only the peer port at its address.
Config WithoutClientPorts(Config config);

// Removes the database, which must be closed and hold nothing: it has recorded
// its partitions as complete. Then replaces `state` and `announced`.
absl::Status Adopt(const Config& config, Adoption adoption, ClusterState& state,
                   replica::Announcements& announced);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_JOINING_ADOPTION_H_

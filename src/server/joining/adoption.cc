#include "src/server/joining/adoption.h"

#include <spdlog/spdlog.h>

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/cluster/admission.h"
#include "src/server/data/database_origin.h"
#include "src/server/joining/start.h"

namespace dovetail::server {

absl::StatusOr<std::optional<Adoption>> CheckJoinSetting(
    Config config, const ClusterState& state, bool founder, bool has_data) {
  const replica::Applicant self{state.self.id, config.node, state.config,
                                founder};
  const absl::StatusOr<ClusterView> view = AskSeeds(config);
  absl::Status same;
  if (view.ok()) {
    absl::StatusOr<ClusterState> theirs = JoinedState(config, *view);
    same = theirs.ok()
               ? CheckSameCluster(self, {view->node, view->node_name,
                                         theirs->config, view->provisional})
               : theirs.status();
    if (theirs.ok() && !same.ok() && !has_data && IsUnconfigured(self)) {
      return Adoption{std::move(theirs->config), view->provisional,
                      std::move(theirs->peers)};
    }
  }
  if (!view.ok() && state.peers.empty()) {
    // With its first write, it could never join.
    if (!has_data && IsUnconfigured(self))
      return absl::UnavailableError(
          absl::StrCat("join: ", view.status().message(),
                       "; start this node again when one of them is up"));
    spdlog::warn("join: {}; this node stays a cluster of its own",
                 std::string(view.status().message()));
    return std::nullopt;
  }
  if (same.ok()) {
    spdlog::info(
        "this node already belongs to cluster {}; `join` only helps to find "
        "members that have moved",
        config.cluster);
    return std::nullopt;
  }
  const std::string why = absl::StrCat("join: refused: ", same.message());
  if (state.peers.empty() || !config.restore.empty())
    return absl::FailedPreconditionError(why);
  spdlog::error("{}. This node stays in its own cluster", why);
  return std::nullopt;
}

bool MayHaveFormerPeers(const Config& config, const ClusterState& state) {
  return config.join.empty() && config.bootstrap_expect == 0 &&
         config.new_cluster.empty() && state.peers.empty() &&
         !net::IsLoopback(config.peer_endpoint);
}

Config WithoutClientPorts(Config config) {
  config.client_endpoint = {"127.0.0.1", 0};
  config.metrics_endpoint = config.http_endpoint = config.web_endpoint =
      config.redis_endpoint = config.redis_cluster_endpoint = std::nullopt;
  return config;
}

absl::Status Adopt(const Config& config, Adoption adoption, ClusterState& state,
                   replica::Announcements& announced) {
  spdlog::warn(
      "this node has no data, and joins the existing cluster {} instead of "
      "founding one; {}",
      config.cluster,
      config.members.size() > 1
          ? "replace `members` in its settings with `join`"
          : "it restarts with that cluster's ring");
  DOVETAIL_RETURN_IF_ERROR(RemoveDatabase(config.data_dir));
  state.config = std::move(adoption.config);
  if (!adoption.peers.empty()) state.peers = std::move(adoption.peers);
  ++state.incarnation;
  announced = FirstAnnouncements(config, adoption.founder);
  DOVETAIL_RETURN_IF_ERROR(
      SaveAnnouncements(config.data_dir, state.incarnation, announced));
  return SaveClusterState(config.data_dir, state);
}

}  // namespace dovetail::server

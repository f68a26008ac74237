// The first start of a node with `bootstrap_expect`: runs
// replica/cluster/rendezvous.h over the network.
#ifndef DOVETAIL_SRC_SERVER_JOINING_BOOTSTRAP_H_
#define DOVETAIL_SRC_SERVER_JOINING_BOOTSTRAP_H_

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "net/io/channel.h"
#include "src/server/data/cluster_file.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// Waits until this node finds a cluster or is to create one, and returns its
// configuration and peers. Meanwhile it answers probes.
// Errors: Cancelled (SIGTERM, SIGINT); Unavailable (a port); of JoinedState.
absl::StatusOr<ClusterState> Bootstrap(
    Config& config, const std::shared_ptr<net::Trust>& trust,
    const std::function<void(absl::string_view)>& log);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_JOINING_BOOTSTRAP_H_

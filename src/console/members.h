// A cluster's members, for the tools that inspect them.
#ifndef DOVETAIL_SRC_CONSOLE_MEMBERS_H_
#define DOVETAIL_SRC_CONSOLE_MEMBERS_H_

#include <memory>

#include "absl/status/statusor.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/ring.h"
#include "src/client/client.h"

namespace dovetail::console {

struct Survey {
  ClusterView view;
  replica::ClusterConfig config;  // has a ring
  std::shared_ptr<const replica::Ring> ring;

  // Null if the view lacks it.
  const net::ClusterMember* Find(replica::NodeId id) const;
};

// Reuses the ring of `earlier` if it is unchanged: a large one is slow to
// compute.
absl::StatusOr<Survey> SurveyOf(
    ClusterView view, std::shared_ptr<const replica::Ring> earlier = nullptr);
// Errors: PermissionDenied without `inspect`, instead of a reduced view.
absl::StatusOr<ClusterView> FetchWholeView(Client& client);
absl::StatusOr<Survey> FetchSurvey(Client& client);

// Errors: those of Client::Connect; Unavailable if another node responds.
absl::StatusOr<std::unique_ptr<Client>> ConnectToMember(
    const net::ClusterMember& member, ClientOptions options = {});

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_MEMBERS_H_

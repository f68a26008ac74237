// A cluster's members, for the tools that inspect them.
#ifndef DOVETAIL_SRC_CONSOLE_MEMBERS_H_
#define DOVETAIL_SRC_CONSOLE_MEMBERS_H_

#include <map>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "net/copy_census.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/ring.h"
#include "src/client/client.h"

namespace dovetail::console {

struct Survey {
  ClusterView view;
  replica::ClusterConfig config;  // has a ring
  std::shared_ptr<const replica::Ring> ring;
  net::CopyCensus copies;
  // Members whose client address does not lead to them, if that was tried.
  std::map<replica::NodeId, absl::Status> bad_addresses = {};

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

struct MemberClient {
  net::ClusterMember member;
  absl::StatusOr<std::unique_ptr<Client>> client;

  // Errors: also that of connecting.
  absl::StatusOr<net::MaintenanceReply> Maintain(
      const net::MaintenanceRequest& request) const;
};
// To the members of the ring, and to other reachable nodes, such as previous
// owners.
std::vector<MemberClient> ConnectToAll(const ClusterView& view,
                                       const ClientOptions& options);

inline constexpr size_t kMembersAskedAtOnce = 16;
// Calls `run` with 0 to `count` - 1 on that many threads.
void InParallel(size_t count, absl::FunctionRef<void(size_t)> run,
                size_t threads = kMembersAskedAtOnce);

// 0: unknown.
absl::Duration CertificateLifetime(const net::ClusterMember& member);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_MEMBERS_H_

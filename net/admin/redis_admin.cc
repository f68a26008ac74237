#include "net/admin/redis_admin.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "net/admin/cluster_view.h"
#include "net/peer/peer_link.h"

namespace dovetail::net {

void OpenForRedis(ClusterDriver& cluster, CommandPort& port,
                  std::function<void(absl::Status)> done) {
  if (cluster.cluster().config().additions == replica::Additions::kAll) {
    return done(absl::OkStatus());
  }
  const auto check_members = [&cluster] {
    return CheckAllKnow(
        cluster.cluster(), cluster.now(), "all that clients of Redis need",
        [&](replica::NodeId node) {
          return cluster.links().up(node) && cluster.links().knows(node).hll;
        });
  };
  if (absl::Status known = check_members(); !known.ok()) return done(known);
  const bool placed_by_slot = cluster.cluster().config().redis;
  auto open = [&cluster, check_members, done = std::move(done)](
                  const absl::StatusOr<std::string>& in_use) {
    if (!in_use.ok()) return done(in_use.status());
    if (!in_use->empty()) {
      return done(absl::FailedPreconditionError(
          absl::StrCat("bucket ", *in_use,
                       " holds objects, and its keys would be placed anew: "
                       "export it, delete "
                       "them, enable Redis, and load it again")));
    }
    if (absl::Status known = check_members(); !known.ok()) return done(known);
    done(cluster.Do([](replica::Cluster& its, absl::Duration now) {
      its.OpenForRedis(now);
      return absl::OkStatus();
    }));
  };
  placed_by_slot ? open(std::string())
                 : port.FindDatabaseInUse(std::move(open));
}

}  // namespace dovetail::net

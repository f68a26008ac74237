#include "net/admin/redis_admin.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/repeated_log.h"
#include "net/peer/peer_link.h"

namespace dovetail::net {
namespace {

// A member that is down may hold keys whose partition would change.
absl::Status CheckMembersUp(ClusterDriver& driver) {
  const replica::Cluster& cluster = driver.cluster();
  const replica::NodeId self = cluster.membership().self().info.id;
  for (const replica::RingMember& member : cluster.ring().spec().members) {
    if (member.id == self || driver.links().up(member.id)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("node ", Shown(member.name),
                     " cannot be reached; enabling Redis support changes key "
                     "placement, so all members must be up"));
  }
  return absl::OkStatus();
}

absl::Status EnableRedisFeatures(ClusterDriver& driver) {
  return driver.Do([](replica::Cluster& cluster, absl::Duration now) {
    return cluster.Enable(replica::kRedisFeatures, now);
  });
}

absl::Status EnableIfUnused(ClusterDriver& driver,
                            const absl::StatusOr<std::string>& in_use) {
  DOVETAIL_RETURN_IF_ERROR(in_use.status());
  if (!in_use->empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "bucket ", *in_use,
        " holds objects whose placement would change: export and delete them, "
        "enable Redis support, then import them again"));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckMembersUp(driver));
  return EnableRedisFeatures(driver);
}

}  // namespace

void OpenForRedis(ClusterDriver& cluster, CommandPort& port,
                  std::function<void(absl::Status)> done) {
  if (port.features().Has(replica::Feature::kRedis)) {
    return done(EnableRedisFeatures(cluster));
  }
  if (absl::Status up = CheckMembersUp(cluster); !up.ok()) return done(up);
  port.FindDatabaseInUse([&cluster, done = std::move(done)](
                             const absl::StatusOr<std::string>& in_use) {
    done(EnableIfUnused(cluster, in_use));
  });
}

}  // namespace dovetail::net

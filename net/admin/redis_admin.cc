#include "net/admin/redis_admin.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/repeated_log.h"

namespace dovetail::net {
namespace {

// A member that is down may hold keys whose partition would change.
absl::Status CheckMembersUp(ClusterDriver& driver) {
  const replica::Cluster& cluster = driver.cluster();
  const replica::NodeId self = cluster.membership().self().info.id;
  for (const replica::RingMember& member : cluster.ring().spec().members) {
    if (member.id == self || cluster.IsReachable(member.id)) continue;
    return absl::UnavailableError(
        absl::StrCat("node ", Shown(member.name),
                     " cannot be reached; enabling Redis support changes key "
                     "placement, so all members must be up"));
  }
  return absl::OkStatus();
}

}  // namespace

void RedisAdmin::Enable(absl::Duration deadline,
                        std::function<void(absl::Status)> done) {
  TryOnce([this, deadline, done = std::move(done)](const absl::Status& status) {
    if (!absl::IsUnavailable(status) || cluster_.now() >= deadline)
      return done(status);
    Retry(status, [this, deadline, done] { Enable(deadline, done); });
  });
}

void RedisAdmin::TryOnce(std::function<void(absl::Status)> done) {
  if (port_.is_enabled()) return done(absl::OkStatus());
  if (absl::Status up = CheckMembersUp(cluster_); !up.ok()) return done(up);
  port_.FindDatabaseInUse([weak = weak_from_this(), done = std::move(done)](
                              const absl::StatusOr<std::string>& in_use) {
    if (const auto self = weak.lock()) done(self->EnableIfUnused(in_use));
  });
}

absl::Status RedisAdmin::EnableIfUnused(
    const absl::StatusOr<std::string>& in_use) {
  // Another node has enabled it meanwhile, and its clients may have written.
  if (port_.is_enabled()) return absl::OkStatus();
  if (!in_use.ok()) return absl::UnavailableError(in_use.status().message());
  if (!in_use->empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "bucket ", *in_use,
        " holds objects whose placement Redis support would change: export and "
        "delete them, and import them again once it is enabled"));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckMembersUp(cluster_));
  return cluster_.Do([](replica::Cluster& cluster, absl::Duration now) {
    cluster.EnableRedis(now);
    return absl::OkStatus();
  });
}

void RedisAdmin::KeepTrying() {
  TryOnce([this](const absl::Status& status) {
    if (status.ok()) return;
    port_.SetObstacle(status);
    Retry(status, [this] { KeepTrying(); });
  });
}

void RedisAdmin::Retry(const absl::Status& failure,
                       std::function<void()> task) {
  // Every attempt lists 16 buckets on all members, unless one is down.
  absl::Duration pause = absl::Milliseconds(100);
  if (CheckMembersUp(cluster_).ok())
    pause = absl::IsUnavailable(failure) ? absl::Milliseconds(500)
                                         : absl::Seconds(5);
  loop_.After(pause, [weak = weak_from_this(), task = std::move(task)] {
    if (const auto self = weak.lock()) task();
  });
}

}  // namespace dovetail::net

#include "replica/requests/request_checks.h"

#include <string>
#include <variant>

#include "crdt/check.h"
#include "crdt/condition.h"
#include "crdt/operation.h"
#include "replica/hash.h"
#include "replica/requests/redis_buckets.h"

namespace dovetail::replica {
namespace {

absl::Status CheckBucket(const std::string& bucket) {
  if (bucket != kIntentBucket) return absl::OkStatus();
  return absl::InvalidArgumentError("this bucket name is reserved");
}

absl::Status CheckObject(const ClusterFlags& cluster,
                         const crdt::ObjectId& object) {
  DOVETAIL_RETURN_IF_ERROR(CheckBucket(object.bucket));
  if (cluster.complete || object.type != crdt::Type::kJson)
    return absl::OkStatus();
  return NeedsCompleteConfig("documents");
}

absl::Status CheckBody(const ClusterFlags& cluster, const WriteRequest& write) {
  if (!cluster.complete && write.IsConditional())
    return NeedsCompleteConfig("conditions");
  if (write.offline && crdt::HasConditions(write.operations))
    return absl::InvalidArgumentError(
        "an offline write cannot have conditions");
  for (const crdt::Operation& operation : write.operations)
    DOVETAIL_RETURN_IF_ERROR(CheckObject(cluster, operation.object));
  return cluster.redis ? CheckRedisBuckets(write) : absl::OkStatus();
}

absl::Status CheckBody(const ClusterFlags& cluster, const ReadRequest& read) {
  DOVETAIL_RETURN_IF_ERROR(CheckObject(cluster, read.spec.object));
  return cluster.redis && read.session
             ? CheckNotRedisBucket(read.spec.object.bucket)
             : absl::OkStatus();
}

absl::Status CheckBody(const ClusterFlags& cluster, const ListRequest& list) {
  if (!cluster.complete && list.index) return NeedsCompleteConfig("queries");
  return CheckBucket(list.bucket);
}

}  // namespace

absl::Status CheckRequest(const ClusterFlags& cluster,
                          const ClientRequest& request) {
  return std::visit([&](const auto& body) { return CheckBody(cluster, body); },
                    request.body);
}

absl::Status CheckRequest(const ClusterFlags& cluster, const FollowAsk& ask) {
  for (const Subscription& subscription : ask.subscriptions) {
    DOVETAIL_RETURN_IF_ERROR(CheckBucket(subscription.bucket));
    if (cluster.redis)
      DOVETAIL_RETURN_IF_ERROR(CheckNotRedisBucket(subscription.bucket));
  }
  // Last, because an edge of 0.4.0 falls back to version 1 after any of the
  // errors above, and would otherwise hide the reason.
  if (!ask.is_version_1) return absl::OkStatus();
  return absl::UnavailableError(
      "this edge or client uses version 1 of `follow`, which is no longer "
      "served; upgrade it to release 0.4.0 or later");
}

}  // namespace dovetail::replica

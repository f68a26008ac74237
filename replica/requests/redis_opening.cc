#include "replica/requests/redis_opening.h"

#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/operation.h"
#include "replica/command_request.h"
#include "replica/hash.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

absl::Status NoStringsYet() {
  return absl::InvalidArgumentError(
      "this cluster has no strings yet; once all nodes run this release, an "
      "admin can add them: dovetail cluster enable-redis");
}

absl::Status CheckKnown(const ShardCore& core, crdt::Type of_object) {
  const bool hll = of_object == crdt::Type::kHll;
  if (of_object <= crdt::Type::kString ||
      core.additions >= (hll ? Additions::kHll : Additions::kLists)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "this cluster has no ", hll ? "HyperLogLogs" : "sorted sets and lists",
      " yet; once all nodes run this release, an admin can add them: dovetail "
      "cluster enable-redis"));
}

// Nodes put a parcel where its label says, with nobody's rights.
absl::Status CheckNoParcel(const ShardCore& core,
                           const crdt::Operation& operation) {
  if (core.additions < Additions::kHll || !IsParcel(operation.object.key) ||
      !IsRedisBucket(operation.object.bucket) ||
      operation.verb == crdt::Verb::kDelete) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("in a database of Redis, keys that begin with ",
                   kParcelPrefix, " are the nodes' own"));
}

absl::Status CheckNoDatabase(const std::string& bucket) {
  if (!IsRedisBucket(bucket)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "bucket ", bucket,
      " is a database of Redis: sessions, operation ids, watches and edges do "
      "not work there"));
}

absl::Status Check(const ShardCore& core, const WriteRequest& write) {
  const bool opened = core.redis;
  for (const crdt::Operation& operation : write.operations) {
    DOVETAIL_RETURN_IF_ERROR(CheckKnown(core, operation.object.type));
    DOVETAIL_RETURN_IF_ERROR(CheckNoParcel(core, operation));
    if (!opened && crdt::NamesString(operation)) return NoStringsYet();
    if (opened && (write.id || write.session)) {
      DOVETAIL_RETURN_IF_ERROR(CheckNoDatabase(operation.object.bucket));
    }
  }
  return absl::OkStatus();
}

absl::Status Check(const ShardCore& core, const ReadRequest& read) {
  const crdt::ReadSpec& spec = read.spec;
  DOVETAIL_RETURN_IF_ERROR(CheckKnown(core, spec.object.type));
  if (core.redis) {
    return read.session ? CheckNoDatabase(spec.object.bucket)
                        : absl::OkStatus();
  }
  const bool string =
      crdt::NamesString(spec.object, spec.fields) ||
      (spec.after_field && spec.after_field->type == crdt::Type::kString);
  return string ? NoStringsYet() : absl::OkStatus();
}

absl::Status Check(const ShardCore& core, const ListRequest& list) {
  if (!list.after) return absl::OkStatus();
  if (list.after->type == crdt::Type::kString && !core.redis)
    return NoStringsYet();
  return CheckKnown(core, list.after->type);
}

}  // namespace

absl::Status CheckOpening(const ShardCore& core, const ClientRequest& request) {
  return std::visit([&](const auto& body) { return Check(core, body); },
                    request.body);
}

absl::Status CheckOpening(const ShardCore& core, const FollowAsk& ask) {
  if (!core.redis) return absl::OkStatus();
  for (const Subscription& subscription : ask.subscriptions) {
    DOVETAIL_RETURN_IF_ERROR(CheckNoDatabase(subscription.bucket));
  }
  return absl::OkStatus();
}

absl::Status JustOpened(const std::string& bucket) {
  if (!IsRedisBucket(bucket)) {  // no other keys ever move
    return absl::InvalidArgumentError(
        "the request names a key of another partition");
  }
  return WithRetryAfter(
      absl::UnavailableError("the cluster was opened for Redis just now, and "
                             "the key has another partition; try again"),
      absl::Milliseconds(10));
}

}  // namespace dovetail::replica

#include "replica/requests/redis_opening.h"

#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/operation.h"
#include "replica/hash.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

absl::Status NoStringsYet() {
  return absl::InvalidArgumentError(
      "this cluster has no strings yet; once all nodes run this release, an "
      "admin can add them: dovetail cluster enable-redis");
}

absl::Status CheckNoDatabase(const std::string& bucket) {
  if (!IsRedisBucket(bucket)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "bucket ", bucket,
      " is a database of Redis: sessions, operation ids, watches and edges do "
      "not work there"));
}

absl::Status Check(bool opened, const WriteRequest& write) {
  for (const crdt::Operation& operation : write.operations) {
    if (!opened && crdt::NamesString(operation)) return NoStringsYet();
    if (opened && (write.id || write.session)) {
      DOVETAIL_RETURN_IF_ERROR(CheckNoDatabase(operation.object.bucket));
    }
  }
  return absl::OkStatus();
}

absl::Status Check(bool opened, const ReadRequest& read) {
  const crdt::ReadSpec& spec = read.spec;
  if (opened) {
    return read.session ? CheckNoDatabase(spec.object.bucket)
                        : absl::OkStatus();
  }
  const bool string =
      crdt::NamesString(spec.object, spec.fields) ||
      (spec.after_field && spec.after_field->type == crdt::Type::kString);
  return string ? NoStringsYet() : absl::OkStatus();
}

absl::Status Check(bool opened, const ListRequest& list) {
  const bool string = list.after && list.after->type == crdt::Type::kString;
  return string && !opened ? NoStringsYet() : absl::OkStatus();
}

}  // namespace

absl::Status CheckOpening(const ShardCore& core, const ClientRequest& request) {
  return std::visit([&](const auto& body) { return Check(core.redis, body); },
                    request.body);
}

absl::Status CheckOpening(const ShardCore& core, const FollowAsk& ask) {
  if (!core.redis) return absl::OkStatus();
  for (const Subscription& subscription : ask.subscriptions) {
    DOVETAIL_RETURN_IF_ERROR(CheckNoDatabase(subscription.bucket));
  }
  return absl::OkStatus();
}

absl::Status JustOpened() {
  return WithRetryAfter(
      absl::UnavailableError("the cluster was opened for Redis just now, and "
                             "the key has another partition; try again"),
      absl::Milliseconds(10));
}

}  // namespace dovetail::replica

#include "replica/requests/redis_buckets.h"

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/operation.h"
#include "replica/hash.h"
#include "replica/protocol/command_request.h"
#include "replica/retry_after.h"

namespace dovetail::replica {

absl::Status CheckNotRedisBucket(const std::string& bucket) {
  if (!IsRedisBucket(bucket)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "bucket ", bucket,
      " is a Redis database: sessions, operation ids, watches and edges do "
      "not work there"));
}

absl::Status CheckRedisBuckets(const WriteRequest& write) {
  for (const crdt::Operation& operation : write.operations) {
    const crdt::ObjectId& object = operation.object;
    if (!IsRedisBucket(object.bucket)) continue;
    // The commands of a sloppy database would not wait for its intent.
    if (write.IsConditional()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "bucket ", object.bucket,
          " is a Redis database; use WATCH or a script there instead of "
          "conditions"));
    }
    // Nodes deliver a parcel without checking anybody's permissions.
    if (IsParcel(object.key) && operation.verb != crdt::Verb::kDelete) {
      return absl::InvalidArgumentError(
          absl::StrCat("in a Redis database, keys that begin with ",
                       kParcelPrefix, " are reserved"));
    }
    if (write.id || write.session) return CheckNotRedisBucket(object.bucket);
  }
  return absl::OkStatus();
}

absl::Status KeyHasMoved(const std::string& bucket) {
  if (!IsRedisBucket(bucket)) {  // no other keys ever move
    return absl::InvalidArgumentError(
        "the request names a key of another partition");
  }
  return WithRetryAfter(
      absl::UnavailableError(
          "Redis support has just been enabled, and "
          "the key has moved to another partition; try again"),
      absl::Milliseconds(10));
}

}  // namespace dovetail::replica

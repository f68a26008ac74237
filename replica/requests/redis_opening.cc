#include "replica/requests/redis_opening.h"

#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/condition.h"
#include "crdt/operation.h"
#include "replica/hash.h"
#include "replica/protocol/command_request.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

bool HasRedis(const ShardCore& core) {
  return core.features.Has(Feature::kRedis);
}

bool HasStrings(const ShardCore& core) {
  return HasRedis(core) || core.features.Has(Feature::kStrings);
}

absl::Status NotEnabled(crdt::Type type) {
  return absl::InvalidArgumentError(absl::StrCat(
      "the type ", crdt::TypeName(type),
      " is not enabled in this cluster yet. In a new cluster, start all first "
      "members; after an upgrade, run `dovetail cluster upgrade finish`"));
}

absl::Status NoStringsYet() { return NotEnabled(crdt::Type::kString); }

// Whether all nodes can store the type.
bool IsEnabled(const ShardCore& core, crdt::Type type) {
  using crdt::Type;
  switch (type) {
    case Type::kRegister:
    case Type::kMultiValue:
    case Type::kSet:
    case Type::kRemoveSet:
    case Type::kGrowSet:
    case Type::kEnableFlag:
    case Type::kDisableFlag:
    case Type::kCounter:
    case Type::kMap:
    case Type::kExpiry:
      break;
    case Type::kString:
      return HasStrings(core);
    case Type::kSortedSet:
    case Type::kList:
    case Type::kScore:
      return core.features.Has(Feature::kLists);
    case Type::kHll:
      return core.features.Has(Feature::kHll);
    case Type::kJson:
      return core.features.Has(Feature::kJson);
  }
  return true;
}

absl::Status CheckKnown(const ShardCore& core, crdt::Type of_object) {
  return IsEnabled(core, of_object) ? absl::OkStatus() : NotEnabled(of_object);
}

// Nodes put a parcel where its label says, with nobody's rights.
absl::Status CheckNoParcel(const ShardCore& core,
                           const crdt::Operation& operation) {
  if (!HasRedis(core) || !core.features.Has(Feature::kHll) ||
      !IsParcel(operation.object.key) ||
      !IsRedisBucket(operation.object.bucket) ||
      operation.verb == crdt::Verb::kDelete) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("in a Redis database, keys that begin with ", kParcelPrefix,
                   " are reserved"));
}

absl::Status CheckNoDatabase(const std::string& bucket) {
  if (!IsRedisBucket(bucket)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "bucket ", bucket,
      " is a Redis database: sessions, operation ids, watches and edges do "
      "not work there"));
}

absl::Status CheckNotReserved(const std::string& bucket) {
  if (bucket != kIntentBucket) return absl::OkStatus();
  return absl::InvalidArgumentError("this bucket name is reserved");
}

absl::Status CheckConditional(const ShardCore& core,
                              const WriteRequest& write) {
  if (!core.features.Has(Feature::kConditions))
    return NotEnabledYet("conditions");
  if (write.offline && crdt::HasConditions(write.operations))
    return absl::InvalidArgumentError(
        "an offline write cannot have conditions");
  for (const crdt::Operation& operation : write.operations) {
    // Commands would not wait for its intent.
    if (!HasRedis(core) || !IsRedisBucket(operation.object.bucket)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "bucket ", operation.object.bucket,
        " is a Redis database; use WATCH or a script there instead of "
        "conditions"));
  }
  return absl::OkStatus();
}

absl::Status Check(const ShardCore& core, const WriteRequest& write) {
  if (write.IsConditional())
    DOVETAIL_RETURN_IF_ERROR(CheckConditional(core, write));
  for (const crdt::Operation& operation : write.operations) {
    DOVETAIL_RETURN_IF_ERROR(CheckNotReserved(operation.object.bucket));
    DOVETAIL_RETURN_IF_ERROR(CheckKnown(core, operation.object.type));
    DOVETAIL_RETURN_IF_ERROR(CheckNoParcel(core, operation));
    if (!HasStrings(core) && crdt::NamesString(operation))
      return NoStringsYet();
    if (HasRedis(core) && (write.id || write.session)) {
      DOVETAIL_RETURN_IF_ERROR(CheckNoDatabase(operation.object.bucket));
    }
  }
  return absl::OkStatus();
}

absl::Status Check(const ShardCore& core, const ReadRequest& read) {
  const crdt::ReadSpec& spec = read.spec;
  DOVETAIL_RETURN_IF_ERROR(CheckNotReserved(spec.object.bucket));
  DOVETAIL_RETURN_IF_ERROR(CheckKnown(core, spec.object.type));
  if (HasRedis(core)) {
    return read.session ? CheckNoDatabase(spec.object.bucket)
                        : absl::OkStatus();
  }
  const bool string =
      crdt::NamesString(spec.object, spec.fields) ||
      (spec.after_field && spec.after_field->type == crdt::Type::kString);
  return string && !HasStrings(core) ? NoStringsYet() : absl::OkStatus();
}

absl::Status Check(const ShardCore& core, const ListRequest& list) {
  DOVETAIL_RETURN_IF_ERROR(CheckNotReserved(list.bucket));
  if (list.NeedsQueries() && !core.features.Has(Feature::kQueries))
    return NotEnabledYet("indexes and key ranges");
  if (!list.after) return absl::OkStatus();
  return CheckKnown(core, list.after->type);
}

}  // namespace

absl::Status CheckOpening(const ShardCore& core, const ClientRequest& request) {
  return std::visit([&](const auto& body) { return Check(core, body); },
                    request.body);
}

absl::Status CheckOpening(const ShardCore& core, const FollowAsk& ask) {
  for (const Subscription& subscription : ask.subscriptions) {
    DOVETAIL_RETURN_IF_ERROR(CheckNotReserved(subscription.bucket));
    if (HasRedis(core))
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
      absl::UnavailableError(
          "Redis support has just been enabled, and "
          "the key has moved to another partition; try again"),
      absl::Milliseconds(10));
}

}  // namespace dovetail::replica

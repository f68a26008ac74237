#include "replica/requests/bucket_defaults.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/json/mutators.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/requests/replica_set.h"
#include "replica/store/removals.h"

namespace dovetail::replica {
namespace {

const BucketProperties& PropertiesIn(const ShardCore& core,
                                     const std::string& bucket) {
  static const BucketProperties none;
  const auto found = core.buckets->find(bucket);
  return found == core.buckets->end() ? none : found->second;
}

void Fill(const BucketProperties& bucket, RequestOptions& options) {
  if (options.read == Level{}) options.read = bucket.read;
  if (options.write == Level{}) options.write = bucket.write;
  if (options.quorums == Quorums::kDefault) options.quorums = bucket.quorums;
  if (!options.durability) options.durability = bucket.durability;
  if (options.timeout <= absl::ZeroDuration()) options.timeout = bucket.timeout;
}

size_t LongestValueOf(const crdt::Operation& operation) {
  if (operation.object.type == crdt::Type::kJson)
    return crdt::LongestJsonValue(operation);
  size_t longest = operation.value.size();
  for (const std::string& element : operation.elements) {
    longest = std::max(longest, element.size());
  }
  return longest;
}

absl::Status CheckNewValue(const std::string& name,
                           const BucketProperties& bucket, size_t longest) {
  if (bucket.over_quota) {
    return absl::ResourceExhaustedError(
        absl::StrCat("bucket ", crdt::QuoteJson(name), " exceeds its quota of ",
                     bucket.quota_bytes,
                     " bytes; delete objects, or raise it with `dovetail "
                     "bucket update --quota`"));
  }
  return CheckValueLength(name, bucket, longest);
}

absl::Status CheckSize(const BucketProperties& bucket,
                       const crdt::Operation& operation) {
  // What is to go may be longer: it was added before there was the limit.
  if ((!bucket.over_quota && bucket.value_bytes_max == 0) ||
      IsRemoval(operation))
    return absl::OkStatus();
  return CheckNewValue(operation.object.bucket, bucket,
                       LongestValueOf(operation));
}

// How many replicas a W wants of the partition. One that cannot be had wants
// the most, so that the request is told so.
uint32_t Wanted(const ShardCore& core, PartitionId partition,
                const Level& level) {
  const bool local = level == Level{} && core.options.local_writes;
  RequestOptions sloppy;  // a regional gap does not change the count
  sloppy.quorums = Quorums::kSloppy;
  const auto set =
      ReplicaSet::Resolve(core, partition, local ? Level::LocalQuorum() : level,
                          core.options.write_default, sloppy, "W");
  return set.ok() ? set->required() : std::numeric_limits<uint32_t>::max();
}

// What the buckets of a batch ask for together.
BucketProperties Strictest(const ShardCore& core, PartitionId partition,
                           const std::set<std::string>& buckets) {
  BucketProperties all;
  bool first = true;
  for (const std::string& name : buckets) {
    const BucketProperties& one = PropertiesIn(core, name);
    const auto rank = [&](const BucketProperties& bucket) {
      return std::make_pair(Wanted(core, partition, bucket.write),
                            bucket.write.kind);
    };
    const Quorums quorums = one.quorums == Quorums::kDefault
                                ? core.options.quorums_default
                                : one.quorums;
    if (first || rank(all) < rank(one)) all.write = one.write;
    if (first || quorums == Quorums::kStrict) all.quorums = quorums;
    const Durability durability =
        one.durability.value_or(core.options.durability_default);
    if (first || durability == Durability::kFsync) all.durability = durability;
    if (one.timeout > absl::ZeroDuration() &&
        (all.timeout == absl::ZeroDuration() || one.timeout < all.timeout)) {
      all.timeout = one.timeout;
    }
    first = false;
  }
  return all;
}

absl::Status ApplyToWrite(const ShardCore& core, const WriteRequest& write,
                          RequestOptions& options) {
  if (write.operations.empty()) return absl::OkStatus();
  const crdt::ObjectId& first = write.operations.front().object;
  std::set<std::string> buckets;  // stays empty for most, which use only one
  for (const crdt::Operation& operation : write.operations) {
    const std::string& bucket = operation.object.bucket;
    if (bucket != first.bucket) buckets.insert({first.bucket, bucket});
    if (write.offline && write.offline->was_refused) continue;
    DOVETAIL_RETURN_IF_ERROR(CheckSize(PropertiesIn(core, bucket), operation));
  }
  if (buckets.empty()) {
    Fill(PropertiesIn(core, first.bucket), options);
  } else {
    Fill(Strictest(core, core.PartitionOf(first.bucket, first.key), buckets),
         options);
  }
  return absl::OkStatus();
}

}  // namespace

RequestOptions DefaultsOf(const ShardCore& core, const std::string& bucket) {
  RequestOptions options;
  Fill(PropertiesIn(core, bucket), options);
  Fill({.read = {},
        .write = {},
        .quorums = core.options.quorums_default,
        .durability = {},
        .timeout = core.options.request_timeout_default},
       options);
  ApplyLocalDefaults(core.options, options);
  return options;
}

CommandOptions CommandDefaultsOf(const ShardCore& core,
                                 const std::string& bucket,
                                 PartitionId partition) {
  const BucketProperties& database = PropertiesIn(core, bucket);
  CommandOptions options{DefaultsOf(core, bucket)};
  options.is_linearizable = database.quorums != Quorums::kSloppy &&
                            (database.write == Level{} ||
                             Wanted(core, partition, database.write) >
                                 core.placement.Owners(partition).size() / 2);
  if (options.is_linearizable) options.quorums = Quorums::kStrict;
  return options;
}

absl::Status CheckValueSize(const BucketDefaults& buckets,
                            const crdt::Operation& operation) {
  const auto bucket = buckets.find(operation.object.bucket);
  return bucket == buckets.end() ? absl::OkStatus()
                                 : CheckSize(bucket->second, operation);
}

absl::Status CheckValueSize(const BucketDefaults& buckets,
                            const std::string& bucket, size_t bytes) {
  const auto found = buckets.find(bucket);
  return found == buckets.end() ? absl::OkStatus()
                                : CheckNewValue(bucket, found->second, bytes);
}

absl::Status CheckNewRemovals(const BucketDefaults& buckets,
                              Partition& partition, const WriteRequest& write) {
  if (write.offline && write.offline->was_refused) return absl::OkStatus();
  for (const crdt::Operation& one : write.operations) {
    if (one.verb != crdt::Verb::kRemove ||
        one.target_type() != crdt::Type::kRemoveSet)
      continue;
    const auto bucket = buckets.find(one.object.bucket);
    if (bucket == buckets.end() || !bucket->second.over_quota) continue;
    const crdt::Path set = crdt::Path::OfFields(one.fields);
    for (const std::string& element : one.elements) {
      DOVETAIL_ASSIGN_OR_RETURN(
          const crdt::Leaf held,
          partition.rows().objects().Get(one.object, set.Element(element)));
      if (held.empty())
        return CheckNewValue(bucket->first, bucket->second, element.size());
    }
  }
  return absl::OkStatus();
}

absl::Status ApplyBucketDefaults(const ShardCore& core,
                                 ClientRequest& request) {
  if (core.buckets->empty()) return absl::OkStatus();
  RequestOptions& options = request.options;
  if (const auto* write = std::get_if<WriteRequest>(&request.body)) {
    return ApplyToWrite(core, *write, options);
  }
  const auto* read = std::get_if<ReadRequest>(&request.body);
  Fill(PropertiesIn(core, read != nullptr
                              ? read->spec.object.bucket
                              : std::get<ListRequest>(request.body).bucket),
       options);
  return absl::OkStatus();
}

}  // namespace dovetail::replica

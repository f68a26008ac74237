// Where what a request leaves unsaid is filled in from its bucket: at the node
// that was asked, before anything else, so that whoever coordinates it is told.
#ifndef DOVETAIL_REPLICA_REQUESTS_BUCKET_DEFAULTS_H_
#define DOVETAIL_REPLICA_REQUESTS_BUCKET_DEFAULTS_H_

#include "absl/status/status.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// What the request says wins. A batch over several buckets has one quorum, the
// strictest that any of them asks for: the W with the most replicas, strict
// rather than sloppy, fsync rather than wal, the shortest deadline. A bucket
// that says nothing asks for the node's defaults.
//
// ResourceExhausted: a value or element is over its bucket's value_bytes_max.
absl::Status ApplyBucketDefaults(const ShardCore& core, ClientRequest& request);

// Of a request in `bucket` that says nothing: with quorums and a timeout.
RequestOptions DefaultsOf(const ShardCore& core, const std::string& bucket);
struct CommandOptions : RequestOptions {
  // Whether the writes go through intents (conditions/intent_proposer.h).
  bool is_linearizable = false;
};
// Of Redis commands in the database `bucket`. They are strict and linearizable,
// unless it asks for sloppy quorums or for a W below a majority.
CommandOptions CommandDefaultsOf(const ShardCore& core,
                                 const std::string& bucket,
                                 PartitionId partition);
// Errors: ResourceExhausted, over the value_bytes_max of its bucket.
absl::Status CheckValueSize(const BucketDefaults& buckets,
                            const crdt::Operation& operation);
absl::Status CheckValueSize(const BucketDefaults& buckets,
                            const std::string& bucket, size_t bytes);

// A removal from an rwset stays stored, so one of an element that was never
// added is new data. Errors: ResourceExhausted if its bucket is over its quota;
// those of reading the partition.
absl::Status CheckNewRemovals(const BucketDefaults& buckets,
                              Partition& partition, const WriteRequest& write);

// For the levels that neither the request nor its bucket sets.
inline void ApplyLocalDefaults(const ShardOptions& node,
                               RequestOptions& options) {
  if (node.local_reads && options.read == Level{})
    options.read = Level::LocalQuorum();
  if (node.local_writes && options.write == Level{})
    options.write = Level::LocalQuorum();
  if (!options.durability) options.durability = node.durability_default;
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_BUCKET_DEFAULTS_H_

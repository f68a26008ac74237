// The hashes that are fixed for ever, because placement and digests of every
// node must agree on them: XXH3-128, seed 0.
#ifndef DOVETAIL_REPLICA_HASH_H_
#define DOVETAIL_REPLICA_HASH_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "replica/ids.h"

namespace dovetail::replica {

Hash128 HashBytes(absl::string_view bytes);

// The hash that places (bucket, key): over the length-prefixed bucket and the
// key, or, where the key has a non-empty part between its first '{' and the
// next '}', over the bucket and that part alone, so that users can put keys
// together in one partition for a batch.
Hash128 HashKey(absl::string_view bucket, absl::string_view key);

// Whether a key, or every key with this prefix, is placed by such a part.
bool HasTag(absl::string_view key);

// The top log2(partitions) bits. Requires: `partitions` is a power of two.
PartitionId PartitionOfHash(const Hash128& hash, uint32_t partitions);
PartitionId PartitionOf(absl::string_view bucket, absl::string_view key,
                        uint32_t partitions);

// It has the intent record of each partition (commands/intent.h), and is
// closed to clients.
inline constexpr absl::string_view kIntentBucket{"\0intents", 8};

// The buckets "redis:0" to "redis:15" are the databases of Redis clients. Once
// a cluster is opened for these, their keys are placed `by_slot`: the top 14
// bits of the hash are the slot that Redis Cluster gives the key, so that a
// partition is a range of slots. Other buckets are placed as ever.
inline constexpr int kRedisDatabases = 16;
std::string RedisBucket(int database);
bool IsRedisBucket(absl::string_view bucket);
uint16_t SlotOf(absl::string_view key);
PartitionId PartitionOf(absl::string_view bucket, absl::string_view key,
                        uint32_t partitions, bool by_slot);
// The hash by which `partition` keeps the key: HashKey if that puts it there,
// else the one by slot. So what a replica holds does not depend on whether it
// has heard of the opening. If neither puts it there, the result says so.
Hash128 HashKeyIn(absl::string_view bucket, absl::string_view key,
                  PartitionId partition, uint32_t partitions);

// Whom a name means: the high half of the hash of the length-prefixed names of
// the cluster and of the node, or the low one in place of a 0, or else 1.
NodeId NodeIdOf(absl::string_view cluster, absl::string_view node);

// Addition and subtraction modulo 2^128. Sums, not XOR: equal hashes must not
// cancel.
Hash128 Add(const Hash128& a, const Hash128& b);
Hash128 Subtract(const Hash128& a, const Hash128& b);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_HASH_H_

// Measures a bucket on one node, at no cost to writes. It counts the bucket's
// entries in the key index, and reads the rows of all objects or, if there are
// many, of a sample. Hidden objects (keys.h) count only with their bytes.
#ifndef DOVETAIL_REPLICA_STORE_BUCKET_SIZE_H_
#define DOVETAIL_REPLICA_STORE_BUCKET_SIZE_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "crdt/leaf.h"
#include "replica/shard/shard_stats.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

struct BucketSizeRequest {
  std::string bucket;
  std::vector<bool> partitions;  // one for each: whether it counts
  bool by_slot = false;          // as in PartitionOf
};

// Errors: those of the storage; Cancelled once `stop` returns true.
absl::StatusOr<BucketSize> MeasureBucket(Storage& storage,
                                         const BucketSizeRequest& request,
                                         absl::FunctionRef<bool()> stop);

// Up to `max` hidden objects with keys that begin with `prefix`, in order. Some
// may have become visible or been deleted. Errors: those of the storage.
absl::StatusOr<std::vector<crdt::ObjectId>> ListHidden(
    Storage& storage, const std::string& bucket, const std::string& prefix,
    const std::optional<crdt::ObjectId>& after, size_t max);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_BUCKET_SIZE_H_

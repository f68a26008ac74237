// Which writes get their bucket's default TTL. Nodes and edges share the rule.
#ifndef DOVETAIL_REPLICA_PARTITION_DEFAULT_TTL_H_
#define DOVETAIL_REPLICA_PARTITION_DEFAULT_TTL_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/types/span.h"
#include "crdt/operation.h"
#include "replica/bucket_properties.h"

namespace dovetail::replica {

// In milliseconds; 0: its bucket has none.
uint64_t DefaultTtlOf(const BucketDefaults& buckets,
                      const crdt::ObjectId& object);

// Whether it may leave something where nothing was.
bool CanBegin(const crdt::Operation& operation);
// Such a write removes the time that was there, and may bring one.
bool ReplacesTime(const crdt::Operation& operation);
// The objects that the batch removes, with their times, and then writes again.
std::set<crdt::ObjectId> RecreatedIn(
    absl::Span<const crdt::Operation> operations);
// Whether the batch does either in a bucket with a default TTL.
bool RestartsDefaultTtl(absl::Span<const crdt::Operation> operations,
                        const BucketDefaults& buckets);
// Such a write leaves nothing of the old value, so it need not know whether
// that has expired.
bool ReplacesObject(const crdt::Operation& operation);

// For each object that the batch may create without setting its expiry, the
// index of the first such operation. The default applies if the object does not
// exist, if that operation ReplacesTime(), or if the batch recreates it.
std::vector<size_t> DefaultTtlCandidates(
    absl::Span<const crdt::Operation> operations,
    const std::vector<bool>& not_observed);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_DEFAULT_TTL_H_

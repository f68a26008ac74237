// The properties of all buckets, as a value that gossip spreads with the
// cluster's configuration: what does a cluster agree on that never votes?
//
// An observed-remove map, as all data here (seen_stamps.h). A change replaces
// the records that its node knew by one with all their properties, so changes
// made at once leave several; of these each property has the value that was
// written last. So
//   - two changes of different properties both hold,
//   - of two of the same property the later one does,
//   - a change that a deletion did not know of keeps the bucket's properties.
//
// Later is: by the clock of the node it was made at, but never before anything
// that node had heard of; at the same time, the greater node.
#ifndef DOVETAIL_REPLICA_CLUSTER_BUCKET_TABLE_H_
#define DOVETAIL_REPLICA_CLUSTER_BUCKET_TABLE_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "crdt/codec.h"
#include "replica/bucket_properties.h"
#include "replica/cluster/seen_stamps.h"
#include "replica/cluster/stamp.h"
#include "replica/cluster/stamp_author.h"
#include "replica/ids.h"

namespace dovetail::replica {

// Buckets with properties.
inline constexpr size_t kBucketsMax = 1024;
// With what was made apart at the same time: two halves of a cluster, each of
// which filled it up.
inline constexpr size_t kBucketRecordsMax = 2 * kBucketsMax;

struct BucketInfo {
  BucketSettings settings;  // those that are not 0
  Stamp changed;            // the last change
};

class BucketTable {
 public:
  struct Register {
    uint64_t value = 0;
    Stamp written;
    friend auto operator<=>(const Register&, const Register&) = default;
  };
  using Record = std::map<BucketProperty, Register>;
  using Key = std::pair<std::string, Stamp>;  // bucket first
  using Records = std::map<Key, Record>;

  // By `author`, whose clock says `wall_ms`; 0 takes a property back. Errors,
  // and nothing has changed: InvalidArgument (no name that a bucket may have, a
  // value that no property has), FailedPrecondition (it has properties already,
  // has none), ResourceExhausted (kBucketsMax, and of SeenStamps::Next).
  absl::Status Create(StampAuthor author, uint64_t wall_ms,
                      const std::string& bucket,
                      const BucketSettings& settings);
  absl::Status Update(StampAuthor author, uint64_t wall_ms,
                      const std::string& bucket,
                      const BucketSettings& settings);
  absl::Status Delete(const std::string& bucket);
  // Records beyond kBucketRecordsMax then count as deleted, the last names
  // first; returns how many.
  size_t Merge(const BucketTable& theirs);

  bool Has(const std::string& bucket) const;
  std::map<std::string, BucketInfo> All() const;
  size_t size() const;  // buckets
  // Nothing was ever in it.
  bool unused() const { return seen_.empty(); }
  const SeenStamps& seen() const { return seen_; }
  const Records& records() const { return records_; }

  friend bool operator==(const BucketTable&, const BucketTable&) = default;

 private:
  friend void AppendBuckets(crdt::Writer& out, const BucketTable& table);
  friend BucketTable ReadBuckets(crdt::Reader& in);
  absl::Status Put(StampAuthor author, uint64_t wall_ms,
                   const std::string& bucket, const BucketSettings& settings);
  // What the records of `bucket` say together.
  Record Joined(const std::string& bucket) const;
  void Erase(const std::string& bucket);

  Records records_;
  SeenStamps seen_;
};

// docs/formats.md, "Cluster configuration".
void AppendBuckets(crdt::Writer& out, const BucketTable& table);
BucketTable ReadBuckets(crdt::Reader& in);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_BUCKET_TABLE_H_

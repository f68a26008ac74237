// One of the busiest keys, partitions, buckets or identities of a node.
#ifndef DOVETAIL_REPLICA_MEASURE_TRAFFIC_ROW_H_
#define DOVETAIL_REPLICA_MEASURE_TRAFFIC_ROW_H_

#include <cstddef>
#include <cstdint>
#include <string>

namespace dovetail::replica {

// No prefix of a rule is longer, so who may read a key can still be told.
inline constexpr size_t kTrafficKeyBytesMax = 256;
inline constexpr size_t kTrafficRowsMax = 100;  // of each kind

struct TrafficRow {
  // The numbers are on the wire.
  enum class Kind : uint8_t { kKey, kPartition, kBucket, kIdentity };
  static constexpr size_t kKinds = 4;

  Kind kind = Kind::kKey;
  // The bucket, also of a key; the identity; or the partition's number.
  std::string name;
  std::string key = {};  // empty if the caller may not read it
  double reads = 0;      // a second, listings included
  double writes = 0;

  double requests() const { return reads + writes; }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_MEASURE_TRAFFIC_ROW_H_

// Cluster configurations that releases before 0.4.0 stored, or that 0.4.0
// stored before its features were enabled.
#ifndef DOVETAIL_REPLICA_MIGRATION_EARLIER_CONFIG_H_
#define DOVETAIL_REPLICA_MIGRATION_EARLIER_CONFIG_H_

#include <cstdint>

namespace dovetail::replica::migration {

// The feature bits that release 0.4.0 enables in a new cluster: 8, 10 to 13, 20
// to 22, 24, 27 to 31, 33, 34 and 37 to 40.
inline constexpr uint64_t kDefaultFeatureBits = 0x1e6'f970'3d00;

// Earlier releases enabled fewer of them, but always at the founding or later.
// A node that has only joined has none.
constexpr bool IsComplete(uint64_t feature_bits) {
  return (feature_bits & kDefaultFeatureBits) != 0;
}

// Releases 0.1.x had no origins and no feature bits, and no schemas or indexes
// that a node could lack. Any other node without an origin is a founder.
constexpr bool PredatesOrigins(bool has_origin, bool is_founder) {
  return !has_origin && !is_founder;
}

// The byte that marks a cluster with Redis support. The two lower values also
// said that some commands were disabled.
inline constexpr uint8_t kRedisTag = 0x54;
constexpr bool IsRedisTag(uint8_t byte) {
  return byte >= kRedisTag - 2 && byte <= kRedisTag;
}

}  // namespace dovetail::replica::migration

#endif  // DOVETAIL_REPLICA_MIGRATION_EARLIER_CONFIG_H_

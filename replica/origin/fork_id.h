// The origin IDs of a cluster that `--new-cluster` made from a copied volume.
// They are derived from the original's ID, so that the original recognizes the
// backups of any of its nodes.
#ifndef DOVETAIL_REPLICA_ORIGIN_FORK_ID_H_
#define DOVETAIL_REPLICA_ORIGIN_FORK_ID_H_

#include <algorithm>
#include <cstdint>

#include "replica/origin/origin.h"

namespace dovetail::replica {

// The upper half is random. The lower half counts up with each generation.
// Never 0.
inline uint64_t ForkId(uint64_t original, uint32_t random) {
  return uint64_t{random | 1} << 32 | static_cast<uint32_t>(original + 1);
}

// Also true of a copy of a copy, and of two copies of one cluster.
inline bool IsForkOf(uint64_t id, uint64_t original) {
  constexpr uint32_t kGenerationsMax = 16;
  return id != original &&
         static_cast<uint32_t>(id - original) <= kGenerationsMax;
}

// Whether both IDs are of one cluster or of its copies.
inline bool AreRelatedIds(uint64_t a, uint64_t b) {
  return a == b || IsForkOf(a, b) || IsForkOf(b, a);
}

// A fork's ID looks as random as its original's, so a fork also has this one.
// It is the greater, which keeps the origin's name.
inline uint64_t SecondForkId(uint64_t id) { return id + (uint64_t{1} << 32); }

// False for a fork that has only run release 0.3.0.
inline bool IsKnownFork(const OriginIds& ids) {
  return std::ranges::any_of(
      ids, [&](uint64_t id) { return ids.contains(SecondForkId(id)); });
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_ORIGIN_FORK_ID_H_

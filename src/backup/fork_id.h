// The origin ID of a cluster that `--new-cluster` made from a copied volume. It
// is derived from the original's ID, so that the original recognizes the
// backups of any of its nodes.
#ifndef DOVETAIL_SRC_BACKUP_FORK_ID_H_
#define DOVETAIL_SRC_BACKUP_FORK_ID_H_

#include <cstdint>

namespace dovetail::backup {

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

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_FORK_ID_H_

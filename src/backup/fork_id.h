// The origin ID of a cluster that `--new-cluster` made from a copied volume. It
// is derived from the original's ID, so that the original recognizes the
// backups of any of its nodes.
#ifndef DOVETAIL_SRC_BACKUP_FORK_ID_H_
#define DOVETAIL_SRC_BACKUP_FORK_ID_H_

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "replica/hash.h"

namespace dovetail::backup {

// The upper half is that of `random`. Never 0.
inline uint64_t ForkId(uint64_t original, uint64_t random) {
  const uint64_t upper = random >> 32;
  return upper << 32 |
         replica::HashBytes(absl::StrCat(original, " ", upper)).low >> 32 | 1;
}

inline bool IsForkOf(uint64_t id, uint64_t original) {
  return id == ForkId(original, id);
}

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_FORK_ID_H_

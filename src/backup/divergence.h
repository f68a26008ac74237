// Detects a backup whose cluster shares history with the target of a restore,
// but has gone its own way since. Its deletes and overwrites name events that
// the target has, so a restore would apply them there.
#ifndef DOVETAIL_SRC_BACKUP_DIVERGENCE_H_
#define DOVETAIL_SRC_BACKUP_DIVERGENCE_H_

#include <vector>

#include "absl/status/status.h"
#include "net/client_types.h"
#include "src/backup/restore_plan.h"

namespace dovetail::backup {

// Accepts the backups of `cluster` itself, of the clusters that it descends
// from, and of unrelated ones. Errors: FailedPrecondition, with the remedy.
absl::Status CheckNotDiverged(const std::vector<Source>& sources,
                              const net::ClusterView& cluster);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_DIVERGENCE_H_

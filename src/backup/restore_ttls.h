// An object has one TTL, so a TTL from a backup would also delete the values
// that the cluster has stored in that object without one. Before a restore
// sends anything, it therefore persists such objects, which overrides the
// backup's TTL on every replica.
#ifndef DOVETAIL_SRC_BACKUP_RESTORE_TTLS_H_
#define DOVETAIL_SRC_BACKUP_RESTORE_TTLS_H_

#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/backup/restore_plan.h"
#include "src/client/client.h"

namespace dovetail::backup {

// Pass all the backups of a restore in one call: values that one of them has
// restored would look like newer writes to another.
//
// Like the rest of a restore, it waits while the cluster is unavailable, and
// says so to `log`. It calls `connect` only if a backup has a TTL. Cost: a
// quorum read for each object with a TTL, except in buckets that are empty in
// the cluster.
absl::Status PersistNewerObjects(
    const std::vector<Source>& sources,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<Client>>()> connect,
    absl::FunctionRef<void(absl::string_view)> log);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_RESTORE_TTLS_H_

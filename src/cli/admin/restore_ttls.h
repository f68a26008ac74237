// An object has one TTL, so a TTL from a backup would also delete the values
// that the cluster has stored in that object without one. Before a restore
// sends anything, it therefore persists such objects, which overrides the
// backup's TTL on every replica.
#ifndef DOVETAIL_SRC_CLI_ADMIN_RESTORE_TTLS_H_
#define DOVETAIL_SRC_CLI_ADMIN_RESTORE_TTLS_H_

#include <memory>
#include <ostream>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/backup/restore_plan.h"
#include "src/client/client.h"

namespace dovetail::cli {

// Like the rest of a restore, it waits while the cluster is unavailable, and
// says so on `notes`. It calls `connect` only if a backup has a TTL. Cost: a
// quorum read for each object with a TTL, except in buckets that are empty in
// the cluster.
absl::Status PersistNewerObjects(
    const std::vector<backup::Source>& sources,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<Client>>()> connect,
    std::ostream& notes);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_RESTORE_TTLS_H_

// Leaves the marks of replica/origin/undelete_marks.h in a cluster, before an
// undelete gives it increments whose original events it lacks.
#ifndef DOVETAIL_SRC_CLI_BULK_UNDELETE_RECORD_H_
#define DOVETAIL_SRC_CLI_BULK_UNDELETE_RECORD_H_

#include <ostream>
#include <vector>

#include "absl/status/status.h"
#include "crdt/operation.h"
#include "src/backup/restore_plan.h"
#include "src/client/client.h"

namespace dovetail::cli {

// Whether an operation of an export may write a sum of increments.
bool MayWriteIncrements(const crdt::Operation& exported);

// Does nothing if the cluster has the backup's events, as after an accidental
// delete. Errors: Unavailable if only a member that is down may have them;
// PermissionDenied unless the client is an admin; those of ReadCopies and of
// the calls.
absl::Status RecordUndelete(Client& client,
                            const std::vector<backup::Source>& sources,
                            const backup::Coverage& coverage,
                            std::ostream& notes);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_UNDELETE_RECORD_H_

// Whether a backup needs a cluster that can suspend expiry while it arrives
// (replica/cluster/restore_table.h).
#ifndef DOVETAIL_SRC_BACKUP_EXPIRY_TIMES_H_
#define DOVETAIL_SRC_BACKUP_EXPIRY_TIMES_H_

#include "absl/status/statusor.h"
#include "src/backup/restore_plan.h"

namespace dovetail::backup {

// Whether an object has an expiry time, now or anywhere in the delta log. Cost:
// up to all of that log.
absl::StatusOr<bool> HasExpiryTimes(const Source& source);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_EXPIRY_TIMES_H_

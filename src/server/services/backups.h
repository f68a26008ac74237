// The part of dovetaild in restoring backups.
#ifndef DOVETAIL_SRC_SERVER_SERVICES_BACKUPS_H_
#define DOVETAIL_SRC_SERVER_SERVICES_BACKUPS_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/server/joining/start.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// The steps of `--restore`, in this order. Without it they do nothing.

// Sets the node's name and the number of partitions.
absl::Status FillInRestore(Config& config, const Known& known);
// Checks that the cluster can take the backup. Then protects newer writes from
// its TTLs, enables Redis if the backup had it, and restores permissions and
// bucket properties.
absl::Status PrepareRestore(const Config& config,
                            const std::function<void(absl::string_view)>& log);
// A restore that was interrupted continues with the copy that it has.
absl::Status CopyBackup(const Config& config);
// Right before the first data is sent.
absl::Status SuspendExpiry(const Config& config);
// Once the owners have the data, resumes expiry and admits the edges of the
// backup's cluster, which would otherwise drop what it does not have yet.
absl::Status FinishRestore(const Config& config);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SERVICES_BACKUPS_H_

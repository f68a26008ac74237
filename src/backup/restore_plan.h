// Which backups a restore covers, and whether it can work, before it begins.
#ifndef DOVETAIL_SRC_BACKUP_RESTORE_PLAN_H_
#define DOVETAIL_SRC_BACKUP_RESTORE_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/client_types.h"
#include "src/backup/backup.h"

namespace dovetail::backup {

struct Source {
  std::string directory;
  Origin origin;
  Settings settings;
};
// Errors: of ReadSettings.
absl::StatusOr<Source> ReadSource(const std::string& directory);

// Each path is a backup, or a directory with backups at any depth below it.
// Errors: of ReadSource, also for an incomplete one; FailedPrecondition if a
// directory has none, or those of several clusters.
absl::StatusOr<std::vector<Source>> FindSources(
    const std::vector<std::string>& paths);

// By their names, and by their origins if both have one.
bool AreOfOneCluster(const Source& a, const Source& b);

// Errors: FailedPrecondition, with the remedy.
absl::Status CheckRestorable(const std::vector<Source>& sources,
                             const net::ClusterView& cluster);

// Partitions that none of their nodes owned. 0 if they do not record that.
uint32_t CountUncovered(const std::vector<Source>& sources);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_RESTORE_PLAN_H_

// Which backups a restore covers, and whether it can work, before it begins.
#ifndef DOVETAIL_SRC_BACKUP_RESTORE_PLAN_H_
#define DOVETAIL_SRC_BACKUP_RESTORE_PLAN_H_

#include <cstdint>
#include <set>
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
  std::string label = {};  // for people
  // In a repository: the partitions in which it had caught up with a majority.
  std::set<replica::PartitionId> caught_up = {};
  // There, too: the repository, and a name that no other backup in it ever has.
  std::string repository = {};
  std::string unique_name = {};
};
// Errors: of ReadSettings.
absl::StatusOr<Source> ReadSource(const std::string& directory);

// The backups at or below `path`. If there is none, `path` itself, so that
// reading it says why.
absl::StatusOr<std::set<std::string>> FindBackups(const std::string& path);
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

struct Coverage {
  std::vector<replica::PartitionId> missing;  // no source has a complete copy
  std::vector<size_t> best;  // by partition: the source with the most of it
  std::vector<replica::PartitionId>
      divergent;  // others have writes that it lacks
};
// Requires: `sources` is not empty. Errors: of ReadCopies.
absl::StatusOr<Coverage> CoverageOf(const std::vector<Source>& sources);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_RESTORE_PLAN_H_

// `dovetail backup list`, `verify` and `prune`, which need no cluster.
#ifndef DOVETAIL_SRC_CLI_ADMIN_BACKUP_CATALOG_H_
#define DOVETAIL_SRC_CLI_ADMIN_BACKUP_CATALOG_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/backup/restore_plan.h"
#include "src/cli/commands.h"

namespace dovetail::cli {

struct CatalogOptions {
  std::string repository;                // of list and prune
  std::vector<std::string> directories;  // of verify
  std::vector<std::string> names;
  size_t keep = SIZE_MAX;
  bool partial = false;
};

Exit RunBackupList(const CatalogOptions& options, const Output& output);
Exit RunBackupVerify(const CatalogOptions& options, const Output& output);
Exit RunBackupPrune(const CatalogOptions& options, const Output& output);

absl::StatusOr<backup::Contents> VerifyWithProgress(
    const std::string& directory, const std::string& label,
    const Output& output);

struct CoveredCluster {
  std::vector<backup::Source> sources;
  backup::Coverage coverage;
};
// Groups backups by cluster. Errors: FailedPrecondition for partitions without
// a complete copy, which with `partial` only get a warning.
absl::StatusOr<std::vector<CoveredCluster>> CheckCoverage(
    const std::vector<backup::Source>& sources, bool partial,
    const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_BACKUP_CATALOG_H_

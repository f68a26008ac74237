// The node backups that a command works on. One from a repository becomes a
// temporary directory of symbolic links in the layout of backup.h, so that all
// commands read both kinds alike.
#ifndef DOVETAIL_SRC_BACKUP_BACKUP_SET_H_
#define DOVETAIL_SRC_BACKUP_BACKUP_SET_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/backup/repository.h"
#include "src/backup/restore_plan.h"

namespace dovetail::backup {

// Whether an error says nothing about the backup, because this process lacks a
// temporary directory, a permission, a lock or file descriptors.
bool IsFaultOfChecker(const absl::Status& error);

class BackupSet {
 public:
  BackupSet() = default;
  ~BackupSet();
  BackupSet(const BackupSet&) = delete;
  BackupSet& operator=(const BackupSet&) = delete;

  // `path` is as in FindSources, or a repository. `name` selects one of its
  // backups; by default the newest. Errors: of FindSources and Repository.
  absl::Status Add(const std::string& path, const std::string& name);
  // The repository must stay open while the set is used.
  absl::Status Add(const Repository& repository, const std::string& name,
                   const ClusterManifest& manifest);

  const std::vector<Source>& sources() const { return sources_; }
  // Rewrites an error so that it names the repository's files instead of the
  // links.
  absl::Status Explain(const absl::Status& error) const;

 private:
  absl::StatusOr<std::string> Link(const Repository& repository, Manifest node);

  std::vector<std::unique_ptr<Repository>> repositories_;
  std::vector<std::string> link_directories_;
  std::vector<Source> sources_;
};

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_BACKUP_SET_H_

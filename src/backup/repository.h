// A directory of cluster backups that share their files.
//
//   REPOSITORY    "dovetail backup repository, layout 1\nid " ID "\n"
//   files/ID      immutable
//   backups/NAME  a ClusterManifest
//   CORRUPT       IDs of files that may be corrupt, one on each line
//
// A manifest appears after its files are durable, and disappears before them.
// So a crash at any point leaves every finished backup valid, and at worst
// files that the next backup reuses or pruning removes.
#ifndef DOVETAIL_SRC_BACKUP_REPOSITORY_H_
#define DOVETAIL_SRC_BACKUP_REPOSITORY_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/backup/manifest.h"

namespace dovetail::backup {

class Repository {
 public:
  // Pruning excludes all other access, and only one process adds at a time.
  enum class Access : uint8_t { kRead, kAdd, kPrune };

  struct Entry {
    std::string name;
    absl::Status status =
        {};  // of reading its manifest, which the rest is from
    uint64_t sequence = 0;
    uint64_t time_ms = 0;
    uint64_t bytes = 0;
    std::string cluster = {};
    std::string origin = {};
    std::vector<std::string> nodes = {};
  };

  static bool IsAt(const std::string& directory);
  // kAdd creates it if the directory is empty or missing, but not its parent.
  // Errors of all: FailedPrecondition, DataLoss, those of files.h.
  static absl::StatusOr<std::unique_ptr<Repository>> Open(
      const std::string& directory, Access access);
  ~Repository();
  Repository(const Repository&) = delete;
  Repository& operator=(const Repository&) = delete;

  // Random. Only with kAdd.
  const std::string& id() const { return id_; }
  const std::string& directory() const { return directory_; }

  // The oldest first.
  absl::StatusOr<std::vector<Entry>> List() const;
  absl::StatusOr<ClusterManifest> Read(const std::string& name) const;

  // Where a file of a manifest is, or is to be written with files.h.
  std::string PathOf(const File& file) const;
  // Whether a new backup can share it.
  bool Has(const File& file) const;
  // Whether that holds for all files of a backup. It reads no tables.
  bool LooksIntact(const std::string& name) const;
  // A backup has failed verification, so later ones must copy its files again.
  absl::Status Distrust(const ClusterManifest& manifest);
  // Finishes a backup. Requires: it has all the files, and the name is free.
  absl::Status Add(const std::string& name, const ClusterManifest& manifest);

  // Removes those backups, then all files that no backup needs. Returns the
  // bytes freed.
  absl::StatusOr<uint64_t> Prune(const std::set<std::string>& names);

 private:
  Repository(std::string directory, int marker)
      : directory_(std::move(directory)), marker_(marker) {}
  absl::Status Lock(Access access) const;
  absl::Status ReadMarker(Access access);

  const std::string directory_;
  const int marker_;  // a file descriptor, which holds the lock
  std::string id_;
  std::set<std::string> distrusted_;  // when it was opened
};

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_REPOSITORY_H_

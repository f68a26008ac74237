// The checkpoints that a node keeps while `backup create --to` fetches them.
// They keep deleted files on the disk, so one that is abandoned expires soon.
#ifndef DOVETAIL_SRC_BACKUP_SNAPSHOTS_H_
#define DOVETAIL_SRC_BACKUP_SNAPSHOTS_H_

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/maintenance.h"
#include "src/backup/backup.h"

namespace dovetail::backup {

// The snapshot's manifest, in which each file's hash is its ID in a repository.
inline constexpr char kSnapshotListing[] = "FILES";

class Snapshots {
 public:
  // Writes a backup to the directory.
  using Make = std::function<absl::StatusOr<Manifest>(const std::string&)>;

  // `root` must be on the database's file system.
  Snapshots(std::string root, Make make)
      : root_(std::move(root)), make_(std::move(make)) {}

  // Errors of all: InvalidArgument for a name; those of files.h.
  absl::Status Take(const std::string& id, absl::Duration now);
  // Errors: FailedPrecondition if it has expired.
  absl::StatusOr<std::string> Read(const net::ReadSnapshot& request,
                                   absl::Duration now);
  absl::Status Release(const std::string& id);
  // Releases those that nobody reads, and those of an earlier process.
  absl::Status Expire(absl::Duration now);

 private:
  std::string PathOf(const std::string& id, const std::string& file) const;

  const std::string root_;
  const Make make_;
  bool swept_ = false;
  std::map<std::string, absl::Duration> last_used_;
};

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_SNAPSHOTS_H_

// `dovetail backup restore`: a temporary node hands each backup off to the
// owners.
#ifndef DOVETAIL_SRC_CLI_ADMIN_BACKUP_RESTORE_H_
#define DOVETAIL_SRC_CLI_ADMIN_BACKUP_RESTORE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/commands.h"

namespace dovetail::cli {

struct RestoreOptions {
  std::vector<std::string> directories;
  std::string name;  // in a repository
  std::string data_dir;
  std::string listen = "127.0.0.1:0";
  std::string peer_listen = "127.0.0.1:0";
  bool insecure = false;
  std::string node_identity;
  bool failback = false;
  bool partial = false;
};

// `nodes`: client addresses, separated by commas.
Exit RunRestore(const std::string& nodes, const RestoreOptions& words,
                const Output& output);

// Whether the members of `view` can reach a node that restores a backup and
// listens for them at `peer_listen`: each node dials the others, and a loopback
// address means another machine at each of them. Errors: FailedPrecondition.
absl::Status CheckMembersReach(const ClusterView& view,
                               const std::string& peer_listen);

// Makes the directory in which the backup in `backup` is copied while it is
// restored, unless a restore that was cut short has: below `chosen`, or in the
// backup itself if that is empty. Errors say what else to choose.
absl::StatusOr<std::string> PlaceForCopy(const std::string& backup,
                                         const std::string& chosen,
                                         const std::string& node);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_BACKUP_RESTORE_H_

// `dovetail backup create` without --to: each node writes a checkpoint to its
// backup_dir.
#ifndef DOVETAIL_SRC_CLI_ADMIN_BACKUP_CREATE_H_
#define DOVETAIL_SRC_CLI_ADMIN_BACKUP_CREATE_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/cli/commands.h"
#include "src/console/members.h"

namespace dovetail::cli {

Exit RunBackupOnNodes(Client& client, const std::string& name,
                      const Output& output);

// Advances the nodes' backup metric. `began`: by net::SteadyNow().
void NoteBackup(const std::vector<console::MemberClient>& nodes,
                absl::Duration began, const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_BACKUP_CREATE_H_

// `dovetail backup …`: copies of what the nodes hold, and the way back.
#ifndef DOVETAIL_SRC_CLI_ADMIN_BACKUP_COMMANDS_H_
#define DOVETAIL_SRC_CLI_ADMIN_BACKUP_COMMANDS_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/commands.h"
#include "src/client/client.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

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

// Adds the commands to `app`. `nodes` is the shared option; it must live as
// long as `app`. `choose` takes what runs with a client, `choose_local` what
// runs without one.
void AddBackupCommands(
    CLI::App& app, const std::string& nodes,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose,
    std::function<void(std::function<Exit(const Output&)>)> choose_local);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_BACKUP_COMMANDS_H_

// `dovetail grant`, `revoke`, `rights`, `deny`, `admit`: who may do what.
#ifndef DOVETAIL_SRC_CLI_ADMIN_RIGHTS_COMMANDS_H_
#define DOVETAIL_SRC_CLI_ADMIN_RIGHTS_COMMANDS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "src/cli/commands.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

// Adds the commands to `app`; `choose` takes the job.
void AddRightsCommands(
    CLI::App& app,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_RIGHTS_COMMANDS_H_

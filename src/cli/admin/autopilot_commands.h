// `dovetail cluster autopilot` and `dovetail cluster drain`.
#ifndef DOVETAIL_SRC_CLI_ADMIN_AUTOPILOT_COMMANDS_H_
#define DOVETAIL_SRC_CLI_ADMIN_AUTOPILOT_COMMANDS_H_

#include <optional>
#include <string>

#include "src/cli/commands.h"
#include "src/client/client.h"

namespace dovetail::cli {

// "on; waiting: ..."
std::string AutopilotSummary(const replica::AutopilotStatus& status);

// Makes the change, if there is one, and prints the autopilot's state.
Exit RunAutopilot(Client& client,
                  const std::optional<replica::SetAutopilot>& change,
                  const Output& output);

// With `wait`, returns once the node can be shut down.
Exit RunDrain(Client& client, const std::string& node, bool wait,
              const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_AUTOPILOT_COMMANDS_H_

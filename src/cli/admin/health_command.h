// `dovetail cluster health`.
#ifndef DOVETAIL_SRC_CLI_ADMIN_HEALTH_COMMAND_H_
#define DOVETAIL_SRC_CLI_ADMIN_HEALTH_COMMAND_H_

#include <string>

#include "src/cli/commands.h"

namespace dovetail::cli {

Exit RunHealth(Client& client, const Output& output);
Exit RunCanStop(Client& client, const std::string& node, const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_HEALTH_COMMAND_H_

// `dovetail console`: serves the console on loopback with the caller's
// identity.
//
// Other local users can reach that port, so queries need a secret. The printed
// link has a token that the page exchanges for it, once. It is not a cookie,
// because browsers send those to every port of a host.
#ifndef DOVETAIL_SRC_CLI_ADMIN_CONSOLE_COMMAND_H_
#define DOVETAIL_SRC_CLI_ADMIN_CONSOLE_COMMAND_H_

#include <cstdint>
#include <string>
#include <vector>

#include "src/cli/commands.h"

namespace dovetail::cli {

// Runs until SIGINT or SIGTERM. Port 0: any free one.
Exit RunConsole(const std::vector<std::string>& nodes, uint16_t port,
                const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_CONSOLE_COMMAND_H_

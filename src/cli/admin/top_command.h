// `dovetail top`: what the cluster is busiest with.
#ifndef DOVETAIL_SRC_CLI_ADMIN_TOP_COMMAND_H_
#define DOVETAIL_SRC_CLI_ADMIN_TOP_COMMAND_H_

#include <cstddef>

#include "src/cli/commands.h"

namespace dovetail::cli {

// Shows that many rows of each kind.
Exit RunTop(Client& client, size_t rows, const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_TOP_COMMAND_H_

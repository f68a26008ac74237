// `dovetail cluster compact` and `dovetail bucket usage`.
#ifndef DOVETAIL_SRC_CLI_ADMIN_SPACE_COMMANDS_H_
#define DOVETAIL_SRC_CLI_ADMIN_SPACE_COMMANDS_H_

#include <string>
#include <vector>

#include "src/cli/commands.h"

namespace dovetail::cli {

// No names: all nodes.
Exit RunClusterCompact(Client& client, const std::vector<std::string>& names,
                       const Output& output);
// An empty name: all buckets.
Exit RunBucketUsage(Client& client, const std::string& bucket,
                    const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_SPACE_COMMANDS_H_

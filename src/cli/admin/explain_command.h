// `dovetail explain`. It asks each replica directly, so it works across a
// network partition between them and starts no read repair.
#ifndef DOVETAIL_SRC_CLI_ADMIN_EXPLAIN_COMMAND_H_
#define DOVETAIL_SRC_CLI_ADMIN_EXPLAIN_COMMAND_H_

#include <string>

#include "src/cli/commands.h"

namespace dovetail::cli {

Exit RunExplain(Client& client, const std::string& bucket,
                const std::string& key, const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_EXPLAIN_COMMAND_H_

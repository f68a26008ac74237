// The arguments of `status`, `digest`, `explain` and `console`.
#ifndef DOVETAIL_SRC_CLI_INSPECTION_COMMANDS_H_
#define DOVETAIL_SRC_CLI_INSPECTION_COMMANDS_H_

#include <functional>

#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// `shared` must outlive `app`.
void AddInspectionCommands(CLI::App& app, const SharedOptions& shared,
                           const std::function<void(Job)>& choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_INSPECTION_COMMANDS_H_

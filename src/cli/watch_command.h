// `dovetail watch`.
#ifndef DOVETAIL_SRC_CLI_WATCH_COMMAND_H_
#define DOVETAIL_SRC_CLI_WATCH_COMMAND_H_

#include <functional>

#include "absl/status/statusor.h"
#include "src/cli/commands.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

void AddWatchCommand(
    CLI::App& app,
    const std::function<void(std::function<absl::StatusOr<Job>()>)>& choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_WATCH_COMMAND_H_

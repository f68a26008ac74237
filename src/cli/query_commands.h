// `dovetail keys`, `dovetail json find` and `dovetail index`.
#ifndef DOVETAIL_SRC_CLI_QUERY_COMMANDS_H_
#define DOVETAIL_SRC_CLI_QUERY_COMMANDS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// `shared` must outlive `app`, which must have the group `json`.
void AddQueryCommands(
    CLI::App& app, const SharedOptions& shared,
    const std::function<void(std::function<absl::StatusOr<Job>()>)>& choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_QUERY_COMMANDS_H_

// `dovetail json`: the commands for JSON documents.
#ifndef DOVETAIL_SRC_CLI_JSON_COMMANDS_H_
#define DOVETAIL_SRC_CLI_JSON_COMMANDS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// `routes`: the job is a bulk transfer, whose requests should go to owners.
using ChooseJsonJob =
    std::function<void(std::function<absl::StatusOr<Job>()>, bool routes)>;

// `shared` and `streams` must outlive `app`.
void AddJsonCommands(CLI::App& app, const SharedOptions& shared,
                     const Streams& streams, const ChooseJsonJob& choose);

// `import`, `export` and `convert`, in the group of those.
void AddJsonTransferCommands(CLI::App& group, const SharedOptions& shared,
                             const Streams& streams,
                             const ChooseJsonJob& choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_COMMANDS_H_

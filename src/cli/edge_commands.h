// `dovetail edge open`, `sync`, `status`, `refused`, and data commands with
// --edge.
#ifndef DOVETAIL_SRC_CLI_EDGE_COMMANDS_H_
#define DOVETAIL_SRC_CLI_EDGE_COMMANDS_H_

#include <functional>

#include "absl/status/status.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// Adds the commands to `app`; `choose` takes the job. The references must
// outlive that job.
void AddEdgeCommands(CLI::App& app, const SharedOptions& shared,
                     const Streams& streams,
                     const std::function<void(LocalJob)>& choose);

// Whether what `app` has parsed goes together with --edge, if that is there.
// Errors: InvalidArgument.
absl::Status CheckEdgeOption(const CLI::App& app, const SharedOptions& shared);

Exit RunOnEdge(const SharedOptions& shared, const Job& job,
               const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_EDGE_COMMANDS_H_

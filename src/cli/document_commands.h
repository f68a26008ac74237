// `dovetail document`: reads and writes a map as JSON.
#ifndef DOVETAIL_SRC_CLI_DOCUMENT_COMMANDS_H_
#define DOVETAIL_SRC_CLI_DOCUMENT_COMMANDS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// `shared` and `streams` must outlive `app`.
void AddDocumentCommands(
    CLI::App& app, const SharedOptions& shared, const Streams& streams,
    const std::function<void(std::function<absl::StatusOr<Job>()>)>& choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_DOCUMENT_COMMANDS_H_

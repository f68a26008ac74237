// Commands on all objects of a bucket or prefix: `bucket clear`, and `backup
// undelete`, `rollback` and `export`.
#ifndef DOVETAIL_SRC_CLI_BULK_RANGE_COMMANDS_H_
#define DOVETAIL_SRC_CLI_BULK_RANGE_COMMANDS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// Requires: `app` has the groups `bucket` and `backup`. `choose` takes what
// runs with a client, and `choose_local` what runs without one. All must live
// as long as `app`.
void AddRangeCommands(
    CLI::App& app, const SharedOptions& shared, const Streams& streams,
    const std::function<void(std::function<absl::StatusOr<ClientJob>()>)>&
        choose,
    const std::function<void(LocalJob)>& choose_local);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_RANGE_COMMANDS_H_

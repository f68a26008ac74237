// `dovetail schema set`, `show`, `check` and `drop` (docs/schemas.md).
#ifndef DOVETAIL_SRC_CLI_SCHEMA_COMMANDS_H_
#define DOVETAIL_SRC_CLI_SCHEMA_COMMANDS_H_

#include <functional>
#include <istream>

#include "absl/status/statusor.h"
#include "src/cli/commands.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

// Adds the commands to `app`; `choose` takes the job. `in` is standard input,
// and must outlive it.
void AddSchemaCommands(
    CLI::App& app, std::istream& in,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_SCHEMA_COMMANDS_H_

// The `dovetaild` that belongs to this `dovetail`.
#ifndef DOVETAIL_SRC_CLI_ADMIN_DAEMON_H_
#define DOVETAIL_SRC_CLI_ADMIN_DAEMON_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace dovetail::cli {

// Beside this program, where it was built or installed. Errors:
// FailedPrecondition.
absl::StatusOr<std::string> FindDaemon();

// Runs it to its end in the foreground: its log is this program's standard
// error, and it stops if this program is interrupted or killed. Returns its
// exit status. Errors: FailedPrecondition, Aborted (a signal ended it).
absl::StatusOr<int> RunDaemon(const std::vector<std::string>& arguments);

// This process's environment without DOVETAILD_*, which describes the node of
// this machine or container, not one that is started here. Ends with null.
std::vector<char*> DaemonEnvironment();

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_DAEMON_H_

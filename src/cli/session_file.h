// The file of --session, which several commands may use at once.
#ifndef DOVETAIL_SRC_CLI_SESSION_FILE_H_
#define DOVETAIL_SRC_CLI_SESSION_FILE_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace dovetail::cli {

// Empty if there is no such file. Errors: InvalidArgument.
absl::StatusOr<std::string> ReadSessionFile(const std::string& file);
// For what it holds, if that was refused for the reason `why`.
absl::Status NoSessionFile(const std::string& file, const absl::Status& why);

// Puts in its place, at once, what `add` makes of what it holds by now.
// Errors: Unavailable.
absl::Status UpdateSessionFile(
    const std::string& file,
    absl::FunctionRef<absl::StatusOr<std::string>(const std::string&)> add);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_SESSION_FILE_H_

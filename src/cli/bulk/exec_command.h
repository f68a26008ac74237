// `dovetail exec [FILE]`: where its lines come from, and in words how it ended.
#ifndef DOVETAIL_SRC_CLI_BULK_EXEC_COMMAND_H_
#define DOVETAIL_SRC_CLI_BULK_EXEC_COMMAND_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/client/client.h"

namespace dovetail::cli {

// What was parsed.
struct ExecWords {
  std::string file = "-";
  size_t in_flight = 256;
};

// `streams` must outlive the job. Errors: InvalidArgument (the file cannot be
// read).
absl::StatusOr<Job> ExecJob(const ExecWords& words, const CallOptions& call,
                            const Streams& streams);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_EXEC_COMMAND_H_

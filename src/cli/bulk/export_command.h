// `dovetail export BUCKET`: where its lines go, and in words how it ended.
#ifndef DOVETAIL_SRC_CLI_BULK_EXPORT_COMMAND_H_
#define DOVETAIL_SRC_CLI_BULK_EXPORT_COMMAND_H_

#include <string>

#include "absl/status/statusor.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/client/client.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

// What was parsed.
struct ExportWords {
  std::string bucket;
  std::string prefix;
  std::string type;
  std::string file = "-";
  bool partial = false;

  // Both must live as long as the other.
  void AddTo(CLI::App* command);
};

// `streams` must outlive the job. Errors: InvalidArgument (no such type, or the
// file cannot be written).
absl::StatusOr<Job> ExportJob(const ExportWords& words, const CallOptions& call,
                              const Streams& streams);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_EXPORT_COMMAND_H_

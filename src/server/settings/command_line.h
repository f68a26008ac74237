// The flags of dovetaild.
#ifndef DOVETAIL_SRC_SERVER_SETTINGS_COMMAND_LINE_H_
#define DOVETAIL_SRC_SERVER_SETTINGS_COMMAND_LINE_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

struct CommandLine {
  std::string config_file;
  std::map<std::string, std::string> settings;  // by key
  std::vector<std::string> members;
  bool insecure = false;
  bool accept_loss = false;
  bool more_backups = false;
  bool ttls_compared = false;
  bool failback = false;
  bool take_over = false;
  std::string new_cluster;
};

// nullopt after --help or --version. Errors: InvalidArgument.
absl::StatusOr<std::optional<CommandLine>> ParseCommandLine(int argc,
                                                            char** argv);

// From the file, the environment and the flags.
absl::StatusOr<Config> ReadSettings(const CommandLine& line);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SETTINGS_COMMAND_LINE_H_

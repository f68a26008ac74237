// The options that all commands share: whom to ask, how many must answer, how
// to print.
#ifndef DOVETAIL_SRC_CLI_SHARED_OPTIONS_H_
#define DOVETAIL_SRC_CLI_SHARED_OPTIONS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/cli/admin/bucket_commands.h"
#include "src/client/client.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

struct SharedOptions {
  std::string nodes = "127.0.0.1:7101";
  std::string r = "default";
  std::string w = "default";
  std::string quorums = "default";
  bool here = false;
  std::string durability = "default";
  std::string timeout;
  std::string session;
  std::string identity;
  bool json = false;
  // An empty one, of a variable that is not set, must not mean the cluster.
  std::optional<std::string> edge = std::nullopt;

  // It must live as long as `app`.
  void AddTo(CLI::App& app);

  // What they say of one request. Errors: InvalidArgument.
  absl::StatusOr<CallOptions> Call() const;
  // Those of them that are on the command line of `app`.
  BucketWords Said(const CLI::App& app) const;
  std::vector<std::string> Nodes() const;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_SHARED_OPTIONS_H_

// The verdict of the console and of `dovetail cluster health`: a pure function
// of one node's view. docs/console.md lists the findings.
#ifndef DOVETAIL_SRC_CONSOLE_HEALTH_H_
#define DOVETAIL_SRC_CONSOLE_HEALTH_H_

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/console/members.h"

namespace dovetail::console {

enum class Severity : uint8_t { kHealthy, kDegraded, kCritical };
const char* NameOf(Severity severity);

struct Finding {
  Severity severity = Severity::kHealthy;  // kHealthy: only a notice
  std::string kind;                        // stable, for scripts
  std::string summary;
  std::string advice;
  std::string command;  // may be empty
  std::vector<std::string> nodes = {};

  const char* label() const {
    return severity == Severity::kHealthy ? "notice" : NameOf(severity);
  }
};

struct Health {
  Severity verdict = Severity::kHealthy;
  std::vector<Finding> findings;  // the most severe first
  // As in net::CopyCensus.
  uint32_t copies_wanted = 0;
  uint32_t fewest_copies = 0;
  uint32_t under_replicated = 0;
};

Health AssessHealth(const Survey& cluster, absl::Time now);
nlohmann::ordered_json ToJson(const Health& health);

// Why stopping the node now would leave a partition without a majority of
// up-to-date replicas; empty if it would not. Errors: InvalidArgument.
absl::StatusOr<std::vector<std::string>> ObjectionsToStopping(
    const Survey& cluster, const std::string& node);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_HEALTH_H_

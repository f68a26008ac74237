// The limits that a container or a service sets for this process.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_CGROUP_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_CGROUP_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace dovetail::server {

// That file of the cgroup (version 2) that this process is in, and of each one
// around it, where they have it.
// With a `controller`, those of its cgroup v1 hierarchy.
std::vector<std::string> ReadOfCgroups(absl::string_view file,
                                       absl::string_view controller = "");

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_CGROUP_H_

// The findings about missing copies, and about what keeps the cluster from
// restoring them.
#ifndef DOVETAIL_SRC_CONSOLE_RECOVERY_FINDINGS_H_
#define DOVETAIL_SRC_CONSOLE_RECOVERY_FINDINGS_H_

#include <string>
#include <vector>

#include "src/console/health.h"

namespace dovetail::console {

std::vector<Finding> AssessRecovery(const Survey& cluster);

// Whether the node that answered reaches at most half of the members. It must
// not advise removing the others, which may be the healthy majority.
bool MayBeCutOff(const Survey& cluster);

// A node's name in a command that is meant to be pasted into a shell.
std::string NameInCommand(const std::string& node);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_RECOVERY_FINDINGS_H_

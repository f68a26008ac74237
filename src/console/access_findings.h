// The findings about rules and schemas that do not protect what they should.
#ifndef DOVETAIL_SRC_CONSOLE_ACCESS_FINDINGS_H_
#define DOVETAIL_SRC_CONSOLE_ACCESS_FINDINGS_H_

#include <vector>

#include "src/console/health.h"

namespace dovetail::console {

std::vector<Finding> AssessAccess(const Survey& cluster);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_ACCESS_FINDINGS_H_

// How a change of permissions relates to the rules that exist: a grant must not
// give more than it seems to, and a revocation must leave nothing behind.
#ifndef DOVETAIL_REPLICA_ACCESS_RULE_CHECKS_H_
#define DOVETAIL_REPLICA_ACCESS_RULE_CHECKS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/access/rights.h"

namespace dovetail::replica {

// As `dovetail rights` prints it.
std::string ToString(const RightsRule& rule);

// Errors: InvalidArgument, which says what to do instead.
absl::Status CheckGrant(const RightsChange& grant,
                        const std::vector<RightsRule>& rules);

// The rule at the place of `revocation`, and those within it that it changes,
// as they are afterwards. Errors: FailedPrecondition, which names a rule that
// would still give the permissions there.
absl::StatusOr<std::vector<RightsRule>> PlanRevocation(
    const RightsChange& revocation, const std::vector<RightsRule>& rules);

// Errors: FailedPrecondition if all of its role would still be denied.
absl::Status CheckAdmission(const std::string& who,
                            const std::vector<RightsRule>& rules,
                            uint64_t wall_ms);

// One sentence for each stored rule that lets members change a set by accident.
std::vector<std::string> FaultsOfRules(const std::vector<RightsRule>& rules);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_ACCESS_RULE_CHECKS_H_

// The guarantees of guarded writes (docs/sharing.md). On each list, the owner
// removes Bob, who keeps adding himself, with honest and forged tokens. Carl
// and Dora remove each other. Their writes come from clients, sessions and
// edges.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_MEMBERS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_MEMBERS_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

std::unique_ptr<Workload> NewMemberWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_MEMBERS_H_

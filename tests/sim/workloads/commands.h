// Redis counters, locks and sets, checked by redis_judge.h. Every command must
// be answered, and all must succeed once the faults have ended.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_COMMANDS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_COMMANDS_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

std::unique_ptr<Workload> NewCommandWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_COMMANDS_H_

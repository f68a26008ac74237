// Clients sell stock and claim names with conditional batches, some of them in
// exactly-once sessions, and restock with plain writes. Each batch also adds
// its number to a set, which in the end tells whether it took effect. Every
// history must be linearizable, and no intent may be left.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_CONDITIONS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_CONDITIONS_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

std::unique_ptr<Workload> NewConditionWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_CONDITIONS_H_

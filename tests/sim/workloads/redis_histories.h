// Redis commands that race on a few strings and lists, in a database with the
// default settings. The history of each key must be linearizable
// (redis_history.h), also long after a failover.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_HISTORIES_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_HISTORIES_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

std::unique_ptr<Workload> NewRedisHistoryWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_HISTORIES_H_

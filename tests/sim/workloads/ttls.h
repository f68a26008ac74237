// Clients, sessions, edges and Redis commands add values to short-lived
// objects, and set, extend and remove their TTLs. Checks the promises of
// ttl_history.h.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_TTLS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_TTLS_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

// The names of its buckets begin so.
inline constexpr char kTtlBucket[] = "ttl";

std::unique_ptr<Workload> NewTtlWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_TTLS_H_

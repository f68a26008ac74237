// An edge writes to one object while it is offline, with TTLs that pass
// meanwhile, and then uploads through failing nodes. Their corrections
// (replica/requests/offline_write.h) must leave the object as the edge last
// showed it, unless they report that an extension came too late, or could not
// confirm an expiry (docs/semantics.md, "When expired values return").
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_OFFLINE_WRITES_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_OFFLINE_WRITES_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

inline constexpr char kOfflineBucket[] = "offline";

// Requires: all clocks are right.
std::unique_ptr<Workload> NewOfflineWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_OFFLINE_WRITES_H_

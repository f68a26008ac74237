// Checks the promises of default settings (docs/semantics.md) from calls,
// replies and receipts alone.
//
// Each object has one call at a time, each through a random node: a write, a
// pipeline of writes, or a read. As long as its writes get full replies or fail
// without effect, every read must equal single_store.h. After any other outcome
// the object gets no more writes, and the end of the run checks that the last
// ones have merged. The client library's OwnWrites serves the reads that meet a
// fallback node.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_PROMISES_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_PROMISES_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

std::unique_ptr<Workload> NewPromiseWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_PROMISES_H_

// Clients and an edge change a few documents and query them, while operators
// create and drop indexes. A strict quorum query must find each acknowledged
// match that does not change meanwhile. In the end indexed queries equal scans
// on the nodes and on the edge, and each node has exactly the entries that its
// rows call for.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_QUERIES_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_QUERIES_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

inline constexpr char kQueriesBucket[] = "queries";

// Requires: the cluster votes.
std::unique_ptr<Workload> NewQueryWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_QUERIES_H_

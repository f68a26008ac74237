// Whole connections under the faults of a seed: what they move between
// partitions, and what they are shown of their own writes.
//
//   moves   what was put in is in the source or the destination at the end, and
//           no parcel is left. It is in both, or was handed out twice, only for
//           a move in doubt, or in a cut with sloppy quorums
//   writes  a connection is shown what it was answered for, or told that a home
//           lacks it; and that only in such a cut
//   hll     has all that was answered for, on whichever side of a cut
//   WAIT    counts all owners while all is well, also if the home never rests
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_CONNECTIONS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_CONNECTIONS_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

std::unique_ptr<Workload> NewConnectionWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_CONNECTIONS_H_

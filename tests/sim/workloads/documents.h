// Clients, short-lived sessions and two edges edit a few json documents, some
// of which are also replaced, deleted and given TTLs. No read may show a
// fragment or a duplicate. In the end no acknowledged insert or increment is
// lost, no replica has an entry left over, and the edges show what the cluster
// has.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_DOCUMENTS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_DOCUMENTS_H_

#include <memory>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

inline constexpr char kDocumentsBucket[] = "documents";

std::unique_ptr<Workload> NewDocumentWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_DOCUMENTS_H_

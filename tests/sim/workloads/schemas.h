// An end user's clients and sessions, and two edges, send valid, invalid and
// forged writes to documents under a schema, some of which have TTLs. Only one
// edge knows the schema. In the end every document is valid, and no write of
// that edge is refused.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_SCHEMAS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_SCHEMAS_H_

#include <memory>

#include "replica/bucket_properties.h"
#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

inline constexpr char kSchemasBucket[] = "schemas";

// As if every node's configuration had the workload's schema.
void AddWorkloadSchema(replica::BucketDefaults& buckets);

std::unique_ptr<Workload> NewSchemaWorkload(Driver& world);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_SCHEMAS_H_

// The settings of the nodes, as a plan has them.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SHARD_OPTIONS_H_
#define DOVETAIL_TESTS_SIM_WORLD_SHARD_OPTIONS_H_

#include "replica/features.h"
#include "replica/options.h"
#include "tests/sim/drawing/plan.h"

namespace dovetail::sim {

replica::ShardOptions ToShardOptions(const PlanOptions& plan);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SHARD_OPTIONS_H_

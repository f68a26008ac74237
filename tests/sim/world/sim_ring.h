// Where the nodes of a plan are, and who owns what at its beginning.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SIM_RING_H_
#define DOVETAIL_TESTS_SIM_WORLD_SIM_RING_H_

#include <cstdint>
#include <memory>
#include <string>

#include "replica/cluster/cluster.h"
#include "replica/cluster/cluster_config.h"
#include "replica/ownership/placement.h"
#include "tests/sim/drawing/plan.h"

namespace dovetail::sim {

// The first nodes are each in a region of its own, so that none is empty;
// chance says where the others are.
std::string RegionOf(const Plan& plan, uint32_t node);
std::string ZoneOf(const Plan& plan, uint32_t node);

replica::RingMember MemberOf(const Plan& plan, uint32_t node);

// Requires: options.ring.
replica::CommittedRing FirstRingOf(const Plan& plan);
std::shared_ptr<const replica::Placement> FirstPlacement(const Plan& plan);

// Commits what is staged without a vote, as a node of 0.4.0 does unless its
// cluster has enabled them. Such rings stay in use until the first vote.
absl::Status CommitAsRelease040(
    replica::Cluster& cluster, absl::Duration now,
    replica::CommitRule rule = replica::CommitRule::kSafe);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SIM_RING_H_
